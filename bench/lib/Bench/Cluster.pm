# Bench::Cluster - measure a cluster with the load generators of bench/tools.
# Parent class of Bench::Etcd and Bench::Quorum.
#
# A subclass provides {dir}, name(), client_port(MEMBER), leader(), pids() (by the
# numbers of the members), flush(), and checkpoints(MEMBER).
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Cluster.pm

package Bench::Cluster;

use strict;
use warnings;
use Bench::Common qw(run_all tool);
use Bench::Usage;
use HTTP::Tiny;
use IO::Select;
use IPC::Open3;
use JSON::PP;
use List::Util qw(max sum0);
use Time::HiRes qw(sleep time);

# Seconds between two readings of the memory, which disturb the servers a little
use constant MEMORY_INTERVAL => 10;

# Send a request by JSON, outside the measurements.
sub post
{
	my ($self, $member, $path, $request) = @_;
	$self->{http} //= HTTP::Tiny->new(timeout => 20);
	my $response = $self->{http}->post("http://127.0.0.1:" . $self->client_port($member) . "/v3/$path",
		{ content => encode_json($request) });
	die $self->name . ": $path: $response->{status} $response->{content}\n" unless $response->{success};
	return decode_json($response->{content});
}

sub store_size
{
	my ($self, $member) = @_;
	return $self->post($member, 'maintenance/status', {})->{dbSize};
}

sub usage
{
	my ($self) = @_;
	my ($leader, %pid) = ($self->leader, $self->pids);
	return Bench::Usage->new(map { ($pid{$_} => $_ == $leader ? 'leader' : 'followers') } keys %pid);
}

# Wait until all members have applied all writes, and have passed them to the kernel.
sub settle
{
	my ($self) = @_;
	my %pid = $self->pids;
	$self->post($_, 'kv/range', { key => 'AA==' }) for keys %pid;
	$self->flush;
	return;
}

sub command_line
{
	my ($program, %options) = @_;
	return (tool($program), map { ("--$_", $options{$_}) } grep { defined $options{$_} } sort keys %options);
}

# Write each key once.  The options are those of grpcload.
sub fill
{
	my ($self, %options) = @_;
	run_all(14400, [ "$self->{dir}/fill.log",
		command_line('grpcload', workload => 'fill', clients => 4, port => $self->client_port($self->leader), %options) ]);
	return;
}

# Run a generator.  Returns its numbers, and the most memory that the servers had.
sub generate
{
	my ($usage, @command) = @_;
	my $pid = open3(my $input, my $output, undef, @command);
	my $read = sub {
		my $line = <$output> // "$command[0] has ended without a result\n";
		return split(' ', $line) if $line =~ /^(from|operations) /;
		waitpid($pid, 0);
		die $line;
	};
	my %run = $read->();
	my ($from, $to) = map { $_ / 1e6 } @run{qw(from to)};
	my @memory;
	sleep(max(0, $from - time()));
	$usage->sample_now;
	while ($to - time() > MEMORY_INTERVAL && !IO::Select->new($output)->can_read(MEMORY_INTERVAL))
	{
		push @memory, $usage->memory;
	}
	IO::Select->new($output)->can_read(max(0, $to - time()));
	$usage->sample_now;
	%run = (%run, $read->(), memory => max(@memory, $usage->memory));
	close($input);
	waitpid($pid, 0);
	die "no operation ended in the measured time\n" unless $run{operations};
	return %run;
}

# The generator for a workload, and its port on a member
sub generator { my ($self, $member) = @_; return ('grpcload', port => $self->client_port($member)) }

# Measure once.  The options are those of the generators, and "follower" and "sql".
# Returns ops (a second), p50 and p99 (ms), memory and store (bytes), checkpoints, and
# for one operation: cpu and each kind of process (us), disk, dirtied and growth (bytes).
sub measure
{
	my ($self, %options) = @_;
	my ($on_follower, $by_sql) = delete @options{qw(follower sql)};
	$self->settle;
	my $leader = $self->leader or die "there is no leader\n";
	my $usage = $self->usage;
	my $written = Bench::Usage::written_to_device($self->{dir});
	my ($dirtied, $size, $checkpoints) = ($usage->dirtied, $self->store_size($leader), $self->checkpoints($leader));
	my %run = generate($usage, command_line($self->generator($on_follower ? $leader % 3 + 1 : $leader, $by_sql), %options));
	die "the leader has changed\n" if $self->leader != $leader;
	$checkpoints = $self->checkpoints($leader) - $checkpoints;

	# What the members have put off is a cost of all operations.  The end of the sessions is not.
	my $ended = $usage->sample_now;
	$self->settle;
	my $deferred = $usage->by_kind($ended, $usage->sample_now);
	my $during = $usage->by_kind($run{from} / 1e6, $run{to} / 1e6);
	my %cpu = map { ($_ => 1e6 * ($during->{$_} / $run{operations} + (/sessions/ ? 0 : $deferred->{$_} / $run{all}))) } keys %$during;
	my $store = $self->store_size($leader);
	return {
		%cpu,
		ops         => $run{operations} / $options{seconds},
		p50         => $run{p50} / 1e3,
		p99         => $run{p99} / 1e3,
		cpu         => sum0(values %cpu),
		disk        => (Bench::Usage::written_to_device($self->{dir}) - $written) / $run{all},
		dirtied     => ($usage->dirtied - $dirtied) / $run{all},
		memory      => $run{memory},
		store       => $store,
		growth      => ($store - $size) / $run{all},
		checkpoints => $checkpoints };
}

1;
