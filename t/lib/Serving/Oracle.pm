# Serving::Oracle - judges a member by what its client has got.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Serving/Oracle.pm

package Serving::Oracle;

use strict;
use warnings;
use List::Util qw(all any first min);
use Serving::Record qw(CALLS CLAIMS);

# The highest status of "doctor" which says that the cluster works
use constant WORKS => 1;

# How the calls or claims of these kinds have ended since a time, as a list of 1 and 0
sub outcomes
{
	my ($seen, $since, @kinds) = @_;
	return map { $_->{ok} ? 1 : 0 } map { $seen->calls($_, $since) } @kinds;
}

sub serves
{
	my ($seen, $since) = @_;
	return all { $_ } outcomes($seen, $since, CALLS);
}

# Such as "write 3/12 (etcdserver: no leader)"
sub describe
{
	my ($seen, $since, @kinds) = @_;
	my @words;
	for my $kind (@kinds)
	{
		my @calls = $seen->calls($kind, $since);
		my @failed = grep { !$_->{ok} } @calls;
		my $why = @failed ? substr($failed[-1]{detail}, 0, 100) : '';
		push @words, "$kind " . (@calls - @failed) . '/' . @calls . ($why ? " ($why)" : '');
	}
	return join(', ', @words);
}

# ---------------------------------------------------------------------------
# What a member says agrees with what its client gets
# ---------------------------------------------------------------------------

# A member that has served each call must never deny it, and one that has served none must never
# claim it.  One that has served no call of some kind must have said so at least once.
sub disagreements
{
	my ($seen, $since, $doctor) = @_;
	my $has = sub {
		my ($outcome, @kinds) = @_;
		return any { $_ == $outcome } outcomes($seen, $since, @kinds);
	};
	my $serves_all = !$has->(0, CALLS);
	my $lacks_a_kind = any { !$has->(1, $_) } CALLS;
	my @false;
	if ($serves_all)
	{
		@false = grep { $has->(0, $_) } CLAIMS;
	}
	elsif (!$has->(1, CALLS))
	{
		@false = grep { $has->(1, $_) } CLAIMS;
	}
	elsif ($lacks_a_kind)
	{
		@false = grep { !$has->(0, $_) } CLAIMS;
	}

	my @said = map { describe($seen, $since, $_) } @false;
	push @said, "status $doctor of doctor"
	  if $serves_all ? $doctor > WORKS : $lacks_a_kind && $doctor == 0;
	my ($error) = $seen->errors($since);
	push @said, "\"$error->{why}\" to its watcher" if $error && $serves_all;
	return if !@said;
	return 'gives ' . describe($seen, $since, CALLS) . ', and says ' . join(', ', @said);
}

# ---------------------------------------------------------------------------
# Progress
# ---------------------------------------------------------------------------

# Can these hosts, with some of the others, be a group of this size in which all pairs are linked?
sub can_group
{
	my ($faults, $size, $group, @others) = @_;
	return 1 if @$group >= $size;
	while (my $next = shift @others)
	{
		next if any { !$faults->are_linked($_, $next) } @$group;
		return 1 if can_group($faults, $size, [ @$group, $next ], @others);
	}
	return 0;
}

# A member must serve if it is part of a majority whose pairs are all linked.  Members relay nothing,
# so it is excused while another one to which it has no link leads and serves.
sub must_serve
{
	my ($faults, $host, $hosts, @serving_leaders) = @_;
	return 0 if any { $_ != $host && !$faults->are_linked($_, $host) } @serving_leaders;
	return can_group($faults, int(@$hosts / 2) + 1, [$host], grep { $_ != $host } @$hosts);
}

# ---------------------------------------------------------------------------
# Watchers
# ---------------------------------------------------------------------------

# The seconds from the acknowledgement of a write until the watcher had its change or an error.
# If it has got neither, they count until $now.
sub wait_for
{
	my ($seen, $write, $now) = @_;
	my $change = first { $_->{revision} >= $write->{detail} } $seen->changes;
	my ($error) = $seen->errors($write->{began});
	return min($now, map { $_->{time} } grep { defined } $change, $error) - $write->{ended};
}

# The first revision that the watcher has missed or got twice.  All writes are to its key.
sub first_gap
{
	my ($seen) = @_;
	my @revisions = map { $_->{revision} } $seen->changes;
	my $gap = first { $revisions[$_] != $revisions[ $_ - 1 ] + 1 } 1 .. $#revisions;
	return $gap && $revisions[ $gap - 1 ] + 1;
}

1;
