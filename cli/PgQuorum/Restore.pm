# PgQuorum::Restore - the commands "restore" and "create --restore".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Restore.pm

package PgQuorum::Restore;

use strict;
use warnings;
use JSON::PP;
use List::Util 'pairs';
use PgQuorum::Access;
use PgQuorum::Actions;
use PgQuorum::Backup;
use PgQuorum::Child;
use PgQuorum::Choose;
use PgQuorum::Common;
use PgQuorum::Contents;
use PgQuorum::Discard;
use PgQuorum::Error;
use PgQuorum::Import;
use PgQuorum::Majority;
use PgQuorum::Snapshot;

sub revision_of
{
	my ($option) = @_;
	my $revision = $option->{revision}
	  // return $option->{bump} || $option->{replace} ? 'bump' : 'keep';
	fail('--bump and --revision do not go together') if $option->{bump};
	fail('--revision is "keep", "bump" or a number')
	  if $revision !~ /\A(?:keep|bump|[1-9]\d{0,17})\z/a;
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
	$file->{contents} = PgQuorum::Contents->of_file($file);
	return $opened{$name} = $file;
}

sub load
{
	my ($member, $option, $file) = @_;
	PgQuorum::Import::load($file, revision_of($option), $option->{replace},
		as_user($member->{user}, $member->psql));
	PgQuorum::Backup::sum_up('Restored ' . PgQuorum::Backup::size_in_words($file->{size}) . '.');
	return;
}

# The contents of a running member, with what only a snapshot file has
sub store_of
{
	my ($member) = @_;
	my $store = PgQuorum::Contents->of_member($member);
	return $store if $store->{unknown};
	my $ask = sub {
		JSON::PP->new->decode(
			$member->try_sql("SET pg_quorum.request_timeout = '5s'; SELECT json_object_agg$_[0]")
			  || '{}');
	};
	$store->{members} = $ask->(q{(ltrim(id, '0'), name) FROM quorum.members});
	$store->{logins} = $ask->('(name, privileges) FROM quorum.logins()');
	return $store;
}

sub only_in
{
	my ($one, $other) = @_;
	return grep { !exists $other->{$_} } keys %$one;
}

sub naming
{
	my ($heading, @names) = @_;
	return @names ? "$heading: " . PgQuorum::Contents::listed(@names) . '.' : ();
}

# Sentences on who may do what after a restore
sub changes_of_access
{
	my ($store, $backup) = @_;
	my @said =
	  !$store->{auth} == !$backup->{auth}
	  ? ()
	  : 'A restore switches authentication ' . ($backup->{auth} ? 'on.' : 'OFF.');
	for my $kind (
		pairs(
			users => [ 'Users', 'another password or other roles' ],
			roles => [ 'Roles of the store', 'other permissions' ],
			mapped => [ 'Mapped roles', 'another user' ]))
	{
		my ($old, $new, $who, $what) =
		  ((map { $_->{ $kind->key } } $store, $backup), @{ $kind->value });
		push(
			@said,
			naming("$who that go", only_in($old, $new)),
			naming("$who that come", only_in($new, $old)),
			naming(
				"$who that get $what",
				grep { $old->{$_} ne ($new->{$_} // $old->{$_}) } keys %$old));
	}
	my ($old, $new) = map { $_->{logins} } $store, $backup;
	for my $level (qw(admin writer reader))
	{
		push(
			@said,
			naming(
				"Roles for applications that come as $level, unless they were dropped here",
				grep { $new->{$_} eq $level } only_in($new, $old)));
	}
	return (
		@said,
		naming(
			'Roles for applications that the backup lacks, and that stay unless a restore has brought them',
			only_in($old, $new)));
}

sub comparison
{
	my ($backup, $store) = @_;
	my @said = (
		'The backup: ' . $backup->in_words . '.',
		$store ? 'The store:  ' . $store->in_words . '.' : ());
	return @said if $backup->{unknown};
	return (
		@said,
		naming('Its users', keys %{ $backup->{users} }),
		naming('Its roles for applications', keys %{ $backup->{logins} })
	) if !$store || $store->{unknown};
	return (
		@said,
		$backup->has_cluster_of($store) ? () : 'The backup is of ANOTHER cluster.',
		changes_of_access($store, $backup));
}

# Scripts read the standard output, which has one line.
sub check
{
	my ($option, $file) = @_;
	say_line("\"$file->{name}\" $file->{verdict}: $file->{size} bytes");

	# in a child, since this must succeed whatever is wrong with the members of the machine
	my $compare = sub {
		plan(comparison($file->{contents}, store_of(PgQuorum::Choose::member($option)->must_run)));
		return 1;
	};
	my $child = PgQuorum::Child->start($compare, output => \my $said, errors => \my $errors);
	relay($child->finish == 0 ? $said : join('', map { "$_\n" } comparison($file->{contents})));
	return;
}

sub restore
{
	my ($member, $option, $name) = @_;
	revision_of($option);
	return check($option, checked($name)) if $option->{check};
	PgQuorum::Actions::must_take_part($member, 'nothing was restored');
	PgQuorum::Majority::execute($member, 'nothing was restored', '')
	  ;    # unchecked: other errors are for the import to meet
	my $file = checked($name);
	my $store = store_of($member);
	keep_stdout_for_data(
		sub {
			plan(comparison($file->{contents}, $store));
			PgQuorum::Discard::announce(
				$member, $option,
				store => $store,
				spared => $name,
				optional => 1,
				otherwise => 'nothing was restored',
				plan => [
					"All keys, users and roles of the store will be replaced by those in \"$name\", on all members."
				]) if $option->{replace};
		});
	load($member, $option, $file);
	return PgQuorum::Access::confirm_restore($member);
}

# What "create" can refuse before it makes anything
sub check_for_new
{
	my ($option) = @_;
	defined $option->{restore}
	  or fail("--$_ needs --restore")
	  for grep { defined $option->{$_} } qw(bump revision);
	return revision_of($option);
}

# Load the file of --restore into the first member of a cluster, which serves no client until
# then.  Can be repeated if it was interrupted.
sub fill_new
{
	my ($member, $option) = @_;
	my $is_for_file =
	  $member->sql(q{SELECT current_setting('pg_quorum.initial_cluster_state')}) eq 'restore';
	fail(
		"member \"$member->{name}\" was begun "
		  . ($is_for_file ? 'with' : 'without')
		  . ' --restore',
		"Repeat that command, or run \"pg_quorum destroy --name $member->{name}\" first."
	) if $is_for_file xor defined $option->{restore};
	return unless $is_for_file;
	my $file = checked($option->{restore});
	my ($note, $words) = ($member->file('restored'), $file->{contents}->in_words);
	my ($status, $output) = $member->execute('SELECT quorum.revision()');
	if ($status != 0)
	{
		fail('the member is not ready for the restore', $output =~ s/\s+\z//r)
		  if PgQuorum::Error::reason($output) ne 'not_loaded';
		write_file($note, $words, oct(600));
		load($member, $option, $file);
	}
	fail(
		"member \"$member->{name}\" has loaded another backup: " . read_file($note),
		"Repeat that command, or run \"pg_quorum destroy --name $member->{name}\" first."
	) if -e $note && read_file($note) ne $words;
	return plan(comparison($file->{contents}));
}

1;
