# The aged store of each release gets the new index while it serves, also if it crashes meanwhile.  Then its
# files shrink.
#
# Tier: all
# Needs: releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/aged_store.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use JSON::PP;
use QuorumCluster;
use Releases;
use Test::More;

my %CALLS = (
	list => q{SELECT count(*) FROM quorum.range('gone/', prefix => true)},
	count => q{SELECT quorum.count('live/', prefix => true)});

# Some values are too long for a leaf, where the first releases keep them.
my $AGE = <<'SQL';
SELECT count(quorum.txn('{}', ops)) FROM (
	SELECT array_agg(quorum.op_put(prefix || repeat(md5(n::text), 8), repeat('v', CASE WHEN n % 97 = 0 THEN 9000 ELSE 1 END))) AS ops
	FROM generate_series(1, 8000) n, unnest(ARRAY['gone/', 'live/']) prefix GROUP BY prefix, n / 100) batches;
SELECT quorum.delete('gone/', prefix => true);
SELECT quorum.put('gone/8', 'stays');
SQL

my $CONTENTS = join(";\n",
	@CALLS{qw(list count)},
	q{SELECT md5(string_agg(m::text, '')) FROM quorum.mvcc m},
	q{SELECT count(*), sum(length(value)) FROM quorum.range('gone/', prefix => true, revision => quorum.revision() - 2)},
	q{SELECT count(*) FROM quorum.history('gone/4', prefix => true, since => 2)});

# The pages that a call reads, in a session that has made it before
sub pages
{
	my ($cluster, $call) = @_;
	my $plan = decode_json(
		$cluster->sql(1, "$call; EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) $call") =~ s/\A\d+//r)
	  ->[0]{Plan};
	return $plan->{'Shared Hit Blocks'} + $plan->{'Shared Read Blocks'};
}

my $KEPT =
  "$CALLS{count}; SELECT md5(string_agg(md5(k::text), '')) FROM quorum.range('', prefix => true) k";

sub bytes
{
	my ($cluster, $file) = @_;
	return $cluster->sql(1, "SELECT pg_relation_size('quorum.$file')");
}

# The archive came with cluster version 3.
my @releases = grep { $_->{cluster_version} < 3 } releases();
plan skip_all => 'no release exists for this PostgreSQL' if !@releases;
for my $release (@releases)
{
	my $name = $release->{name};
	my $cluster = QuorumCluster->new(
		$name,
		members => 1,
		postgres => $release->{postgres},
		conf => "pg_quorum.request_timeout = '60s'");
	$cluster->make_member(1);
	$cluster->agreed or die 'no leader';
	$cluster->sql(1, $AGE);
	my $expected = $cluster->sql(1, $CONTENTS);
	like($expected, qr/\A1\n8000\n\w+\n8000\|/, "$name has the keys");
	my %before = map { ($_ => pages($cluster, $CALLS{$_})) } keys %CALLS;
	my %bytes = map { ($_ => bytes($cluster, $_)) } qw(mvcc raft_log);
	my $kept = $cluster->sql(1, $KEPT);
	$cluster->node(1)->stop;

	use_release($cluster->node(1), undef);
	$cluster->node(1)->append_conf('postgresql.conf', 'pg_quorum.catchup_entries = 10');
	$cluster->start_member(1);
	$cluster->node(1)->wait_for_log(qr/cluster version raised from \d to [3-9]/);
	$cluster->sql(1, 'ALTER EXTENSION pg_quorum UPDATE; SELECT pg_switch_wal()');
	$cluster->node(1)->stop('immediate');
	$cluster->start_member(1);
	$cluster->agreed or die 'no leader';
	is($cluster->sql(1, $CONTENTS), $expected, "$name: the same contents after a crash");

	for my $call (sort keys %CALLS)
	{
		ok( $cluster->wait_until(
				'the index', sub { pages($cluster, $CALLS{$call}) < $before{$call} / 3 }),
			"$name: a $call reads far fewer pages");
		note("$before{$call} before, now " . pages($cluster, $CALLS{$call}));
	}
	is($cluster->sql(1, $CONTENTS), $expected, "$name: the same contents in the end");
	is($cluster->findings, '', "$name: all pages are sound");

	$cluster->sql(1, 'SELECT quorum.compact(quorum.revision()); SELECT quorum.defragment()');
	$cluster->node(1)->stop('immediate');
	$cluster->start_member(1);
	$cluster->agreed or die 'no leader';
	cmp_ok(
		bytes($cluster, $_),
		'<',
		$bytes{$_} * 2 / 3,
		"$name: $_ has shrunk from $bytes{$_} bytes") for sort keys %bytes;
	is($cluster->sql(1, $KEPT), $kept, "$name: with all live keys");
	is($cluster->findings, '', "$name: and sound pages");
	$cluster->stop('immediate');
}

done_testing();
