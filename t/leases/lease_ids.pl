# JSON has lease ids in a form that every parser keeps, and cas keeps the lease of its key.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/lease_ids.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use QuorumCluster;
use Test::More;
use Watchers;

my $cluster = QuorumCluster->new('lease_ids', members => 1)->start;
my %servers = (member => $cluster->node(1), proxy => $cluster->start_proxy);

is( $cluster->sql(
		1,
		"SELECT max(quorum.lease_grant('1h')) < 2^53 AND quorum.session_lease() < 2^53
		 FROM generate_series(1, 20)"),
	't',
	'a double holds the ids that a member chooses');

for my $case ([ 9007199254740991, 'number' ], [ 9007199254740993, 'string' ])
{
	my ($id, $type) = @$case;
	my $json = $type eq 'string' ? qq{"$id"} : $id;
	$cluster->sql(1, "SELECT quorum.lease_grant('1h', id => $id)");
	for my $name (sort keys %servers)
	{
		my $node = $servers{$name};
		my $watcher = Watchers->new($node->connstr('postgres'), 1, "SELECT quorum.watch('leased')");
		$node->safe_psql('postgres', "SELECT quorum.put('leased', '', lease => $id)");
		$watcher->heard_until(sub { $watcher->payloads == 1 });
		like(($watcher->payloads)[0], qr/"lease": $json}/, "$name: an event has $id as a $type");
		$watcher->finish;
		is( $node->safe_psql(
				'postgres',
				"SELECT responses #> '{0,range,kvs,0,lease}'
				 FROM quorum.txn('{}', ARRAY[quorum.op_range('leased')])"),
			$json,
			"$name: and so has txn");
	}
}

for my $name (sort keys %servers)
{
	my $lease = $cluster->sql(1, "SELECT quorum.lease_grant('1h')");
	my $cas = "SELECT FROM quorum.get_kv('swapped'), quorum.cas('swapped', mod_revision, 'new'%s);
		SELECT value, lease FROM quorum.get_kv('swapped')";
	$cluster->sql(1, "SELECT quorum.put('swapped', 'old', lease => $lease)");
	is($servers{$name}->safe_psql('postgres', sprintf($cas, '')),
		"new|$lease", "$name: cas keeps the lease");
	is($servers{$name}->safe_psql('postgres', sprintf($cas, ', lease => 0')),
		'new|0', "$name: unless it is given another");
}

$servers{proxy}->stop;
$cluster->stop;
done_testing();
