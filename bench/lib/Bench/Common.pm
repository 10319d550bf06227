# Bench::Common - shared functions of the benchmarks: statistics of request
# logs, child processes, names of keys.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Common.pm

package Bench::Common;

use strict;
use warnings;
use Exporter 'import';
use FindBin;
use POSIX ':sys_wait_h';
use Time::HiRes qw(time sleep);

# The benchmarks share the kit of the tests.
use lib "$FindBin::RealBin/../t/lib";
use Timeout 'happens_within';

our @EXPORT_OK = qw(in_turn median summarize spawn run_all run_clients stop_child capture last_line
  wait_until warm_up tool file_content write_file KEY_BASE VALUE);

# A key is a number of 16 digits, so that pgbench's random() can generate it.
use constant KEY_BASE => 1_000_000_000_000_000;
use constant VALUE    => 'v' x 256;

# Requests at the start of a run are not counted, because new backends first
# fill their caches.  With more clients this takes longer.
sub warm_up { my ($clients) = @_; return 0.3 + $clients / 200 }

my %children;

sub tool { my ($name) = @_; return "$FindBin::RealBin/tools/$name" }

# The text of a file; empty if it is gone, like that of a process that has ended.
sub file_content
{
	my ($file) = @_;
	open(my $fh, '<', $file) or return '';
	my $text = do { local $/ = undef; <$fh> };
	close($fh);
	return $text // '';
}

sub write_file
{
	my ($file, @lines) = @_;
	open(my $fh, '>', $file) or die "could not write $file: $!\n";
	print $fh @lines;
	close($fh) or die "could not write $file: $!\n";
	return;
}

# The side that goes first changes with each round.
sub in_turn
{
	my ($round, @sides) = @_;
	return $round % 2 ? @sides : reverse(@sides);
}

sub median
{
	my @sorted = sort { $a <=> $b } @_;
	return 0 unless @sorted;
	my $middle = int(@sorted / 2);
	return @sorted % 2
	  ? $sorted[$middle]
	  : ($sorted[ $middle - 1 ] + $sorted[$middle]) / 2;
}

# Convert requests, given as [end in seconds, latency in ms], to operations per
# second, percentiles and the servers' processor time per operation in
# microseconds, for $seconds after the warm-up.
sub summarize
{
	my ($requests, $clients, $seconds, $processor) = @_;
	my $from = 9**99;
	for (@$requests) { $from = $_->[0] if $_->[0] < $from }
	$from += warm_up($clients);
	my @took = sort { $a <=> $b }
	  map { $_->[1] } grep { $_->[0] >= $from && $_->[0] < $from + $seconds } @$requests;
	die "no request was answered in the measured time ($clients clients, " . @$requests . " requests)\n" unless @took;
	return {
		ops => @took / $seconds,
		cpu => 1e6 * $processor->between($from, $from + $seconds) / @took,
		p50 => $took[ int($#took * 0.50) ],
		p99 => $took[ int($#took * 0.99) ] };
}

# Start a command with its output in a file; returns its process id.
sub spawn
{
	my ($log, @command) = @_;
	my $pid = fork() // die "could not fork: $!\n";
	if ($pid == 0)
	{
		open(STDIN, '<', '/dev/null');
		open(STDOUT, '>', $log) or POSIX::_exit(126);
		open(STDERR, '>&', \*STDOUT);
		{ no warnings 'exec'; exec { $command[0] } @command; }
		POSIX::_exit(127);
	}
	$children{$pid} = 1;
	return $pid;
}

# Run several commands at once, each given as [log, command...].  All must
# succeed.
sub run_all { my ($limit, @commands) = @_; return run_clients(undef, $limit, @commands) }

# The same for clients, while the processor time of their servers is read.
sub run_clients
{
	my ($processor, $limit, @commands) = @_;
	my %log_of = map { (spawn(@$_) => $_->[0]) } @commands;
	my $deadline = time() + $limit;
	my @failed;
	while (%log_of)
	{
		for my $pid (keys %log_of)
		{
			next if waitpid($pid, WNOHANG) == 0;
			push @failed, $log_of{$pid} if $? != 0;
			delete $children{$pid};
			delete $log_of{$pid};
		}
		last unless %log_of;
		$processor->sample if $processor;
		if (time() > $deadline)
		{
			stop_child($_) for keys %log_of;
			die "a client did not end in time\n";
		}
		sleep(0.01);
	}
	die "a client failed: " . last_line($failed[0]) . "\n" if @failed;
	return;
}

sub last_line
{
	my ($file) = @_;
	open(my $fh, '<', $file) or return $file;
	my @lines = grep { /\S/ } <$fh>;
	my ($word) = grep { /error|fatal/i } @lines;
	$word //= $lines[-1] // "see $file";
	chomp $word;
	return $word;
}

# Stop a child: with SIGTERM, then with SIGKILL.
sub stop_child
{
	my ($pid) = @_;
	return unless $children{$pid};
	kill('TERM', $pid);
	if (!happens_within(5, sub { waitpid($pid, WNOHANG) != 0 }))
	{
		kill('KILL', $pid);
		waitpid($pid, 0);
	}
	delete $children{$pid};
	return;
}

sub stop_all_children { stop_child($_) for keys %children; return }

# Return the output of a command, which must succeed.
sub capture
{
	my (@command) = @_;
	open(my $fh, '-|', @command) or die "could not run $command[0]: $!\n";
	my $output = do { local $/; <$fh> };
	close($fh) or die "$command[0] failed\n";
	return $output // '';
}

sub wait_until
{
	my ($limit, $what, $test) = @_;
	return happens_within($limit, sub { eval { $test->() } }, first_pause => 0.1, last_pause => 0.1)
	  // die "$what did not happen within $limit s\n";
}

1;
