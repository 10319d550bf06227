# Runner::Costs - the recorded costs of tests, and of preparing what they need.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Costs.pm

package Runner::Costs;

use strict;
use warnings;
use feature 'state';
use Exporter 'import';
use List::Util qw(max sum0 uniq);
use Runner::Files qw(read_file read_table write_file);
use Runner::Needs 'needs_of';

our @EXPORT_OK = qw(recorded_costs processor_of cost_of_run longest_first record_costs);

use constant FILE => 'test/costs.txt';

sub table { return state $table = read_table(FILE) }

# The processor time and the duration of a test, or undef
sub recorded_costs { my ($test) = @_; return table()->{ $test->{name} } }

# A new test counts as long, so that it starts early.
sub costs_of { my ($test) = @_; return recorded_costs($test) // [ 10, 600 ] }

sub processor_of { my ($test) = @_; return costs_of($test)->[0] }
sub duration_of { my ($test) = @_; return costs_of($test)->[1] }

# The processor seconds of tests on a fresh machine
sub cost_of_run
{
	my (@tests) = @_;
	my @preparations = map { table()->{"need:$_"} // () } needs_of(@tests);
	return sum0(map { $_->[0] } @preparations, map { costs_of($_) } @tests);
}

# In this order, all tests end at about the same time.
sub longest_first
{
	my (@tests) = @_;
	my @order = sort { duration_of($b) <=> duration_of($a) || $a->{name} cmp $b->{name} } @tests;
	return @order;
}

# Write the costs of the results that have passed, and drop the tests that are gone.
sub record_costs
{
	my ($results, @catalog) = @_;
	my ($text) = read_file(FILE) =~ /\A((?:#.*\n)*)/;
	my @preparations = map { "need:$_" } needs_of(@catalog);
	for my $name (sort(uniq(@preparations, map { $_->{name} } @catalog)))
	{
		my $costs = table()->{$name};
		my $result = $results->latest($name);
		if ($result && $result->{passed} && !$result->{failed})
		{
			# Suites and preparations keep what they build, so a later run says too little.
			my $is_warm = $name !~ m{^t/} && $costs && $result->{processor} < $costs->[0];
			$costs = [ @$result{qw(processor duration)} ] if !$is_warm;
		}
		next if !$costs;
		$text .= sprintf("%-48s %5.0f %5.0f\n", $name, map { max($_, 1) } @$costs);
	}
	write_file(FILE, $text);
	return;
}

1;
