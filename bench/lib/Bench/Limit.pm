# Bench::Limit - what the machine allows a row of bench/headline, whichever store it measures.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Limit.pm

package Bench::Limit;

use strict;
use warnings;
use Bench::Common qw(file_content last_line median spawn stop_child tool);
use Bench::EtcdGenerator;
use IPC::Open2;
use List::Util qw(min);
use Timeout 'happens_within';

use constant MEMBERS => 3;
use constant FLUSH_SECONDS => 0.5;

# The requests a second of etcd's generator if the server does no work.  The load is given as
# for Bench::EtcdGenerator::measure.
sub without_work
{
	my ($dir, $port, @load) = @_;
	my $log = "$dir/nowork.log";
	unlink($log);
	my $server = spawn($log, tool('nowork'), $port);
	happens_within(10, sub { file_content($log) eq "ready\n" })
	  // die 'the server that does no work did not start: ' . last_line($log) . "\n";
	my %result = Bench::EtcdGenerator::run($dir, $port, @load);
	stop_child($server);
	return $result{ops};
}

sub start_writer
{
	my ($file, $bytes) = @_;
	my $pid = open2(my $output, my $input, tool('flushes'), $file, $bytes, FLUSH_SECONDS);
	defined(readline($output)) or die "the writer of \"$file\" did not start\n";
	return { pid => $pid, input => $input, output => $output };
}

sub rate_of_writer
{
	my ($writer) = @_;
	my $rate = readline($writer->{output});
	waitpid($writer->{pid}, 0);
	die "a writer has failed\n" if $?;
	return $rate + 0;
}

# The requests a second that a majority of the members could flush, if each flush has a request
# of each client.
sub flushed
{
	my ($dir, $clients, $request_bytes) = @_;
	my @writers = map { start_writer("$dir/flushes$_", $clients * $request_bytes) } 1 .. MEMBERS;
	close($_->{input}) for @writers;
	return $clients * median(map { rate_of_writer($_) } @writers);
}

# The limit from these two rates; a row that only reads has no second one.  Many clients can keep
# the generator and the disk busy at once, but a single one waits for each in turn.
sub combined
{
	my ($clients, $without_work, $flushed) = @_;
	return $without_work if !defined $flushed;
	return min($without_work, $flushed) if $clients > 1;
	return 1 / (1 / $without_work + 1 / $flushed);
}

1;
