# PgQuorum::Base::Volume - the free space and inodes of a volume, as far as its file system tells.
#
# Network file systems and those in user space report 0, -1 or a made-up number for what they do
# not count.  That does not mean that they are full.  src/member/volume/disks.c reads their answers
# in the same way.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Volume.pm

package PgQuorum::Base::Volume;

use strict;
use warnings;
use Cwd 'abs_path';
use PgQuorum::Base::Common;

use constant INFINITY => 9**9**9;

# The space on the volume of $folder, as $user sees it (undef: this one).  Returns a reference to a
# hash, which is empty if the file system does not count its space.  Otherwise it has
#
#   size, free   in bytes; the size is infinite if only the free space is known
#   error        in place of these, the message of df if that has failed
sub space
{
	my ($folder, $user) = @_;
	my ($status, $output) = capture($user, undef, qw(df -Pk), $folder);
	return { error => $output =~ s/\s+\z//r } if $status != 0;

	# The columns are the device, its size, the used and the free space, the percentage in use, and
	# the mount point.  The device may have spaces.  df prints "-" for what it does not know.
	my ($size_kb, $free_kb) = $output =~ m{ (\d+|-) +[-\d]+ +(\d+) +(?:\d+%|-) +[/-]};
	return {} if !$size_kb;
	my $size = $size_kb eq '-' ? INFINITY : 1024 * $size_kb;
	return { size => $size, free => 1024 * $free_kb };
}

# The number of free inodes that the file system of $folder reports; undef if it counts none
sub reported_free_inodes
{
	my ($folder) = @_;
	my ($status, $output) = capture(undef, undef, qw(stat -f -c), '%c %d', $folder);
	my ($total, $free) = $output =~ /^(\d+) (\d+)$/m;
	return if $status != 0 || !$total;
	return $free;
}

# Returns the number of free inodes on the volume of $folder if that is less than $needed.
# Returns undef if there are enough, or if the number is not known.  Call it in scalar context.
sub scarce_inodes
{
	my ($folder, $needed) = @_;
	my $free = reported_free_inodes($folder);
	return if !defined $free || $free >= $needed;

	# A number that a new folder does not change is made up.
	my $probe = "$folder/pgsql_tmp.probe$$";
	mkdir($probe) or return $free;
	my $free_with_probe = reported_free_inodes($folder) // $free;
	rmdir($probe) or warning("could not remove \"$probe\": $!");
	return if $free_with_probe == $free;
	return $free;
}

# The mount points in a file such as /etc/fstab
sub mount_points_in
{
	my ($table) = @_;
	my @points = -r $table ? read_file($table) =~ m{^\h*[^#\s]\S*\h+(/\S+)}mg : ();
	s/\\([0-7]{3})/chr(oct($1))/ge for @points;
	return map { s{/+\z}{}r } @points;
}

# The mount points of /etc/fstab that would hold this path, and are not mounted
sub absent_above
{
	my ($path) = @_;
	my @above = grep { index("$path/", "$_/") == 0 } mount_points_in('/etc/fstab');
	my %is_mounted = map { ($_ => 1) } @above ? mount_points_in('/proc/self/mounts') : ();
	return grep { !$is_mounted{ abs_path($_) // $_ } } @above;
}

1;
