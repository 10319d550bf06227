# Bench::EtcdGenerator - measure with "benchmark", the load generator of the etcd project.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/EtcdGenerator.pm

package Bench::EtcdGenerator;

use strict;
use warnings;
use Bench::Common qw(file_content run_all);
use Bench::Usage;
use POSIX qw(ceil);

# The arguments for random keys
use constant KEYS => qw(--key-size 16 --key-space-size 100000);

# The arguments for so many clients, of which ten share a connection, and so many requests in all
sub load
{
	my ($clients, $total) = @_;
	return ('--precise', '--clients', $clients, '--conns', ceil($clients / 10), '--total', $total);
}

# Returns ops (a second) and p99 (ms) from the generator's output, as a hash.
sub parse
{
	my ($output) = @_;
	my ($rate) = $output =~ m{Requests/sec:\s*(\S+)};
	my ($p99) = $output =~ /\b99% in (\S+) secs/;
	die "etcd's generator has failed:\n$output" if !$rate || $output =~ /Error distribution/;
	return (ops => $rate, p99 => 1e3 * ($p99 // 0));
}

# Send requests to a port of this machine.  Returns the same as parse().
sub run
{
	my ($dir, $port, $clients, $total, @command) = @_;
	my $log = "$dir/benchmark.log";
	run_all(600, [ $log, @command, '--endpoints', "127.0.0.1:$port", load($clients, $total) ]);
	return parse(file_content($log));
}

# Send requests to the leader of a Bench::Cluster.  Returns ops and p99, and for one request cpu
# (us) and disk (bytes).  The last two include what the members have put off.
sub measure
{
	my ($side, $clients, $total, @command) = @_;
	my $port = $side->client_port($side->leader);
	$side->settle;
	system('sync', '--file-system', $side->{dir}) == 0 or die "sync has failed\n";
	my $written = Bench::Usage::written_to_device($side->{dir});
	my $usage = $side->usage;
	my $from = $usage->sample_now;
	my %result = run($side->{dir}, $port, $clients, $total, @command);
	$side->settle;
	return {
		%result,
		cpu => 1e6 * $usage->between($from, $usage->sample_now) / $total,
		disk => (Bench::Usage::written_to_device($side->{dir}) - $written) / $total
	};
}

1;
