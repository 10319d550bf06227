# What can happen while the first members of a cluster wait for each other.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/founding.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Damage;
use Findings 'causes';
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('founding', proxies => 1);
my $damage = Damage->new($cluster);

sub waits
{
	my ($of, $i, $why, $what) = @_;
	ok($of->wait_until("n$i waits", sub { ($of->try_sql($i, 'SELECT reason FROM quorum.status') // '') =~ $why }), $what);
	return;
}

# Member 2 cannot connect to member 3, but all other connections work.
$cluster->start_proxies;
$cluster->set_links('cut', '2>3');
$cluster->make_member($_) for 1 .. 3;
waits($cluster, 1, qr/no contact with all others: n2, n3\./, 'n1 has contact with both');
causes('founding', sub { $cluster->try_sql(1, 'SELECT quorum.diagnose()') });
waits($cluster, 2, qr/has no contact with: n3\./, 'n2 cannot reach n3');
waits($cluster, 3, qr/has no contact with: n2\./, 'n3 does not get an answer of n2');

# A member is created anew, and another one is restarted.  Nothing is lost yet.
$cluster->stop_immediately(3);
$damage->lose(3, 'replace');
$cluster->start_member(3);
$cluster->sql(3, $cluster->extension);
$cluster->node(1)->restart;
waits($cluster, 1, qr/no contact with all others: n2, n3\./, 'n1 accepts the new instance');
$cluster->heal;
ok($cluster->agreed, 'the cluster is founded when the last connection works');
$cluster->sql(3, "SELECT quorum.put('key', 'value')");
is($cluster->differences, '', 'its members are equal');

# After that any majority can work, also if all members have been restarted.
$cluster->node($_)->stop('fast') for 1 .. 3;
$cluster->start_member($_) for 2, 3;
ok($cluster->leader(among => [ 2, 3 ]), 'a majority is enough from now on');
$cluster->stop;

# A member that does not come is left out, and added later.
my $smaller = QuorumCluster->new('smaller', plain => [ 1 .. 3 ]);
$smaller->make_member($_) for 1, 2;
waits($smaller, 1, qr/has no contact with: n3\./, 'n1 waits for n3');
$smaller->{founders} = [ 1, 2 ];
$smaller->{size} = 2;
for my $i (1, 2)
{
	$smaller->node($i)->append_conf('postgresql.conf', "pg_quorum.initial_cluster = '" . $smaller->initial_cluster($i) . "'");
	$smaller->node($i)->restart;
}
ok($smaller->agreed, 'two members found the cluster');
is($smaller->sql(1, "SELECT string_agg(name, ' ' ORDER BY name) FROM quorum.members"), 'n1 n2', 'it has no other members');
$smaller->add_members(1, 3);
is($smaller->differences, '', 'the third one joins later');
is($smaller->findings, '', 'all pages are sound');
$smaller->stop;

done_testing();
