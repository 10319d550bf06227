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
use PgQuorum::Volume;

use constant MB => 1024 * 1024;

# Applications do not get these (src/member/network/reserve.c).
use constant OPERATOR_CONNECTIONS => 20;

sub settings
{
	my ($member) = @_;
	my $disk = disk($member);
	return (
		shared_buffers => share(memory() / 32, 32, 512),
		wal_buffers => '4MB',
		max_wal_size => share($disk / 32, 512, 1024),
		min_wal_size => share($disk / 32, 32, 80),
		wal_compression => has_lz4($member) ? 'lz4' : 'off');
}

# For a member whose clients speak SQL.  Each connection is a process.
sub for_clients
{
	my $connections = max(
		100,
		min(int(memory() / (32 * MB)), 1000, map { int($_ / 2) } limits(qw(pids.max pids/pids.max)))
	);
	return (
		max_connections => $connections + OPERATOR_CONNECTIONS,
		'pg_quorum.max_watches' => max(1024, 10 * $connections),
		# PostgreSQL multiplies these by the connections, and fills that memory at its start
		$connections >= 500
		? (max_locks_per_transaction => 16, max_pred_locks_per_transaction => 16)
		: ());
}

# For a member that serves etcd's API.  With the defaults, its clients could fill a small container.
sub for_little_memory
{
	my $memory = min(
		memory() || (),
		(rlimit('data size'))[0] // (),
		map { $_ / 4 } (rlimit('address space'))[0] // ());
	return () if !$memory || $memory >= 1024 * MB;
	return (
		shared_buffers => share($memory / 8, 8, 32),
		maintenance_work_mem => share($memory / 16, 4, 64),
		'pg_quorum.queue_size' => share($memory / 64, 4, 16),
		'pg_quorum.client_memory' => share(($memory - 96 * MB) / 2, 16, 512));
}

# Bytes as a setting, within limits in megabytes
sub share
{
	my ($bytes, $least, $most) = @_;
	return max($least, min(int($bytes / MB), $most)) . 'MB';
}

# These files of this process's control group, and then of those above it.  In version 1, a name
# begins with the controller.  A container may have its own group at the top.
sub group_files
{
	my (@names) = @_;
	my %group =
	  -r '/proc/self/cgroup' ? read_file('/proc/self/cgroup') =~ /^\d+:([^:]*):(.*)$/mg : ();
	my @paths;
	for my $name (@names)
	{
		my ($controller, $file) = $name =~ m{/} ? split(m{/}, $name) : ('', $name);
		my @steps = ("/sys/fs/cgroup/$controller", ($group{$controller} // '') =~ m{([^/]+)}g);
		push @paths, map { join('/', @steps[ 0 .. $_ ], $file) } reverse 0 .. $#steps;
	}
	return grep { -r } @paths;
}

# What these files allow
sub limits
{
	my (@names) = @_;
	return map { read_file($_) =~ /^(\d+)$/ } group_files(@names);
}

# The soft and the hard limit of a resource; undef for none
sub rlimit
{
	my ($title) = @_;
	return if !-r '/proc/self/limits';
	return map { /\d/ ? $_ : undef } read_file('/proc/self/limits') =~ /^Max $title +(\w+) +(\w+)/m;
}

# The memory of the machine, or the limit of a container
sub memory_limit
{
	my @limits = limits(qw(memory.max memory/memory.limit_in_bytes));
	push @limits, map { $_ * 1024 } read_file('/proc/meminfo') =~ /^MemTotal:\s+(\d+)/m
	  if -r '/proc/meminfo';
	return min(@limits) // 0;
}

# The memory to plan with.  Above memory.high the kernel kills nothing, but slows all processes down.
sub memory
{
	return min(memory_limit() || (), limits('memory.high')) // 0;
}

# The free space for the member's data
sub disk
{
	my ($member) = @_;
	my $space = PgQuorum::Volume::space($member->{data}, $member->{user});
	warning(
		"the free space is not known, so the member gets the least max_wal_size: $space->{error}")
	  if defined $space->{error};
	return $space->{free} // 0;
}

sub has_lz4
{
	my ($member) = @_;
	my ($status) = capture(
		$member->{user}, undef, "$member->{bin}/postgres", '-C',
		'wal_compression', '-D', $member->config_folder, '-c',
		'wal_compression=lz4');
	return $status == 0;
}

1;
