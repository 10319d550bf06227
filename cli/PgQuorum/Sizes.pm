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

# Applications do not get these (src/member/network/reserve.c).
use constant OPERATOR_CONNECTIONS => 20;

sub settings
{
	my ($member) = @_;
	my $disk = disk($member);
	return (
		shared_buffers  => share(memory() / 32, 32, 512),
		wal_buffers     => '4MB',
		max_wal_size    => share($disk / 32, 512, 1024),
		min_wal_size    => share($disk / 32, 32, 80),
		wal_compression => has_lz4($member) ? 'lz4' : 'off');
}

# For a member whose clients speak SQL.  Each connection is a process.
sub for_clients
{
	my $connections = max(100, min(int(memory() / (32 * MB)), 1000, map { int($_ / 2) } limits(qw(pids.max pids/pids.max))));
	return (
		max_connections         => $connections + OPERATOR_CONNECTIONS,
		'pg_quorum.max_watches' => max(1024, 10 * $connections),
		# PostgreSQL multiplies these by the connections, and fills that memory at its start
		$connections >= 500 ? (max_locks_per_transaction => 16, max_pred_locks_per_transaction => 16) : ());
}

# Bytes as a setting, within limits in megabytes
sub share
{
	my ($bytes, $least, $most) = @_;
	return max($least, min(int($bytes / MB), $most)) . 'MB';
}

# What these files of a container's control group allow
sub limits
{
	my (@files) = @_;
	return map { read_file($_) =~ /^(\d+)$/ } grep { -r } map { "/sys/fs/cgroup/$_" } @files;
}

# The memory of the machine, or the limit of a container
sub memory
{
	my @limits = limits(qw(memory.max memory/memory.limit_in_bytes));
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
