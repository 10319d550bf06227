# PgQuorum::Backup::Staging - finding room for a backup while the server restores it.
#
# Import.pm gives the server the backup in a temporary table, and the server copies a snapshot file
# once more.  Both are on the member's volume, beside the new store.  Where that is too small, the
# file is "staged": the server reads a copy in the folder for temporary files.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup/Staging.pm

package PgQuorum::Backup::Staging;

use strict;
use warnings;
use List::Util 'max';
use PgQuorum::Backup::Contents;
use PgQuorum::Backup::Import;
use PgQuorum::Backup::Room;
use PgQuorum::Backup::Snapshot;
use PgQuorum::Backup::Unpack;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Member;

# The store and the log each take about the size of the backup.
use constant LASTING_COPIES => 2;

# A smaller backup is left to the reserve, so that a full member can return to an earlier state.
use constant HARMLESS_BYTES => 2**20;

# Returns a File::Temp with a copy of the file, or undef if it has no room or the server cannot
# read it, as in a container.
sub copy_for_server
{
	my ($member, $file) = @_;
	my $folder = PgQuorum::Backup::Unpack::temporary_folder();
	return if PgQuorum::Backup::Room::of_folder($member, $folder)->{spare} < $file->{size};

	require File::Temp;
	my $copy = eval { File::Temp->new(DIR => $folder, TEMPLATE => 'pg_quorum-XXXXXXXX') };
	PgQuorum::Backup::Unpack::fail_to_store($file->{name}) if !$copy;
	my $path = PgQuorum::Member::quote($copy->filename);
	return if !chown((stat($member->{data}))[4], -1, $copy);
	my $trial = PgQuorum::Backup::Import::DECLARE_IMPORT_PATH . "SELECT pg_read_binary_file($path)";
	return if !defined $member->try_sql($trial);

	# An orderly exit removes the copy.
	local @SIG{qw(INT TERM HUP)} = (sub { fail('nothing was restored') }) x 3;
	my $append =
	  sub { write_all($copy, $_[0]) or PgQuorum::Backup::Unpack::fail_to_store($file->{name}) };
	PgQuorum::Backup::Snapshot::each_chunk($file, $file->{size}, $append);
	return $copy;
}

# Returns the staged copy of a file of Snapshot.pm, which lasts as long as the result; or undef if
# it needs none.  Ends the command if the server's own copies would suspend the member.
sub stage
{
	my ($member, $file) = @_;
	return if $file->{size} < HARMLESS_BYTES;
	my $room = PgQuorum::Backup::Room::of_folder($member, $member->{data});
	my $temporary = $file->{size} * ($file->{kind} eq 'copy' ? 1 : 2);
	return if $room->{spare} >= $temporary + LASTING_COPIES * $file->{size};

	# The server can read one snapshot file where it is.
	my $is_plain = $file->{kind} eq 'snapshot' && !defined $file->{wal};
	my $copy = $is_plain ? copy_for_server($member, $file) : undef;
	return $copy if $copy;

	my $usable = max($room->{usable}, 0);
	return if $usable >= $temporary;
	my ($needed, $left) = map { PgQuorum::Backup::Contents::size_in_words($_) } $temporary, $usable;
	return fail(
		"nothing was restored: temporary copies of the backup need $needed, "
		  . "and the member's volume can spare $left",
		'Enlarge the volume. For a snapshot file, it is enough if the variable TMPDIR names a '
		  . "folder with room for it, which the server's user can enter.");
}

1;
