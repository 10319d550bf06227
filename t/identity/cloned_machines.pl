# Clones of the members' machines, as for a staging system, are started where they
# can reach the original members.  The clones are refused, and the originals work on.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/cloned_machines.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Damage;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep);
use Waits 'make_leader';

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('cloned', proxies => 1)->start;
my $damage = Damage->new($cluster);

sub healthy
{
	my ($what) = @_;
	for my $i ($cluster->running)
	{
		is($cluster->sql($i, 'SELECT quarantined IS NULL FROM quorum.status'), 't', "$what: n$i is not quarantined");
		is($cluster->sql($i, "SELECT quorum.put('works', '$i') > 0"), 't', "$what: n$i works");
	}
	return;
}

# A staging copy of the whole cluster.  Its members have missed a write.
my @clones = map { $damage->make_clone($_, 'volume') } 1 .. 3;
$cluster->agreed;
$cluster->sql(1, "SELECT quorum.put('later', 'acknowledged')");
$_->start for @clones;
is($damage->end_clones, '', 'all clones are quarantined');
healthy('clones of all members');
is($cluster->sql(1, "SELECT quorum.get('later')"), 'acknowledged', 'the write is there');

# Only member 3 has a write that was acknowledged.  Member 2 is started, knows
# nobody yet, and hears first from a clone of member 3 that lacks the write.
make_leader($cluster, 1);
my $clone = $damage->make_clone(3, 'volume');
$cluster->node(2)->stop('fast');
$cluster->sql(1, "SELECT quorum.put('only', 'n3')");
$cluster->node(1)->stop('immediate');
$cluster->set_links('cut', '3>2', '2>3');
$clone->start;
$cluster->start_member(2);
sleep(4);
is($cluster->sql(2, 'SELECT leader IS NULL FROM quorum.status'), 't', 'a member that is cut off from the original elects no leader with the clone');
$cluster->heal;
ok($cluster->leader(among => [ 2, 3 ]), 'it has a leader with the original');
is($cluster->sql(2, "SELECT quorum.get('only')"), 'n3', 'the acknowledged write is there');
is($damage->end_clones, '', 'the clone is quarantined');
$cluster->start_member(1);
$cluster->agreed;
healthy('clone of one member');

# A clone is started while the original is down.  The original comes back.
$clone = $damage->make_clone(3, 'volume');
$cluster->node(3)->stop('fast');
$clone->start;
sleep(3);
$cluster->start_member(3);
$cluster->agreed;
is($damage->end_clones, '', 'a clone that was there first is quarantined');
healthy('clone that was there first');

is($cluster->differences, '', 'all members are equal');
$cluster->stop;
done_testing();
