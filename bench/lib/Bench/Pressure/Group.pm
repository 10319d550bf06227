# Bench::Pressure::Group - a control group of version 1 or 2, which ends with this process.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Pressure/Group.pm

package Bench::Pressure::Group;

use strict;
use warnings;
use Bench::Common qw(file_content write_file wait_until);
use File::Basename 'dirname';
use File::Temp 'tempdir';
use List::Util qw(any first sum0);

use constant TOP => '/sys/fs/cgroup';

# In microseconds.  A member that has used its share stands still for the rest of this time.
use constant PERIOD => 20_000;

my $is_unified = -e TOP . '/cgroup.controllers';
my @groups;

END
{
	local $? = $?;
	remove_all();
}

sub remove_all
{
	$_->remove for splice(@groups);
	return;
}

# Why no group with this controller can be made here, or undef.
sub obstacle
{
	my ($controller) = @_;
	return if eval { __PACKAGE__->new('trial', controller => $controller); remove_all(); 1 };
	return $@ =~ s/\n//r;
}

# Does the kernel give processor time to the group of this process as a whole?
sub is_in_group
{
	my %own = file_content('/proc/self/cgroup') =~ /^\d+:([^:]*):(.*)$/mg;
	return -e TOP . "$own{''}/cpu.weight" if $is_unified;
	return any { /\bcpu\b/ && $own{$_} ne '/' } keys %own;
}

# The folder in which a new group gets this controller.  In version 2, a group that has processes
# passes none on, so this is one above our own.
sub parent_for
{
	my ($controller) = @_;
	my %own = file_content('/proc/self/cgroup') =~ /^\d+:([^:]*):(.*)$/mg;
	if (!$is_unified)
	{
		my $hierarchy = first { /\b$controller\b/ } keys %own;
		die "this machine has no controller \"$controller\"\n" if !defined $hierarchy;

		# A container sees its own group at the top.
		return first { -d } TOP . "/$controller$own{$hierarchy}", TOP . "/$controller";
	}
	my $folder = TOP . $own{''};
	while (file_content("$folder/cgroup.subtree_control") !~ /\b$controller\b/)
	{
		die "no control group passes on the controller \"$controller\"\n"
		  if length($folder) <= length(TOP);
		$folder = dirname($folder);
	}
	return $folder;
}

# The group has one "controller", by default "memory", and may be limited to so many "bytes".
# With "cpu", it competes for the processors like one process, or like "weight" of them.
sub new
{
	my ($class, $name, %args) = @_;

	# Tests have namespaces of their own, so a process id would not be unique.
	my $folder =
	  tempdir("pg_quorum-bench-$name-XXXXXX", DIR => parent_for($args{controller} // 'memory'));
	chmod(0755, $folder) or die "could not open $folder to the members: $!\n";
	my $self = bless { folder => $folder }, $class;
	push @groups, $self;
	$self->limit_memory($args{bytes}) if $args{bytes};
	$self->set_weight($args{weight}) if $args{weight};
	return $self;
}

sub content { my ($self, $file) = @_; return file_content("$self->{folder}/$file") }
sub put { my ($self, $file, $value) = @_; return write_file("$self->{folder}/$file", $value) }

# Swap would hide a lack of memory.
sub limit_memory
{
	my ($self, $bytes) = @_;
	my $swap = $is_unified ? 'memory.swap.max' : 'memory.swappiness';
	$self->put($is_unified ? 'memory.max' : 'memory.limit_in_bytes', $bytes);
	$self->put($swap, 0) if -e "$self->{folder}/$swap";
	return;
}

sub set_weight
{
	my ($self, $processes) = @_;
	return $self->put('cpu.weight', 100 * $processes) if $is_unified;
	return $self->put('cpu.shares', 1024 * $processes);
}

# This needs the controller "cpu".  0 ends the limit.
sub limit_cores
{
	my ($self, $cores) = @_;
	my $quota = int($cores * PERIOD) || ($is_unified ? 'max' : -1);
	return $self->put('cpu.max', "$quota " . PERIOD) if $is_unified;
	$self->put('cpu.cfs_period_us', PERIOD);
	$self->put('cpu.cfs_quota_us', $quota);
	return;
}

# The words before a command that runs in the group
sub entrance
{
	my ($self) = @_;
	return ('sh', '-c', 'echo 0 >"$0/cgroup.procs" && exec "$@"', $self->{folder});
}

sub processes { my ($self) = @_; return split(' ', $self->content('cgroup.procs')) }

# The bytes that its processes have mapped: private, shared, and of files.  Unlike a reading of
# /proc/PID/smaps_rollup, this does not hold them up, so it can be done often.
sub memory
{
	my ($self) = @_;
	my %bytes = split(' ', $self->content('memory.stat'));
	return sum0(@bytes{ $is_unified ? qw(anon file_mapped) : qw(rss mapped_file) });
}

# How many of its processes the kernel has killed for lack of memory
sub kills
{
	my ($self) = @_;
	my %count = split(' ', $self->content($is_unified ? 'memory.events' : 'memory.oom_control'));
	return $count{oom_kill};
}

sub remove
{
	my ($self) = @_;
	wait_until(
		60,
		"the removal of $self->{folder}",
		sub {
			kill('KILL', grep { $_ > 0 } $self->processes);
			return rmdir($self->{folder});
		});
	return;
}

1;
