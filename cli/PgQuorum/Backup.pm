# PgQuorum::Backup - the command "backup".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup.pm

package PgQuorum::Backup;

use strict;
use warnings;
use Fcntl qw(O_WRONLY S_IWOTH);
use File::Basename qw(basename dirname);
use POSIX 'isatty';
use PgQuorum::Common;
use PgQuorum::Contents;
use PgQuorum::Export;
use PgQuorum::Files;
use PgQuorum::Lock;

# Scripts and cron take any output for a problem.
sub sum_up { my ($sentence) = @_; summary($sentence) if isatty(2); return }

sub size_in_words
{
	my ($bytes) = @_;
	return $bytes < 1e6 ? sprintf('%.0f kB', $bytes / 1e3) : sprintf('%.1f MB', $bytes / 1e6);
}

# Why new contents must not take the place of old ones; false if they are only a later state.
sub objection
{
	my ($old, $new) = @_;
	return 'is not a backup that this command can read' if $old->{unknown} || $new->{unknown};
	return 'is of another cluster' if !$old->has_cluster_of($new);
	return 'has a later state'
	  if ($old->{revision} <=> $new->{revision} || ($old->{index} // 0) <=> ($new->{index} // 0)) >
	  0;
	return $old->{keys} && !$new->{keys} && 'has keys, and the store has none';
}

# Before a draft replaces a file that may be worth more, give that another name.  A nightly script
# must not fail for it.  What was set aside earlier gives way by the same rule.
sub set_aside
{
	my ($name, $draft) = @_;
	return if -l $name || !-s $name;
	my ($old, $new) = map { PgQuorum::Contents->of_path($_) } $name, $draft;
	my $objection = objection($old, $new) or return;
	my ($kept, $number) = ("$name.kept", 1);
	$kept = "$name.kept" . ++$number
	  while lstat($kept) && (!-f _ || !-o _ || objection(PgQuorum::Contents->of_path($kept), $old));
	remove_file($kept);
	link_file($name, $kept);
	warning("the earlier \"$name\" $objection, so it is kept as \"$kept\"\n  earlier: "
		  . $old->in_words
		  . "\n  now:     "
		  . $new->in_words);
	return;
}

# Save the store in a file, a pipe, or the standard output for "-".  Only the owner may read a
# new file: it has all values, and the hashes of the passwords.
sub save
{
	my ($member, $name) = @_;
	my $stream = sub { PgQuorum::Export::stream($member, @_, errors => \&relay) };
	if ($name eq '-' || $name eq '/dev/stdout')
	{
		fail('the standard output is a terminal', 'Name a file, or use a pipe.') if isatty(1);
		keep_stdout_for_data();
		return $stream->('to the standard output', \*STDOUT);
	}
	fail("\"$name\" is a folder", 'Name a file in it.') if -d $name;
	# a pipe or a device must not be replaced
	if (-e $name && !-f $name || $name =~ m{\A/dev/fd/})
	{
		# anybody may have put it into a folder such as /tmp, to get the backup
		my $owner = (lstat($name))[4] // -1;
		fail("\"$name\" belongs to another user, and is in a folder in which all may write",
			'Choose another name, or write to "-".')
		  if $owner != $> && $owner != 0 && (stat(dirname($name)))[2] & S_IWOTH;
		sysopen(my $pipe, $name, O_WRONLY) or fail("could not open \"$name\": $!");
		my $bytes = $stream->("\"$name\"", $pipe);
		close($pipe) or fail("could not write \"$name\": $!");
		return $bytes;
	}
	PgQuorum::Lock::take(dirname($name) . '/.' . basename($name) . '.lock',
		"another backup to \"$name\"");
	my $bytes;
	my $fill = sub {
		my ($out, $draft) = @_;
		$bytes = $stream->("\"$name\"", $out);
		set_aside($name, $draft);
		return 1;
	};
	replace_files({ name => $name, mode => oct(600), content => $fill })
	  or fail("could not write \"$name\": $!");
	sync_paths(dirname($name));
	return $bytes;
}

sub backup
{
	my ($member, undef, $name) = @_;
	$member->must_run;
	local @SIG{qw(INT TERM HUP)} = (sub { fail('the backup was interrupted') }) x 3;
	sum_up('Saved ' . size_in_words(save($member, $name)) . '.');
	return;
}

1;
