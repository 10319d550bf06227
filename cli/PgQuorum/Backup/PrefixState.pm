# PgQuorum::Backup::PrefixState - giving the server the keys that a backup has below a prefix.
#
# They become a cursor, as quorum.diff() and quorum.revert() take it.  The changes of these keys
# flow from Inspect.pm into a temporary table, where the server finds the last one of each key.  So
# no process needs memory for all of them, and the rest of the file never reaches the server.
#
# $outcome begins the message of a failure, as for Queries::answer().
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup/PrefixState.pm

package PgQuorum::Backup::PrefixState;

use strict;
use warnings;
use List::Util 'max';
use Time::HiRes ();
use PgQuorum::Backup::Contents;
use PgQuorum::Backup::Inspect;
use PgQuorum::Backup::Room;
use PgQuorum::Backup::Snapshot;
use PgQuorum::Backup::Staging;
use PgQuorum::Base::Common;

use constant CURSOR => 'earlier';

# The server has the changes in the table, in the sort, and twice for the cursor.
use constant SERVER_COPIES => 4;

# What a row takes there besides its key and value
use constant ROW_BYTES => 48;

my $BEGIN_ROWS = <<'SQL';
CREATE TEMP TABLE changes (number bigint, is_deletion boolean, key bytea, value bytea);
ALTER TABLE pg_temp.changes ALTER value SET STORAGE EXTERNAL;
COPY pg_temp.changes FROM STDIN;
SQL

my $END_ROWS = <<"SQL";
\\.
DECLARE ${\CURSOR} SCROLL CURSOR WITH HOLD FOR
SELECT key, value
FROM (SELECT DISTINCT ON (key) * FROM pg_temp.changes ORDER BY key, number DESC) last_changes
WHERE NOT is_deletion ORDER BY key;
DROP TABLE pg_temp.changes;
MOVE ALL IN ${\CURSOR};
\\echo :ROW_COUNT
SQL

# A text that differs after the file was written to
sub stamp_of
{
	my ($file) = @_;
	return join(' ', (Time::HiRes::stat($file->{in}))[ 7, 9 ]);
}

# Open the backup $name, and verify its digest.  Returns the file of Snapshot.pm, with its summary
# in "contents", which may lack the number of keys.  Ends the command unless the file is whole.
sub open_and_verify
{
	my ($name, $outcome) = @_;

	# An orderly exit removes the files that were unpacked.
	local @SIG{qw(INT TERM HUP)} = (sub { fail($outcome) }) x 3;
	my $file = PgQuorum::Backup::Snapshot::open_file($name);
	my $hint = 'Load it with "pg_quorum create --restore", and make a backup of that cluster.';
	fail("$outcome: \"$name\" is a data folder of etcd, whose last writes are in its WAL", $hint)
	  if defined $file->{wal};

	$file->{stamp} = stamp_of($file);
	my $facts = PgQuorum::Backup::Inspect::facts('verify', $file);
	fail("$outcome: \"$name\" has no digest: it is cut short, or a bare database of etcd",
		'For a database: ' . lcfirst($hint))
	  if !$facts->{has_digest};
	$file->{contents} = PgQuorum::Backup::Contents->of_facts($facts);
	return $file;
}

# Returns a function that gets each piece of the rows.  It ends the command before the server's
# temporary files can fill the volume, which would suspend the member.
sub guard_of_room
{
	my ($member, $outcome) = @_;
	my ($bytes, $usable) = (0, undef);
	return sub {
		my ($rows) = @_;
		$bytes += length($rows) / 2 + ROW_BYTES * ($rows =~ tr/\n//);
		return if $bytes < PgQuorum::Backup::Staging::HARMLESS_BYTES;
		$usable //= max(PgQuorum::Backup::Room::of_folder($member, $member->{data})->{usable}, 0);
		return if SERVER_COPIES * $bytes <= $usable;
		my $room = PgQuorum::Backup::Contents::size_in_words($usable);
		return fail(
			"$outcome: sorting the keys of the backup needs more than the $room "
			  . "that the member's volume can spare",
			'Enlarge the volume, or choose a longer prefix.');
	};
}

# Declare the CURSOR in a session of Session.pm.  Returns the number of its keys.
sub declare_cursor
{
	my ($member, $session, $file, $prefix, $outcome) = @_;
	my $check_room = guard_of_room($member, $outcome);
	my $pass_on = sub {
		my ($rows) = @_;
		$check_room->($rows);
		$session->feed($rows);
		progress('reading the keys');
		return;
	};
	$session->feed($BEGIN_ROWS);
	PgQuorum::Backup::Inspect::stream([ 'changes', $prefix ], $file, $pass_on);
	fail("$outcome: \"$file->{name}\" has changed while it was read")
	  if stamp_of($file) ne $file->{stamp};
	progress('sorting the keys');
	return $member->output_or_fail($outcome, $session->execute($END_ROWS));
}

1;
