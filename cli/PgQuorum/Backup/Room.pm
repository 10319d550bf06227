# PgQuorum::Backup::Room - how much the command may write to a volume.
#
# The member's server computes that, with its settings and the function that it obeys itself
# (src/room/room.c).  For a stopped member it runs in single-user mode.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup/Room.pm

package PgQuorum::Backup::Room;

use strict;
use warnings;
use List::Util qw(any min);
use PgQuorum::Backup::Export;
use PgQuorum::Base::Common;
use PgQuorum::Base::Volume;

# A damaged server cannot tell.  This much stays free then, so that it does not stop.
use constant UNTOLD_MARGIN => 48 * 2**20;

# A bigint holds this, and no volume does.
use constant MOST_BYTES => 1 << 62;

# Only the command uses this function, so the extension does not declare it.  The path of the
# library comes from a function of the extension.
my $DECLARE = <<'SQL';
DO $$ BEGIN
  EXECUTE format(
    'CREATE FUNCTION pg_temp.room(bigint, bigint, boolean, OUT spare bigint, OUT usable bigint)
     AS %L, %L LANGUAGE C STRICT',
    (SELECT probin FROM pg_proc WHERE prosrc = 'quorum_get_status' AND probin IS NOT NULL LIMIT 1),
    'quorum_volume_room');
END $$
SQL

# Has the member files on the volume of this folder?
sub is_on_own_volume
{
	my ($member, $folder) = @_;
	my $data = $member->{data};
	my @tablespaces = map { "$data/pg_tblspc/$_" } files_in("$data/pg_tblspc");
	my $device = (stat($folder))[0] // return 0;
	return any { ((stat($_))[0] // -1) == $device } $data, "$data/pg_wal", @tablespaces;
}

# Returns the bytes that can be written into a folder, as a reference to a hash.  They may be
# negative, and are infinite if the file system does not tell.  With "offline" in %how, the member
# is stopped.
#
#   spare    without touching the reserve of a member on that volume
#   usable   without suspending such a member
sub of_folder
{
	my ($member, $folder, %how) = @_;
	my $space = PgQuorum::Base::Volume::space($folder);
	my $untold = ($space->{free} // PgQuorum::Base::Volume::INFINITY) - UNTOLD_MARGIN;
	my %room = (spare => $untold, usable => $untold);
	return \%room if !defined $space->{free};

	my ($size, $free) = map { sprintf('%d', min($_, MOST_BYTES)) } @$space{qw(size free)};
	my $is_own = is_on_own_volume($member, $folder) ? 'true' : 'false';
	my $call = "COPY (SELECT * FROM pg_temp.room($size, $free, $is_own)) TO STDOUT";
	my $on_line = sub {
		my ($line) = @_;
		my @figures = $line =~ /\A(-?\d+)\t(-?\d+)$/;
		@room{qw(spare usable)} = @figures if @figures;
		return;
	};
	PgQuorum::Backup::Export::each_line($member,
		[ 'BEGIN READ WRITE', $DECLARE, $call, 'ROLLBACK' ],
		$on_line, offline => $how{offline});
	return \%room;
}

1;
