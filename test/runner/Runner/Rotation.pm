# Runner::Rotation - what a run adds to its tier: what covers the changes, and in CI a slice of the rest.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Rotation.pm

package Runner::Rotation;

use strict;
use warnings;
use Exporter 'import';
use List::Util qw(all min uniq);
use Runner::Catalog qw(one_form_each up_to_tier);
use Runner::Costs 'cost_of_run';
use Runner::Covering 'covering';
use Runner::History
  qw(all_commits base_commit changes has_history head_commit is_clone mainline_commit);
use Runner::Needs qw(has_hosts has_need need needs_of);

our @EXPORT_OK = qw(choose_for_ci choose_for_default slices CI_BUDGET);

# Processor seconds.  Two cores have 5400 in CI's 45 minutes, and are not busy all the time.
use constant CI_BUDGET => 5000;

# A test that costs more has a slice of its own.
use constant SLICE_BUDGET => 330;

# For what covers the changes.  A repeated default run saves more than that on its build.
use constant { DEFAULT_COVER_BUDGET => 120, CI_COVER_BUDGET => 330 };

sub cost { my (@tests) = @_; return cost_of_run(one_form_each(@tests)) }

sub preparations_of
{
	my ($test) = @_;
	return join(' ', sort(grep { need($_)->{command} } needs_of($test)));
}

# Divide the tier "all" into lists.  Tests that need the same programs stay together.
# CI builds only the last release, so no slice has a test that needs the others.
sub slices
{
	my (@catalog) = @_;
	my @fixed = up_to_tier('ci', @catalog);
	my @rest = sort { preparations_of($a) cmp preparations_of($b) || $a->{name} cmp $b->{name} }
	  grep { $_->{tier} eq 'all' && !has_need('releases', $_) } @catalog;
	my $limit = cost(@fixed) + SLICE_BUDGET;
	my @slices;
	for my $test (@rest)
	{
		push @slices, [] if !@slices || cost(@fixed, @{ $slices[-1] }, $test) > $limit;
		push @{ $slices[-1] }, $test;
	}
	return @slices;
}

sub slice_number
{
	my ($count) = @_;
	my $number = $ENV{PGQ_SLICE} // '';
	return has_history() ? 1 + hex(substr(head_commit(), 0, 7)) % $count : 1 if $number eq '';
	die "PGQ_SLICE must be a number from 1 to $count, or 0 for no slice\n"
	  if $number !~ /^\d+$/ || $number > $count;
	return $number;
}

# Those of the candidates that cover the changes after a commit, and fit beside the chosen tests
sub covering_within
{
	my ($budget, $base, $chosen, @candidates) = @_;
	my @changes = changes($base) or return;
	my @commits = all_commits();
	my %is_chosen = map { ($_->{name} => 1) } @$chosen;
	my @rest = grep { !$is_chosen{ $_->{name} } } @candidates;
	my @wanted = uniq(map { covering($_, \@commits, @rest) } @changes);
	my @added;
	for my $test (@wanted)
	{
		push @added, $test if cost(@$chosen, @added, $test) <= $budget;
	}
	printf(
		"# %d further tests cover the changes since %s; there is time for %d of them\n",
		scalar @wanted,
		$base, scalar @added);
	return @added;
}

# The tests of the default run.  What it adds must not bring sudo, or another download.
sub choose_for_default
{
	my (@catalog) = @_;
	my @chosen = up_to_tier('default', @catalog);
	if (!is_clone())
	{
		print "# \"git log\" fails here, so no tests are added for your changes\n" if -e '.git';
		return @chosen;
	}
	my @at_hand = ('real-initdb', has_hosts() ? qw(root hosts) : ());
	my %is_provided = map { ($_ => 1) } @at_hand, needs_of(@chosen);
	my @candidates = grep {
		all { $is_provided{$_} }
		  needs_of($_)
	} up_to_tier('all', @catalog);
	my $budget = cost(@chosen) + DEFAULT_COVER_BUDGET;
	return (@chosen, covering_within($budget, mainline_commit(), \@chosen, @candidates));
}

# The tests of CI for this commit.  Says what it has chosen.
sub choose_for_ci
{
	my (@catalog) = @_;
	my @chosen = up_to_tier('ci', @catalog);
	my @slices = slices(@catalog) or return @chosen;
	my $number = slice_number(scalar @slices);
	push @chosen, @{ $slices[ $number - 1 ] } if $number > 0;
	printf("# slice %d of %d\n", $number, scalar @slices);
	if (!has_history())
	{
		print "# without git's history, no file counts as changed\n";
		return @chosen;
	}

	my @candidates = map { @$_ } @slices;
	my $budget = min(CI_BUDGET, cost(@chosen) + CI_COVER_BUDGET);
	return (@chosen, covering_within($budget, base_commit(), \@chosen, @candidates));
}

1;
