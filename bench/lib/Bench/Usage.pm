# Bench::Usage - processor time, writes and memory of servers, from /proc.
#
# A server is a process with its children: an etcd, or a postmaster with its
# workers and sessions.  Children that have ended count too, because the kernel
# adds their time and their writes to those of the parent.
#
#   my $usage = Bench::Usage->new($pid => 'leader', ...);
#   $usage->sample;                      # near both moments, or often
#   $usage->between($from, $to);         # processor time in seconds
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Usage.pm

package Bench::Usage;

use strict;
use warnings;
use Bench::Common qw(file_content);
use List::Util qw(sum0 uniq);
use POSIX ();
use Time::HiRes qw(clock_gettime time);

# Time between two samples in seconds.  A sample of a thousand sessions takes a
# few milliseconds.
use constant INTERVAL => 0.1;

sub new
{
	my ($class, %role_of) = @_;
	my $self = bless { role_of => \%role_of, samples => [] }, $class;
	$self->sample_now;
	return $self;
}

sub servers { my ($self) = @_; return keys %{ $self->{role_of} } }

sub children
{
	my (@pids) = @_;
	return map { split(' ', file_content("/proc/$_/task/$_/children")) } @pids;
}
sub processes { my ($self) = @_; return ($self->servers, children($self->servers)) }

# The clock of a process, which clock_getcpuclockid(3) returns.  It contains all
# threads and is exact to the nanosecond; /proc/PID/stat counts in hundredths of
# a second, which is too coarse for many short sessions.
sub clock_of { my ($pid) = @_; return clock_gettime(-8 * ($pid + 1) + 2) }

sub time_of_ended_children
{
	my ($pid) = @_;
	my @field = split(' ', file_content("/proc/$pid/stat") =~ s/.*\)//r);
	return ($field[13] + $field[14]) / POSIX::sysconf(POSIX::_SC_CLK_TCK());
}

# What a postmaster's child does, by its title.  One that has none yet is a new session.
sub kind_of
{
	my ($self, $pid) = @_;
	return $self->{kind_of}{$pid} if $self->{kind_of}{$pid};
	my ($title) = file_content("/proc/$pid/cmdline") =~ /^postgres: ([^\0]+)/ or return 'sessions';
	return
	  $self->{kind_of}{$pid} =
		$title =~ /^pg_quorum (\w+)/ ? $1
	  : $title =~ /^quorum_peer / ? 'links'
	  : $title =~ /^postgres / ? 'sessions'
	  : $title =~ /^checkpointer/ ? 'checkpointer'
	  : 'others';
}

# The time used until now by each "ROLE KIND"; nothing if a child started or ended meanwhile.
sub times_used
{
	my ($self) = @_;
	my @before = $self->processes;
	my %time;
	for my $server ($self->servers)
	{
		my $role = $self->{role_of}{$server};
		$time{"$role others"} += clock_of($server);
		$time{"$role sessions"} += time_of_ended_children($server);
		$time{ "$role " . $self->kind_of($_) } += clock_of($_) for children($server);
	}
	return "@before" eq join(' ', $self->processes) ? \%time : ();
}

# Returns the moment of the sample.
sub sample_now
{
	my ($self) = @_;
	for (1 .. 10)
	{
		my $times = $self->times_used or next;
		push @{ $self->{samples} }, [ time(), $times ];
		last;
	}
	return time();
}

sub sample
{
	my ($self) = @_;
	my $latest = $self->{samples}[-1];
	$self->sample_now if !$latest || time() - $latest->[0] >= INTERVAL;
	return;
}

# The time that a kind had used at a moment, from the two samples next to it.
sub used_at
{
	my ($self, $kind, $moment) = @_;
	my @samples = @{ $self->{samples} };
	die "the processor time of the servers could not be read\n" if @samples < 2;
	shift @samples while @samples > 2 && $samples[1][0] < $moment;
	my ($early, $late) = map { $_->[1]{$kind} // 0 } @samples[ 0, 1 ];
	return $early +
	  ($late - $early) * ($moment - $samples[0][0]) / ($samples[1][0] - $samples[0][0]);
}

# Processor time in seconds, user and system, for each "ROLE KIND".
sub by_kind
{
	my ($self, $from, $to) = @_;
	return { map { ($_ => $self->used_at($_, $to) - $self->used_at($_, $from)) }
		  uniq map { keys %{ $_->[1] } } @{ $self->{samples} } };
}

sub between { my ($self, $from, $to) = @_; return sum0(values %{ $self->by_kind($from, $to) }) }

# Bytes that anybody has written to the device of a folder until now; 0 if the file
# system has no device of its own.
sub written_to_device
{
	my ($folder) = @_;
	my $device = (stat($folder))[0];
	my ($major, $minor) = ($device >> 8 & 0xfff, $device & 0xff | $device >> 12 & 0xfff00);
	return 512 * ((split(' ', file_content("/sys/dev/block/$major:$minor/stat")))[6] // 0);
}

# Bytes of files that the servers have made dirty until now, whenever the kernel
# writes them.
sub dirtied
{
	my ($self) = @_;
	my (@processes, $bytes);
	while ("@processes" ne join(' ', $self->processes))
	{
		@processes = $self->processes;
		$bytes = sum0(
			map {
				file_content("/proc/$_/io") =~ /^write_bytes: (\d+)\ncancelled_write_bytes: (\d+)/m
				  ? $1 - $2
				  : 0
			} @processes);
	}
	return $bytes;
}

# The sum of the proportional set sizes, in bytes
sub memory_of
{
	my (@pids) = @_;
	return 1024 * sum0(map { file_content("/proc/$_/smaps_rollup") =~ /^Pss: +(\d+)/m } @pids);
}

sub memory { my ($self) = @_; return memory_of($self->processes) }

1;
