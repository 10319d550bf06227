# Runner::Report - print a line for each test, and the sums.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Report.pm

package Runner::Report;

use strict;
use warnings;
use List::Util 'head';

sub new
{
	my ($class) = @_;
	return bless { passed => 0, failed => 0, skipped => 0, failures => [] }, $class;
}

sub print_details
{
	my (@lines) = @_;
	print '    | ', substr($_, 0, 300), "\n" for @lines;
	return;
}

sub add
{
	my ($self, $name, $result, $remark) = @_;
	my $outcome = $result->{failed} ? 'FAILED' : $result->{passed} ? 'ok' : 'skip';
	printf(
		"%-44s %-6s %4d tests %4.0f s, processor %3.0f s%s\n",
		$name, $outcome,
		$result->{passed} + $result->{failed},
		$result->{duration} // 0,
		$result->{processor} // 0,
		$remark ? " ($remark)" : '');
	print "    skipped: $_\n" for @{ $result->{reasons} };
	print_details(@{ $result->{details} });
	$self->{$_} += $result->{$_} for qw(passed failed skipped);
	return if !$result->{failed};
	push @{ $self->{failures} }, $name;
	$self->{first_details} //= $result->{details};
	return;
}

# Returns the exit status.  The failures come again, because some viewers show only the end of a log.
sub finish
{
	my ($self) = @_;
	if (my ($first, @others) = @{ $self->{failures} })
	{
		print "failed: $first\n";
		print_details(head(20, @{ $self->{first_details} }));
		print "failed: $_\n" for head(20, @others);
		printf("and %d more\n", @others - 20) if @others > 20;
		print "\"scripts/test failed\" repeats what has failed.\n";
	}
	my (undef, undef, $user, $system) = times();
	my $seconds = time() - $^T;
	printf("%d min %d s, processor %.0f s\n", $seconds / 60, $seconds % 60, $user + $system);
	print "$self->{passed} passed, $self->{failed} failed, $self->{skipped} skipped\n";
	return $self->{failed} || !$self->{passed} ? 1 : 0;
}

1;
