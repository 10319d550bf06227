# The store gives space back: on request, and by itself unless it soon needs the space again.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/shrink.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HTTP::Tiny;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use QuorumNode;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new(
	'shrink',
	gateway => 1,
	plain => [1],
	members => 1,
	conf => "wal_level = replica\nmax_wal_senders = 4\nwal_keep_size = 256MB\n")->start;
my $node = $cluster->node(1);
my $hash = 'SELECT hash FROM quorum.hash_kv()';

sub sql { my ($query) = @_; return $cluster->sql(1, $query) }
sub megabytes { return sql("SELECT pg_relation_size('quorum.mvcc')") / 1024**2 }

# One in so many of the values is under kept/
sub fill
{
	my ($count, $bytes, $one_in) = @_;
	sql(qq{
		SET pg_quorum.commit_mode = immediate;
		SELECT count(t.revision) FROM generate_series(1, $count, 10) AS first, LATERAL quorum.txn(NULL,
			(SELECT array_agg(quorum.op_put(CASE i % $one_in WHEN 0 THEN 'kept/' ELSE 'gone/' END || '$bytes/' || i,
				repeat(md5(i::text), $bytes / 32))) FROM generate_series(first, first + 9) AS i), NULL) AS t});
	return;
}

sub thin_out
{
	sql("SELECT quorum.delete('gone/', prefix => true); SELECT quorum.put('k', ''); SELECT quorum.compact(quorum.revision())"
	);
	return;
}

# The member looks at its store in the turns of these writes
sub pass_minutes
{
	my ($minutes) = @_;
	for (1 .. $minutes)
	{
		$cluster->advance_clock(60);
		sql("SELECT quorum.put('k', '')") for 1 .. 3;
	}
	return;
}

# On request, with sparse leaves and long values up to the end of the file
$node->backup('base');
my $standby = QuorumNode->new('standby');
$standby->init_from_backup($node, 'base', has_streaming => 1);
$standby->append_conf('postgresql.conf',
	"listen_addresses = ''\nhot_standby = on\nmax_standby_streaming_delay = -1");
$standby->start;

sub replay
{
	sql("SELECT pg_logical_emit_message(true, 'flush', '')");
	$node->wait_for_catchup($standby, 'replay', $node->lsn('flush'));
	return;
}

fill(60, 96_000, 10);
fill(3000, 960, 3);
thin_out();
replay();
my $before = sql($hash);
cmp_ok(megabytes(), '>', 8, 'the file is large');
sql('SELECT quorum.defragment()');
cmp_ok(megabytes(), '<', 2.5, 'defragment() returns when it fits the 1.5 MB that are kept');
replay();
is($standby->safe_psql('postgres', "SELECT pg_relation_size('quorum.mvcc')") / 1024**2,
	megabytes(), 'also on the standby');
like(
	($standby->psql('postgres', 'SELECT quorum.defragment()'))[2],
	qr/cannot execute quorum.defragment/,
	'a standby refuses the call');
$standby->stop;

$cluster->stop_immediately(1);
$cluster->start_member(1);
$cluster->leader;
is(sql($hash), $before, 'the contents are the same, also after a crash');
is(sql('SELECT count(*) FROM quorum.check()'), 0, 'and sound');

# By itself
for my $cycle (1, 2)
{
	fill(360, 96_000, 120);
	pass_minutes(1);
	thin_out();
	$cluster->wait_until('the compaction',
		sub { sql('SELECT size_in_use < 4e6 FROM quorum.status') eq 't' });
	pass_minutes(3);
	cmp_ok(megabytes(), '>', 32, "the file stays in cycle $cycle of growth and compaction");
}
pass_minutes(3);
ok($cluster->wait_until('the shrink', sub { megabytes() < 6 }), 'it shrinks when the cycles end');

my $answer = HTTP::Tiny->new(timeout => 180)
  ->post('http://' . $cluster->endpoint(1) . '/v3/maintenance/defragment', { content => '{}' });
is($answer->{status}, 200, "etcd's Defragment");
cmp_ok(sql('SELECT size - size_in_use FROM quorum.status'), '<', 100_000, 'gives the rest back');
is(sql('SELECT count(*) FROM quorum.check()'), 0, 'the store is sound');

$cluster->stop;
done_testing();
