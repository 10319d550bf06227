# A leader of release 1.2.0 knows no roll call.  quorum.assess() on a newer member does not wait for one.
#
# Tier: all
# Needs: releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/assess_old_leader.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections 'prevent_elections';
use List::Util 'first';
use QuorumCluster;
use Releases;
use Test::More;

my $release = first { $_->{commit} =~ /^5af3427d/ } releases();
plan(skip_all => 'release 1.2.0 is not built') if !$release;

my $cluster = QuorumCluster->new('assess')->start;
$cluster->node(1)->stop;
use_release($cluster->node(1), $release);
$cluster->start_member(1);
prevent_elections($cluster, leader => 1);

my $query = "SET pg_quorum.request_timeout = '1h'; SELECT quorum.assess('stop')->>'reason'";
ok($cluster->wait_until('a ruling', sub { $cluster->sql(2, $query) eq 'ok' }),
	'a follower may stop');
$cluster->node(3)->stop;
ok($cluster->wait_until('a refusal', sub { $cluster->sql(2, $query) eq 'costs_majority' }),
	'but not a second one');

$cluster->stop;
done_testing();
