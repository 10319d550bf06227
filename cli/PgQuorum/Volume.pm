# PgQuorum::Volume - the room on a volume, as far as its file system tells.
#
# Network file systems and those in user space report 0, -1 or a made-up number for what they do not
# count.  That is no lack.  src/member/volume/disks.c reads their answers in the same way.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Volume.pm

package PgQuorum::Volume;

use strict;
use warnings;
use PgQuorum::Common;

# The "size" and the "free" space in bytes, if they are known; or the "error"
sub space
{
	my ($folder, $user) = @_;
	my ($status, $output) = capture($user, undef, qw(df -Pk), $folder);
	return { error => $output =~ s/\s+\z//r } if $status != 0;

	# df prints "-" for a number that it does not know
	my ($size_kb, $free_kb) = $output =~ m{ (\d+|-) +[-\d]+ +(\d+) +(?:\d+%|-) +[/-]};
	return {} if !$size_kb;
	return { size => $size_kb eq '-' ? 9**9**9 : 1024 * $size_kb, free => 1024 * $free_kb };
}

sub reported_inodes
{
	my ($folder) = @_;
	my ($status, $output) = capture(undef, undef, qw(stat -f -c), '%c %d', $folder);
	my ($total, $free) = $output =~ /^(\d+) (\d+)$/m;
	return $status == 0 && $total ? $free : undef;
}

# The number of free inodes if it is less than is needed, else undef.  A number that a new folder
# does not change is made up.
sub scarce_inodes
{
	my ($folder, $needed) = @_;
	my $free = reported_inodes($folder);
	return if !defined $free || $free >= $needed;

	my $probe = "$folder/pgsql_tmp.probe$$";
	mkdir($probe) or return $free;
	my $remaining = reported_inodes($folder) // $free;
	rmdir($probe) or warning("could not remove \"$probe\": $!");
	return $remaining == $free ? undef : $free;
}

1;
