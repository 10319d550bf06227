# Bench::Pressure::Overload - the rows that offer ten times the calls that members can take.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Pressure/Overload.pm

package Bench::Pressure::Overload;

use strict;
use warnings;
use List::Util qw(min pairvalues sum0);

use constant MEGABITS => 10;

# The most sessions of an overload in SQL, and the connections that it leaves to others
use constant { SESSIONS => 400, SPARE_CONNECTIONS => 40 };

# Both products have this counter.
use constant PUTS_STARTED => 'grpc_server_started_total\{[^}]*"Put"[^}]*\}';

sub rows
{
	my $narrow = sub { my (undef, $host, $is_on) = @_; $host->limit_bandwidth($is_on * MEGABITS) };
	my $throttle = sub {
		my ($side, $host, $is_on) = @_;
		$host->group->limit_cores($is_on * $side->option('cores'));
	};
	my %throttled = (group => { controller => 'cpu' }, cluster => 'shared');
	my %load = (limit => $throttle, seconds => 9);
	my %batches = (%load, work => 'batches', callers => 16);
	return (
		overload =>
		  { measure => in_turn(limit => $narrow, seconds => 15, work => 'puts'), fresh => 1 },
		throttled => { %throttled, measure => in_turn(%load, work => 'puts') },
		throttled_batches => { %throttled, measure => in_turn(%batches) },
		throttled_scans => { %throttled, measure => in_turn(%load, work => 'scans', callers => 8) },
		throttled_sql => { %throttled, measure => in_turn(%batches, uses_sql => 1) });
}

sub in_turn
{
	my (%load) = @_;
	return sub {
		my (undef, @sides) = @_;
		return map { $load{uses_sql} && !$_->has_sql ? [] : measure($_, %load) } @sides;
	};
}

sub start_callers
{
	my ($side, $leader, %load) = @_;
	my %flag = (work => $load{work}, time => "$load{seconds}s", callers => $load{callers} // 200);
	if ($load{uses_sql})
	{
		my $sessions = min(SESSIONS, $leader->sql('SHOW max_connections') - SPARE_CONNECTIONS);
		%flag = (%flag, $side->access($leader), sessions => $sessions);
		$flag{sql} .= ' statement_timeout=5s';
	}
	return $side->client($leader, 'overload', %flag, limit => '15s');
}

sub measure
{
	my ($side, %load) = @_;
	my $cluster = $side->cluster;
	$side->require_names(1);
	my ($term, $leader) = $cluster->settle;
	my @holders = map { $side->client($_, 'leases', ttl => '5s') } $cluster->hosts;
	my $callers = start_callers($side, $leader, %load);
	$side->await_rest;
	$_->send_line('begin') for @holders;
	$load{limit}->($side, $_, 1) for $cluster->hosts;

	$side->advance($callers, 'measured');
	my $before = $cluster->metric($leader, PUTS_STARTED);
	$side->advance($callers, 'done');
	$load{limit}->($side, $_, 0) for $cluster->hosts;
	my $arrived = $cluster->metric($leader, PUTS_STARTED) - $before;
	$_->send_line('stop') for @holders;

	my @figures = $side->figures($callers);
	push @figures, 'seen by the member, a second' => $arrived / $load{seconds}
	  if $load{work} eq 'puts';
	my $lost = sum0(pairvalues(map { $side->figures($_) } @holders));
	my ($last_term) = $cluster->settle;

	# What the members still have to do must not disturb the other side.
	$side->await_rest;
	return [ @figures, 'leases lost' => $lost, 'elections' => $last_term - $term ];
}

1;
