# PgQuorum::Sizes - the settings of a new member that depend on its machine.
#
# docs/about/storage.md gives the reasons.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Sizes.pm

package PgQuorum::Sizes;

use strict;
use warnings;
use List::Util qw(max min);
use PgQuorum::Common;

use constant MB => 1024 * 1024;

sub settings
{
	my ($member) = @_;
	return (
		shared_buffers  => share(memory() / 32, 32, 512),
		wal_buffers     => '4MB',
		max_wal_size    => share(disk($member) / 32, 512, 1024),
		wal_compression => has_lz4($member) ? 'lz4' : 'off');
}

# Bytes as a setting, within limits in megabytes
sub share
{
	my ($bytes, $least, $most) = @_;
	return max($least, min(int($bytes / MB), $most)) . 'MB';
}

# The memory of the machine, or the limit of a container
sub memory
{
	my @files = grep { -r } qw(/sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes);
	my @limits = map { read_file($_) =~ /^(\d+)$/ } @files;
	push @limits, map { $_ * 1024 } read_file('/proc/meminfo') =~ /^MemTotal:\s+(\d+)/m if -r '/proc/meminfo';
	return min(@limits) // 0;
}

# The free space for the member's data
sub disk
{
	my ($member) = @_;
	my ($status, $output) = capture($member->{user}, undef, 'df', '-Pk', $member->{data});
	warning('the free space is not known, so the member gets the least max_wal_size: ' . $output =~ s/\s+\z//r) if $status != 0;
	return $output =~ /\s(\d+)\s+\d+%\s/ ? $1 * 1024 : 0;
}

sub has_lz4
{
	my ($member) = @_;
	my ($status) = capture($member->{user}, undef, "$member->{bin}/postgres", '-C', 'wal_compression',
		'-D', $member->config_folder, '-c', 'wal_compression=lz4');
	return $status == 0;
}

1;
