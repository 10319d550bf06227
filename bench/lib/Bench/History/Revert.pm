# Bench::History::Revert - a prefix goes back to its state in a large backup, beside puts.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/History/Revert.pm

package Bench::History::Revert;

use strict;
use warnings;
use Bench::Common qw(capture run_clients KEY_BASE);
use Bench::History::Peaks;
use Bench::Puts 'beside_puts';
use List::Util 'sum';
use Time::HiRes 'sleep';

use constant { MEMORY_GOAL_MB => 100, PUT_GOAL_MS => 100 };

# Keys are numbers.  The prefix has the first 10**8, and those that fill the backup lie beyond.
use constant PREFIX => substr(KEY_BASE, 0, -8);
use constant { FIRST_FILLER => 10**9, FILLER_BYTES => 8000 };

# What the file has for a key besides its value
use constant KEY_BYTES => 75;

sub fill
{
	my ($cluster, $option) = @_;
	my $prefix_bytes = $option->{keys} * ($option->{'value-bytes'} + KEY_BYTES);
	my $fillers = int((1e6 * $option->{'backup-mb'} - $prefix_bytes) / (FILLER_BYTES + KEY_BYTES));
	$cluster->load_keys($option->{keys}, 0, 2, 'v' x $option->{'value-bytes'});
	$cluster->load_keys($fillers, FIRST_FILLER, 2, 'f' x FILLER_BYTES) if $fillers > 0;
	return;
}

sub check_result
{
	my ($cluster, $option) = @_;
	my $count = $cluster->sql(1, <<"SQL");
SELECT count(*) FROM quorum.range('${\PREFIX}', prefix => true)
WHERE value = repeat('v', $option->{'value-bytes'})
SQL
	die "$count of $option->{keys} keys have gone back\n" if $count != $option->{keys};
	return;
}

# Prints the table of the row.  Returns whether the goals are met.
sub run
{
	my ($cluster, $option) = @_;
	my $file = "$option->{dir}/store.snapshot";
	fill($cluster, $option);
	capture($cluster->command(1, 'backup', $file));
	$cluster->load_keys($option->{keys}, 0, 2, 'w' x $option->{'value-bytes'});

	# The writes of the loading would delay the puts.
	$cluster->flush;
	system('sync');

	# A prefix that ends in a digit needs --force.
	my @revert = $cluster->command(1, 'revert', PREFIX, '--from', $file, qw(--yes --force));
	my $peaks = Bench::History::Peaks->new({ $cluster->pids }->{1});
	my ($seconds, $beside) = beside_puts($cluster,
		sub { run_clients($peaks, 3600, [ "$option->{dir}/revert.log", @revert ]) });
	my (undef, $alone) = beside_puts($cluster, sub { sleep($seconds) });
	check_result($cluster, $option);

	my @memory = $peaks->megabytes;
	my @titles = (
		'keys', 'backup, MB', 'seconds',
		(map { "$_, MB" } Bench::History::Peaks::PARTS, 'together'),
		'longest put, ms',
		'without the revert');
	my @cells = (
		$option->{keys}, (-s $file) / 1e6,
		$seconds, @memory, sum(@memory),
		1e3 * $beside,
		1e3 * $alone);
	print '| ', join(' | ', @titles), " |\n", '|---' x @titles, "|\n";
	printf("| %d | %.0f | %.1f |" . ' %.0f |' x (@cells - 3) . "\n", @cells);
	return sum(@memory) <= MEMORY_GOAL_MB && 1e3 * $beside < PUT_GOAL_MS;
}

1;
