# Long transactions take linear time and bounded memory.  Cursors and savepoints still see
# the values that later writes have replaced.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/long_transactions.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster =
  QuorumCluster->new('long', members => 1, conf => "jit = off\npg_quorum.request_timeout = '60s'")
  ->start;
my $member = $cluster->node(1);
my $proxy = $cluster->start_proxy;

# The most memory that the session has had to itself, in MB
my $peak =
  q{SELECT (substring(s, 'VmHWM:\s+(\d+)')::int - substring(s, 'RssShmem:\s+(\d+)')::int) / 1024
	FROM pg_read_file('/proc/self/status') s;};

# The processor time of the raft worker and of all sessions, in ms
my $used =
  "SELECT sum(split_part(pg_read_file('/proc/' || pid || '/schedstat', 0, 100, true), ' ', 1)::bigint) / 1e6
	FROM pg_stat_activity WHERE backend_type = 'pg_quorum raft' OR backend_start >= (SELECT backend_start FROM pg_stat_activity WHERE pid = pg_backend_pid());";

sub loop
{
	my ($rounds, $body) = @_;
	return "DO \$\$ BEGIN FOR i IN 1 .. $rounds LOOP $body; END LOOP; END \$\$;";
}

sub undone
{
	my ($body) = @_;
	return "BEGIN $body; RAISE 'undo'; EXCEPTION WHEN raise_exception THEN END";
}

# ---------- memory

$cluster->sql(1, "SELECT quorum.put('doc', repeat('v', 200000))");
my $append = "UPDATE quorum.keys SET value = value || 'x' WHERE key = 'doc'";
cmp_ok($member->safe_psql('postgres', 'BEGIN;' . loop(500, $append) . "COMMIT; $peak"),
	'<', 50, 'updates of a long value (MB)');
is($cluster->sql(1, "SELECT length(quorum.get('doc'))"), 200500, 'all of them count');
cmp_ok(
	$member->safe_psql(
		'postgres',
		"BEGIN; SELECT FROM generate_series(1, 400000) i WHERE quorum.put('one', 'v') = 0; COMMIT; $peak"
	),
	'<', 50,
	'puts of a short value (MB)');

# ---------- replaced values, of which there are too many for the memory

my $churn =
  loop(60, "PERFORM quorum.put('ballast', repeat('b', 200000)), quorum.put('s/b', 'churn' || i)");
my $state =
  "SELECT string_agg(key || '=' || value || '/' || version, ' ' ORDER BY key) FROM quorum.keys WHERE key ^@ 's/';";
for my $node ($member, $proxy)
{
	my $where = $node == $member ? 'member' : 'proxy';
	$cluster->sql(1,
		"SELECT quorum.delete('s/', prefix => true); SELECT quorum.put('s/a', 'stored'); SELECT quorum.put('s/d', 'stored')"
	);
	my @lines = split(
		/\n/,
		$node->safe_psql(
			'postgres', qq{BEGIN;
		INSERT INTO quorum.keys (key, value) VALUES ('s/b', 'first'), ('s/c', 'first');
		DELETE FROM quorum.keys WHERE key = 's/d';
		DECLARE early CURSOR FOR SELECT (SELECT value FROM quorum.keys WHERE key = k) FROM unnest('{s/c,s/a,s/b,s/d,s/e}'::text[]) k;
		FETCH 1 FROM early;
		SAVEPOINT one;
		INSERT INTO quorum.keys (key, value) VALUES ('s/d', 'second'), ('s/e', 'second');
		UPDATE quorum.keys SET value = 'second' WHERE key = 's/a';
		$churn
		SAVEPOINT two;
		DELETE FROM quorum.keys WHERE key ^@ 's/';
		$churn
		FETCH ALL FROM early;
		$state
		ROLLBACK TO two; $state
		$churn
		ROLLBACK TO two; $state
		ROLLBACK TO one; $state
		SAVEPOINT three; $churn ROLLBACK TO three;
		COMMIT; $state}));
	is(join(',', splice(@lines, 0, 5)),
		'first,stored,first,,', "$where: a cursor sees the state of its beginning");
	is(shift @lines, 's/b=churn60/60', "$where: a new query sees the last writes");
	is( shift @lines,
		's/a=second/2 s/b=churn60/61 s/c=first/1 s/d=second/1 s/e=second/1',
		"$where: the inner savepoint, $_") for 'once', 'twice';
	is(shift @lines, 's/a=stored/1 s/b=first/1 s/c=first/1', "$where: $_")
	  for 'the outer savepoint', 'the commit';
}
is($cluster->sql(1, 'SELECT count(*) FROM pg_ls_tmpdir()'), 0, 'no temporary file is left');
unlike(slurp_file($member->logfile), qr/temporary file leak|not closed/, 'or has leaked');

# ---------- time

sub cost
{
	my ($database, $rounds, $body, $level) = @_;
	my ($before, $after) = split(
		/\n/,
		$member->safe_psql(
			$database,
			'BEGIN ISOLATION LEVEL '
			  . ($level // 'READ COMMITTED') . ';'
			  . loop(5, $body)
			  . $used
			  . loop($rounds, $body)
			  . "$used ROLLBACK"));
	return $after - $before;
}

sub is_linear
{
	my ($what, $database, $rounds, $body, $level) = @_;
	my ($short, $long) = map { cost($database, $_, $body, $level) } $rounds / 10, $rounds;
	note(sprintf('%s: %.0f ms for %d rounds, %.0f ms for a tenth', $what, $long, $rounds, $short));
	cmp_ok($long, '<', 20 * $short + 50, "$what: linear time");
	return;
}

is_linear('increments of one key', 'postgres', 20000, "PERFORM quorum.increment('counter')");
is_linear('savepoints', 'postgres', 8000,
	"PERFORM quorum.put('k' || i, 'v');" . undone("PERFORM quorum.put('z' || i, 'v')"));
is_linear('descending puts between reads',
	'postgres', 10000,
	"PERFORM quorum.put('k' || 99999 - i, 'v'), quorum.count('k' || 99999 - i, prefix => true)");
is_linear('reads of own keys',
	'postgres', 10000, "PERFORM quorum.put('k' || i, 'v'), quorum.swap('k' || i, 'w')");

# The sessions of another database are proxies
$member->safe_psql('postgres',
	"CREATE DATABASE other; ALTER DATABASE other SET quorum.prefix = 'other/'");
$member->safe_psql('other', 'CREATE EXTENSION pg_quorum');
my $update = "UPDATE quorum.keys SET value = length(value) + i WHERE key = 'row/'";
for my $database ('postgres', $ENV{PGQ_SOAK} ? 'other' : ())
{
	$member->safe_psql($database,
		"INSERT INTO quorum.keys (key, value) SELECT 'row/' || i, '' FROM generate_series($_, $_ + 4999) i"
	) for 1, 5001;
	is_linear("$database: updates of one row", $database, 10000, "$update || 1");
	is_linear("$database: updates of many rows", $database, 10000, "$update || i");
	is_linear(
		"$database: reads between savepoints",
		$database, 10000,
		"PERFORM quorum.get('row/' || i);" . undone("$update || i"),
		'REPEATABLE READ');
}

my $last = "quorum.range('row/', prefix => true, descending => true, max_rows => 1)";
cmp_ok(
	cost('postgres', 300, "PERFORM quorum.put('elsewhere', ''), count(*) FROM $last"),
	'<',
	3 * cost('postgres', 300, "PERFORM count(*) FROM $last") + 50,
	'a pending write does not slow down the reads of other keys');

$proxy->stop;
$cluster->stop;
done_testing();
