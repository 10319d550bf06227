# kill -9 and immediate stops under load: nothing acknowledged is lost.
#
# Tier: default
# Needs: nothing
# Also in: quick, main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/crash.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Waits 'await_writes';

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('crash')->start;

$cluster->under_load('nothing happens', sub { await_writes($cluster, 1, 100) }) if $ENV{PGQ_SOAK};

$cluster->under_load(
	'kill -9 of the leader\'s postmaster',
	sub {
		my $victim = $cluster->leader;
		$cluster->kill_postmaster($victim);
		await_writes($cluster, $cluster->leader, 30);
		$cluster->start_member($victim);
	});

$cluster->under_load(
	'kill -9 of a follower\'s postmaster',
	sub {
		my ($victim) = $cluster->followers;
		$cluster->kill_postmaster($victim);
		await_writes($cluster, $cluster->leader, 30);
		$cluster->start_member($victim);
	});

$cluster->under_load(
	'immediate stop of the leader',
	sub {
		my $victim = $cluster->leader;
		$cluster->stop_immediately($victim);
		$cluster->leader;
		$cluster->start_member($victim);
	});

$cluster->under_load(
	'immediate stop of a follower',
	sub {
		my ($victim) = $cluster->followers;
		$cluster->stop_immediately($victim);
		await_writes($cluster, $cluster->leader, 30);
		$cluster->start_member($victim);
	}) if $ENV{PGQ_SOAK};

$cluster->under_load(
	'kill -9 of all postmasters at once',
	sub {
		$cluster->kill_postmaster($_) for $cluster->members;
		$cluster->start_member($_) for $cluster->members;
	});

$cluster->stop;
done_testing();
