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

# Members are at rest if together they use less than this share of a core.
use constant AT_REST => 0.1;

sub url
{
	my ($self, $member, $path) = @_;
	return 'http://127.0.0.1:' . $self->client_port($member) . "/v3/$path";
}

# Send a request by JSON, outside the measurements.
sub post
{
	my ($self, $member, $path, $request) = @_;
	$self->{http} //= HTTP::Tiny->new(timeout => 20);
	my $response =
	  $self->{http}->post($self->url($member, $path), { content => encode_json($request) });
	die $self->name . ": $path: $response->{status} $response->{content}\n"
	  unless $response->{success};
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
	return Bench::Usage->new(
		map { ($pid{$_} => $_ == $leader ? 'leader' : 'followers') }
		  keys %pid);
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

# Wait for what the members do in the background, for at most so many seconds.
sub rest
{
	my ($self, $limit) = @_;
	my $usage = $self->usage;
	my $deadline = time() + $limit;
	while ((my $from = $usage->sample_now) < $deadline)
	{
		sleep(0.15);
		my $to = $usage->sample_now;
		return if $usage->between($from, $to) < AT_REST * ($to - $from);
	}
	warn $self->name . " is still at work after $limit s\n";
	return;
}

sub command_line
{
	my ($program, %options) = @_;
	return (tool($program),
		map { ("--$_", $options{$_}) } grep { defined $options{$_} } sort keys %options);
}

# Write each key once.  The options are those of grpcload.
sub fill
{
	my ($self, %options) = @_;
	run_all(
		14400,
		[
			"$self->{dir}/fill.log",
			command_line(
				'grpcload',
				workload => 'fill',
				clients => 16,
				port => $self->client_port($self->leader),
				%options)
		]);
	$self->rest(60);
	return;
}

# Begin a compaction.  Returns a function that waits until the member has removed the old
# versions, and tells when that was.
sub compact
{
	my ($self, $member, $revision) = @_;
	my $began = time();
	my $pid = open3(
		my $input,
		my $output,
		undef,
		qw(curl --silent --show-error --fail-with-body --noproxy * --max-time 600),
		'--write-out',
		' %{time_total}',
		'--data',
		qq({"revision": $revision, "physical": true}),
		$self->url($member, 'kv/compaction'));
	return sub {
		my $answer = join('', <$output>);
		waitpid($pid, 0);
		die "the compaction has failed: $answer\n" if $?;
		return $began + (split(' ', $answer))[-1];
	};
}

# Run a generator.  Returns its numbers, and the most memory that the servers had.
# The function is called when the measured time begins.
sub generate
{
	my ($usage, $at_start, @command) = @_;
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
	$at_start->();
	while ($to - time() > MEMORY_INTERVAL && !IO::Select->new($output)->can_read(MEMORY_INTERVAL))
	{
		push @memory, $usage->memory;
	}
	IO::Select->new($output)->can_read(max(0, $to - time()));
	$usage->sample_now;
	%run = (%run, $read->(), ended => $usage->sample_now, memory => max(@memory, $usage->memory));
	close($input);
	waitpid($pid, 0);
	die "no operation ended in the measured time\n" if $run{operations} == 0;
	return %run;
}

# The generator for a workload, and its port on a member
sub generator { my ($self, $member) = @_; return ('grpcload', port => $self->client_port($member)) }

# Measure once.  The options are those of the generators, "follower", "sql" and "compact",
# which removes all earlier history meanwhile.
# Returns ops (a second), p50 and p99 (ms), backlog (s), memory and store (bytes), checkpoints, and
# for one operation: cpu and each kind of process (us), disk, dirtied and growth (bytes).
sub measure
{
	my ($self, %options) = @_;
	my ($on_follower, $by_sql, $compact) = delete @options{qw(follower sql compact)};
	$self->settle;
	my $leader = $self->leader or die "there is no leader\n";
	my $usage = $self->usage;
	my $written = Bench::Usage::written_to_device($self->{dir});
	my ($dirtied, $size, $checkpoints) =
	  ($usage->dirtied, $self->store_size($leader), $self->checkpoints($leader));
	my $revision = $self->post($leader, 'maintenance/status', {})->{header}{revision};
	my $compacted;
	my %run = generate(
		$usage,
		sub { $compacted = $self->compact($leader, $revision) if $compact },
		command_line($self->generator($on_follower ? $leader % 3 + 1 : $leader, $by_sql), %options)
	);
	my $backlog = $compact ? max(0, $compacted->() - $run{to} / 1e6) : 0;
	die "the leader has changed\n" if $self->leader != $leader;
	$checkpoints = $self->checkpoints($leader) - $checkpoints;

	# What the members have put off is a cost of all operations.  The end of the sessions is not.
	$self->rest($options{seconds}) if $compact;
	$self->settle;
	my $deferred = $usage->by_kind($run{ended}, $usage->sample_now);
	my $during = $usage->by_kind($run{from} / 1e6, $run{to} / 1e6);
	my %cpu = map {
		($_ => 1e6 *
			  ($during->{$_} / $run{operations} + (/sessions/ ? 0 : $deferred->{$_} / $run{all})))
	} keys %$during;
	my $store = $self->store_size($leader);
	return {
		%cpu,
		ops => $run{operations} / ($options{seconds} + $backlog),
		backlog => $backlog,
		p50 => $run{p50} / 1e3,
		p99 => $run{p99} / 1e3,
		cpu => sum0(values %cpu),
		disk => (Bench::Usage::written_to_device($self->{dir}) - $written) / $run{all},
		dirtied => ($usage->dirtied - $dirtied) / $run{all},
		memory => $run{memory},
		store => $store,
		growth => ($store - $size) / $run{all},
		checkpoints => $checkpoints
	};
}

1;
