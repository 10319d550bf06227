# PgQuorum::Backup - the commands "backup" and "restore", and "create --restore".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup.pm

package PgQuorum::Backup;

use strict;
use warnings;
use POSIX 'isatty';
use PgQuorum::Choose;
use PgQuorum::Common;
use PgQuorum::Import;
use PgQuorum::Snapshot;

# Scripts and cron take any output for a problem.
sub sum_up { my ($sentence) = @_; summary($sentence) if isatty(2); return }

sub size_in_words { my ($bytes) = @_; return $bytes < 1e6 ? sprintf('%.0f kB', $bytes / 1e3) : sprintf('%.1f MB', $bytes / 1e6) }

sub psql_of { my ($member) = @_; return as_user($member->{user}, $member->psql) }

sub revision_of
{
	my ($option) = @_;
	my $revision = $option->{revision} // return $option->{bump} || $option->{replace} ? 'bump' : 'keep';
	fail('--bump and --revision do not go together') if $option->{bump};
	fail('--revision is "keep", "bump" or a number') if $revision !~ /\A(?:keep|bump|[1-9]\d{0,17})\z/a;
	return $revision;
}

# Open a backup, and check it.  A pipe can be read only once.
my %opened;
sub checked
{
	my ($name) = @_;
	return $opened{$name} if $opened{$name};
	local @SIG{qw(INT TERM HUP)} = (sub { fail('nothing was restored') }) x 3;
	my $file = PgQuorum::Snapshot::open_file($name);
	$file->{verdict} = PgQuorum::Snapshot::check($file);
	return $opened{$name} = $file;
}

sub backup
{
	my ($member, undef, $name) = @_;
	$member->must_run;
	local @SIG{qw(INT TERM HUP)} = (sub { fail('the backup was interrupted') }) x 3;
	sum_up('Saved ' . size_in_words(PgQuorum::Snapshot::save($name, psql_of($member))) . '.');
	return;
}

sub load
{
	my ($member, $option, $name) = @_;
	my $file = checked($name);
	PgQuorum::Import::load($file, revision_of($option), $option->{replace}, psql_of($member));
	sum_up('Restored ' . size_in_words($file->{size}) . '.');
	return;
}

sub restore
{
	my (undef, $option, $name) = @_;
	revision_of($option);
	my $member = $option->{check} ? undef : PgQuorum::Choose::member($option)->must_run;
	my $file   = checked($name);
	return say_line("\"$file->{name}\" $file->{verdict}: $file->{size} bytes") if $option->{check};
	# a script may have the terminal as its input without anybody to answer
	if ($option->{replace} && isatty(0) && isatty(1) && isatty(2))
	{
		plan("All keys, users and roles of the store will be replaced by those in \"$name\", on all members.");
		confirm($option, otherwise => 'nothing was restored');
	}
	return load($member, $option, $name);
}

# What "create" can refuse before it makes anything
sub check_for_new
{
	my ($option) = @_;
	defined $option->{restore} or fail("--$_ needs --restore") for grep { defined $option->{$_} } qw(bump revision);
	return revision_of($option);
}

# Load the file of --restore into the first member of a cluster, which serves no client until
# then.  Can be repeated if it was interrupted.
sub fill_new
{
	my ($member, $option) = @_;
	my $is_for_file = $member->sql(q{SELECT current_setting('pg_quorum.initial_cluster_state')}) eq 'restore';
	fail("member \"$member->{name}\" was begun " . ($is_for_file ? 'with' : 'without') . ' --restore',
		"Repeat that command, or run \"pg_quorum destroy --name $member->{name}\" first.") if $is_for_file xor defined $option->{restore};
	return unless $is_for_file;
	my ($status, $output) = $member->execute('SELECT quorum.revision()');
	return if $status == 0;
	fail('the member is not ready for the restore', $output =~ s/\s+\z//r) if $output !~ /not loaded yet/;
	return load($member, $option, $option->{restore});
}

1;
