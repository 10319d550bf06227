# Bench::Pressure::Overload - the rows that offer ten times the writes that members can take.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Pressure/Overload.pm

package Bench::Pressure::Overload;

use strict;
use warnings;
use List::Util qw(max pairvalues sum0);

use constant { MEGABITS => 10, CORES => 0.1, SECONDS => 15 };

# Both products have this counter.
use constant PUTS_STARTED => 'grpc_server_started_total\{[^}]*"Put"[^}]*\}';

sub rows
{
	my %both = (measure => \&one_after_another, fresh => 1);
	return (
		overload => { %both, prepare => \&narrow_links },
		throttled => { %both, prepare => \&throttle, group => { controller => 'cpu' } });
}

sub narrow_links
{
	my ($side) = @_;
	$_->limit_bandwidth(MEGABITS) for $side->cluster->hosts;
	return;
}

sub throttle
{
	my ($side) = @_;
	$_->group->limit_cores(CORES) for $side->cluster->hosts;
	return;
}

sub measure
{
	my ($side) = @_;
	my $cluster = $side->cluster;
	my ($term, $leader) = $cluster->settle;
	my @holders = map { $side->client($_, 'leases') } $cluster->hosts;
	$_->send_line('begin') for @holders;

	my $writer = $side->client($leader, 'overload', time => SECONDS . 's');
	my $before = $cluster->metric($leader, PUTS_STARTED);
	$writer->send_line('begin');
	$writer->hear(qr/^done$/m);
	my $arrived = $cluster->metric($leader, PUTS_STARTED) - $before;
	$_->send_line('stop') for @holders;

	my @figures = $side->figures($writer);
	my $lost = sum0(pairvalues(map { $side->figures($_) } @holders));
	my $last_term = max(map { $cluster->status($_, 60)->{raftTerm} } $cluster->hosts);

	# What the members still have to do must not disturb the other side.
	$_->power_cut for $cluster->hosts;
	return [
		@figures,
		'seen by the member, a second' => $arrived / SECONDS,
		'leases lost' => $lost,
		'elections' => $last_term - $term
	];
}

sub one_after_another
{
	my (@sides) = @_;
	return map { measure($_) } @sides;
}

1;
