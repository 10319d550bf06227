# A file is cut only under AccessExclusiveLock, on which pg_prewarm and other code of PostgreSQL rely, also on a
# standby.  The member serves while it lacks that lock, and gets it among readers that never pause.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/shrink_locks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use QuorumNode;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new(
	'cuts',
	plain => [1],
	members => 1,
	conf =>
	  "wal_level = replica\nmax_wal_senders = 4\nwal_keep_size = 512MB\npg_quorum.request_timeout = '2min'\n"
)->start;
my $node = $cluster->node(1);

sub sql { my ($query) = @_; return $cluster->sql(1, $query) }

sql('CREATE EXTENSION pg_prewarm; CREATE EXTENSION pg_buffercache; CREATE SEQUENCE stop');
sql("INSERT INTO quorum.keys (key, value) SELECT 'kept/' || i, i FROM generate_series(1, 2000) i");
$node->backup('base');
my $standby = QuorumNode->new('standby');
$standby->init_from_backup($node, 'base', has_streaming => 1);
$standby->append_conf('postgresql.conf',
	"listen_addresses = ''\nhot_standby = on\nmax_standby_streaming_delay = -1");
$standby->start;

my $file = sql("SELECT pg_relation_filepath('quorum.mvcc')");

sub is_small { my ($server) = @_; return (-s $server->data_dir . "/$file") < 2e6 }

sub replay
{
	sql("SELECT pg_logical_emit_message(true, 'flush', '')");
	$node->wait_for_catchup($standby, 'replay', $node->lsn('flush'));
	return;
}

sub bloat
{
	sql("SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('gone/' || i, repeat('x', 100000))) FROM generate_series(1, 60) i"
	);
	sql("SELECT quorum.delete('gone/', prefix => true); SELECT quorum.put('k', '');
		SELECT quorum.compact(quorum.revision(), physical => true)"
	);
	replay();
	return;
}

# A session that repeats a statement of PL/pgSQL until the sequence is called
sub repeat
{
	my ($statement) = @_;
	my $session = $node->background_psql('postgres');
	$session->query_until(
		qr/begun/, "\\echo begun
		DO \$\$ BEGIN WHILE NOT is_called FROM stop LOOP $statement; END LOOP; END \$\$;\n");
	return $session;
}

# Cursors that stay open
bloat();
my $kept = q{SELECT md5(value) FROM quorum.mvcc WHERE key BETWEEN 'kept/' AND 'kept0'};
my $rows = sql($kept);
my @cursors = map { $_->background_psql('postgres') } $node, $standby;
my @first = map { $_->query_safe("BEGIN; DECLARE c CURSOR FOR $kept; FETCH 5 FROM c") } @cursors;
my (undef, $done, $warning) = $node->psql('postgres', 'SELECT quorum.defragment()');
ok(!is_small($node), 'the file is not cut under the lock of a reader')
  or BAIL_OUT('nothing will wait for a lock');
is($done, 'f', 'defragment() does not wait for ever');
like($warning, qr/WARNING:  could not give all space back yet/, 'and says why');
is(sql("SELECT quorum.put('k', 'v') > 0; SELECT quorum.get('k')"),
	"t\nv", 'the member serves meanwhile');
is("$first[0]\n" . $cursors[0]->query_safe('FETCH ALL FROM c'), $rows, 'the cursor reads on');
$cursors[0]->quit;
ok($cluster->wait_until('the cut', sub { is_small($node) }),
	'the file is cut when the cursor is gone');

ok( $standby->poll_query_until(
		'postgres',
		"SELECT count(*) > 0 FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND NOT granted"),
	'recovery waits for the cursor on the standby');
ok(!is_small($standby), 'before it cuts');
is("$first[1]\n" . $cursors[1]->query_safe('FETCH ALL FROM c'), $rows, 'that cursor reads on too');
$cursors[1]->quit;
replay();
ok(is_small($standby), 'and then the standby follows');

# Readers that overlap, and one that does not wait for locks
bloat();
my @readers = map {
	repeat("PERFORM count(*) FROM quorum.range('kept/', prefix => true, serializable => true)")
} 1 .. 4;
push @readers, repeat('ASSERT (SELECT size > 0 FROM quorum.status)');
push @readers, repeat("PERFORM pg_prewarm('quorum.mvcc'), pg_sleep(0.01)");
$node->psql('postgres', 'SELECT quorum.defragment()', on_error_die => 1);
ok($cluster->wait_until('the cut', sub { is_small($node) }),
	'the file is cut among steady readers');
sql("SELECT nextval('stop')");

for my $reader (@readers)
{
	is($reader->query_safe('SELECT 1'), 1, 'a reader has had no error');
	$reader->quit;
}
is(sql(<<'SQL'), 0, 'no buffer lies beyond the end');
SELECT count(*) FROM pg_buffercache
WHERE relfilenode = pg_relation_filenode('quorum.mvcc') AND relblocknumber * 8192 >= pg_relation_size('quorum.mvcc')
SQL

bloat();
is($_->safe_psql('postgres', 'SELECT count(*) FROM quorum.check()'),
	0, 'the store is sound when it has grown again')
  for $node, $standby;
$standby->stop;

# The lock gives the raft worker's transaction a commit record
$node->append_conf('postgresql.conf', "synchronous_standby_names = 'absent'");
$node->restart;
$cluster->leader;
is(sql("SELECT quorum.defragment(); SELECT quorum.put('k', '') > 0"),
	"t\nt", 'a cut waits for no synchronous standby');

$cluster->stop;
done_testing();
