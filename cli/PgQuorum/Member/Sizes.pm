# PgQuorum::Member::Sizes - the settings of a new member that depend on its machine, and the limits of
# that machine.
#
# The limits come from /proc and from Linux's control groups (cgroups), so those of a container
# count.  Amounts of memory and disk space are in bytes.  cli/README.md gives the
# reasons for the settings.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Sizes.pm

package PgQuorum::Member::Sizes;

use strict;
use warnings;
use List::Util qw(max min);
use PgQuorum::Base::Common;
use PgQuorum::Base::Volume;

use constant MB => 1024 * 1024;

# The connections that applications do not get; src/member/network/reserve.c has this number too.
use constant OPERATOR_CONNECTIONS => 20;

# The most that a new member gets, however large its machine is
use constant { MOST_CONNECTIONS => 1000, WATCHES_PER_CONNECTION => 10, MOST_CLIENT_MB => 512 };
use constant MOST_WATCHES => WATCHES_PER_CONNECTION * MOST_CONNECTIONS;

# $bytes as the value of a setting, but at least $min_mb and at most $max_mb megabytes
sub clamped_size
{
	my ($bytes, $min_mb, $max_mb) = @_;
	my $megabytes = max($min_mb, min(int($bytes / MB), $max_mb));
	return "${megabytes}MB";
}

# Returns the paths of those files with @names that this process's control group and the groups
# above it have; for each name, its own group comes first.  A name is "FILE" for version 2 of
# cgroups, and "CONTROLLER/FILE" for version 1.
sub cgroup_files
{
	my (@names) = @_;

	# Each line is "NUMBER:CONTROLLER:GROUP".  In version 2, the controller is empty.
	my %group_of;
	if (-r '/proc/self/cgroup')
	{
		%group_of = read_file('/proc/self/cgroup') =~ /^\d+:([^:]*):(.*)$/mg;
	}

	# The top counts too, because a container may see its own group there.
	my @paths;
	for my $name (@names)
	{
		my ($controller, $file) = $name =~ m{/} ? split(m{/}, $name) : ('', $name);
		my $group = $group_of{$controller} // '';
		my @components = ("/sys/fs/cgroup/$controller", $group =~ m{([^/]+)}g);
		while (@components)
		{
			push(@paths, join('/', @components, $file));
			pop(@components);
		}
	}
	return grep { -r } @paths;
}

# The numbers in the cgroup_files() with @names.  A file that says "max" sets no limit.
sub group_limits
{
	my (@names) = @_;
	my @limits;
	for my $path (cgroup_files(@names))
	{
		my ($limit) = read_file($path) =~ /^(\d+)$/;
		push(@limits, $limit) if defined $limit;
	}
	return @limits;
}

# Returns this process's soft and hard limit of a resource, each undef if it is unlimited; an
# empty list if they are not known.  $resource is what follows "Max" in /proc/self/limits.
sub rlimit
{
	my ($resource) = @_;
	return if !-r '/proc/self/limits';
	my @soft_and_hard = read_file('/proc/self/limits') =~ /^Max $resource +(\w+) +(\w+)/m;
	return map { /\d/ ? $_ : undef } @soft_and_hard;
}

# Returns the memory of the machine, or the limit of the control group if that is lower; 0 if
# neither is known.
sub memory_limit
{
	my @limits = group_limits(qw(memory.max memory/memory.limit_in_bytes));
	if (-r '/proc/meminfo')
	{
		my ($total_kb) = read_file('/proc/meminfo') =~ /^MemTotal:\s+(\d+)/m;
		push(@limits, $total_kb * 1024) if defined $total_kb;
	}
	return min(@limits) // 0;
}

# Returns the memory to plan with; 0 if it is not known.  memory.high counts here too: above it,
# the kernel kills nothing, but slows all processes down.
sub memory
{
	my $hard_limit = memory_limit();
	my @limits = group_limits('memory.high');
	push(@limits, $hard_limit) if $hard_limit;
	return min(@limits) // 0;
}

# The free space for the member's data; 0 if it is not known
sub free_disk_space
{
	my ($member) = @_;
	my $space = PgQuorum::Base::Volume::space($member->{data}, $member->{user});
	if (defined $space->{error})
	{
		warning(
			"the free space is not known, so the member gets the least max_wal_size: $space->{error}"
		);
	}
	return $space->{free} // 0;
}

# Was the member's PostgreSQL built with lz4?  If not, it refuses that value of the setting.
sub has_lz4
{
	my ($member) = @_;
	my @show_setting =
	  ("$member->{bin}/postgres", '-C', 'wal_compression', '-D', $member->config_folder);
	my ($status) = capture($member->{user}, undef, @show_setting, '-c', 'wal_compression=lz4');
	return $status == 0;
}

# Returns the setting for the clients of etcd's API as a hash, if its default could fill $memory.
sub client_memory
{
	my ($memory) = @_;
	return () if !$memory || $memory >= 1024 * MB;
	return ('pg_quorum.client_memory' => clamped_size(($memory - 96 * MB) / 2, 16, MOST_CLIENT_MB));
}

# Returns the settings for the buffers and the WAL of any member, as a hash.  Its instance must
# exist.  Warns if the free space is not known.
sub settings
{
	my ($member) = @_;
	my $free_space = free_disk_space($member);
	return (
		shared_buffers => clamped_size(memory() / 32, 32, 512),
		wal_buffers => '4MB',
		max_wal_size => clamped_size($free_space / 32, 512, 1024),
		min_wal_size => clamped_size($free_space / 32, 32, 80),
		wal_compression => has_lz4($member) ? 'lz4' : 'off');
}

# Returns the further settings of a member whose clients speak SQL, as a hash.  Each connection is
# a process, so their number depends on the memory and on the limit of processes.
sub for_clients
{
	my $by_memory = int(memory() / (32 * MB));
	my @by_processes = map { int($_ / 2) } group_limits(qw(pids.max pids/pids.max));
	my $connections = max(100, min($by_memory, @by_processes, MOST_CONNECTIONS));
	my %settings = (
		max_connections => $connections + OPERATOR_CONNECTIONS,
		'pg_quorum.max_watches' => max(1024, WATCHES_PER_CONNECTION * $connections),
		client_memory(memory()));

	# PostgreSQL multiplies these by the connections, and fills that memory at its start.
	if ($connections >= 500)
	{
		$settings{max_locks_per_transaction} = 16;
		$settings{max_pred_locks_per_transaction} = 16;
	}
	return %settings;
}

# Returns the settings that a member of "pg_quorum etcd" needs with less than 1 GB of memory, as a
# hash; else an empty list.  With the defaults, its clients could fill a small container.
sub for_little_memory
{
	my $planned = memory();
	my ($data_limit) = rlimit('data size');
	my ($address_limit) = rlimit('address space');
	my @limits;
	push(@limits, $planned) if $planned;
	push(@limits, $data_limit) if defined $data_limit;
	push(@limits, $address_limit / 4) if defined $address_limit;

	my $memory = min(@limits);
	return () if !$memory || $memory >= 1024 * MB;
	return (
		shared_buffers => clamped_size($memory / 8, 8, 32),
		maintenance_work_mem => clamped_size($memory / 16, 4, 64),
		'pg_quorum.queue_size' => clamped_size($memory / 64, 4, 16),
		client_memory($memory));
}

1;
