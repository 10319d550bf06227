# quorum.keys on a member and through a proxy: one state for each query, plans,
# memory, encodings.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/keys_table.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

$ENV{PGCLIENTENCODING} = 'UTF8';

my $cluster = QuorumCluster->new('keys', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $member = $cluster->node(1);
my $proxy = $cluster->start_proxy;

# The rows on one line, or the error
sub rows
{
	my ($node, $sql, $database) = @_;
	my (undef, $out, $error) = $node->psql($database // 'postgres', $sql);
	return $error || $out =~ s/\n/ /gr;
}

# A statement that calls a function and prints nothing
sub call { return "DO \$\$ BEGIN PERFORM quorum.$_[0]; END \$\$;" }

my $on_commit = 'SET pg_quorum.commit_mode = on_commit;';
my $immediate = 'SET pg_quorum.commit_mode = immediate;';

$cluster->sql(1, $on_commit . call("put('n/' || i, '') FROM generate_series(1001, 6000) i"));

# A user imitates the statement with which a proxy reads at an earlier revision.
my $old = $cluster->sql(1, "SELECT quorum.put('acl', 'old')");
$cluster->sql(1, q{SELECT quorum.put('acl', 'new');
	CREATE ROLE reader IN ROLE quorum_reader; CREATE ROLE keys_only;
	GRANT USAGE ON SCHEMA quorum TO keys_only; GRANT SELECT ON quorum.keys TO keys_only;
	CREATE VIEW acl AS SELECT value FROM quorum.keys WHERE key = 'acl'; GRANT SELECT ON acl TO PUBLIC;
	CREATE FUNCTION read_acl() RETURNS text SECURITY DEFINER RETURN (SELECT value FROM quorum.keys WHERE key = 'acl')});
for ([ reader => "value FROM quorum.keys WHERE key = 'acl'", 'old' ], [ keys_only => "value FROM quorum.keys WHERE key = 'acl'", 'permission denied for table mvcc' ],
	[ reader => 'value FROM acl', 'new' ], [ reader => 'read_acl()', 'new' ])
{
	my ($role, $read, $expected) = @$_;
	like(rows($member, "SET ROLE $role; SET application_name = 'pg_quorum proxy'; SET pg_quorum.proxy_lock_timeout = 0; SET pg_quorum.keys_snapshot = '$old 0';\n"
			  . 'SELECT ' . 'NULL::bytea, ' x 2 . 'NULL::int8, ' x 4 . $read), qr/$expected$/, "$role reads $read: $expected");
}
$cluster->sql(1, "SELECT quorum.delete('acl')");

unlike(rows($member, "EXPLAIN SELECT FROM generate_series(1, 200) i JOIN quorum.keys ON key = 'n/' || i WHERE key LIKE 'n/%'"),
	qr/^[^)]* rows=1 /, 'a join within a prefix is not estimated at one row');

for ([ member => $member ], [ proxy => $proxy ])
{
	my ($name, $node) = @$_;
	my $reset = call("delete('k', prefix => true), quorum.put('ka', 'A'), quorum.put('kb', 'B')");
	my $values = "SELECT value FROM quorum.keys WHERE key ^@ 'k' ORDER BY key;";
	my $lookup = '(SELECT value FROM quorum.keys WHERE key = s)';
	my $swap = call("put(d, $lookup) FROM (VALUES ('ka', 'kb'), ('kb', 'ka')) v (d, s)");
	my $pending = "BEGIN; $on_commit" . call("put('ka', 'P')");
	my $cursor = "DECLARE c CURSOR FOR SELECT coalesce($lookup, '-') FROM unnest('{kc,ka,kb}'::text[]) s; FETCH c;";
	my $change = call("put('kb', 'new')");
	my $undone = "DECLARE c CURSOR FOR $values SAVEPOINT s; $change FETCH c; ROLLBACK TO s; FETCH ALL c";

	my $listed = "SELECT key FROM quorum.keys WHERE key = ANY (ARRAY(VALUES ('n/1001'), ('n/1002'), ('n/1002'), ('n/'), (''), (NULL)))";
	unlike(rows($node, "EXPLAIN $listed"), qr/Filter/, "$name: a list of keys is not searched again for each row");
	is(rows($node, "$listed; $listed AND key IN ('n/1002', 'n/1003'); $listed AND key < 'n/1002'; SELECT count(*) FROM quorum.keys WHERE key = ANY (ARRAY(SELECT '' LIMIT 0))"),
		'n/1001 n/1002 n/1002 n/1001 0', "$name: its rows");

	is(rows($node, "$reset $swap $values"), 'B A', "$name: a query does not see its own writes");
	is(rows($node, "$reset $on_commit $swap $values"), 'B A', "$name: nor with on_commit");
	is(rows($node, "$reset $pending $swap $values"), 'B P', "$name: but earlier pending ones");
	is(rows($node, "$reset BEGIN; $cursor $change FETCH ALL c"), '- A B', "$name: a scan without rows fixes the revision");
	is(rows($node, "$reset $pending $cursor $immediate $change $values FETCH ALL c"),
		'- P new P B', "$name: one revision below pending writes");
	is( rows($node, "$reset $immediate SELECT (SELECT value FROM quorum.keys WHERE key = 'ka'), quorum.put('ka', 'new') > 0,
			(SELECT value FROM quorum.keys WHERE key = 'ka')"), 'A|t|A', "$name: two references");
	is(rows($node, "$reset BEGIN; $on_commit $undone"), 'A B', "$name: a cursor and a later savepoint");
	is(rows($node, "$reset $pending $undone"), 'P B', "$name: also with earlier writes") if $node == $member;
	like(rows($node, "$reset $pending $cursor $immediate $change" . call('compact(quorum.revision())') . 'FETCH c'),
		qr/a compaction has removed/, "$name: the revision is compacted");
	is(rows($node, $pending . call("delete('n/1021'), quorum.put('n/1020x', ''), quorum.put('n/7', '')") .
			"SELECT count(*), count(DISTINCT key) FROM quorum.keys WHERE key ^@ 'n/'"),
		'5001|5001', "$name: many batches with pending writes");

	like( rows($node, "CREATE TEMP TABLE app AS SELECT 'n/' || 5900 + i AS n FROM generate_series(1, 20) i; ANALYZE app;
			EXPLAIN SELECT * FROM app JOIN quorum.keys ON key = n ORDER BY key LIMIT 5"),
		qr/Key Cond: key = app.n/, "$name: a join with a limit looks keys up");
	for (
		[ "app JOIN quorum.keys ON key = n WHERE key LIKE 'n/%'", 20 ],
		[ "app LEFT JOIN quorum.keys ON key = n AND key BETWEEN 'n/' AND 'n0'", 20 ],
		[ "app JOIN quorum.keys ON key IN (n, replace(n, '/5', '/4'))", 40 ],
		[ "quorum.keys WHERE key = 'n/1001' OR 'n/1002' = key OR key = 'n/1001'", 2 ],
		[ "generate_series(1, 9000) i JOIN quorum.keys ON key = 'n/' || i WHERE key ^@ 'n/120'", 10 ])
	{
		my ($from, $keys) = @$_;
		my $app = "CREATE TEMP TABLE app AS SELECT 'n/' || 5900 + i AS n FROM generate_series(1, 20) i; ANALYZE app;";
		like(rows($node, "$app SELECT count(value) FROM $from; EXPLAIN ANALYZE SELECT value FROM $from"),
			qr/^$keys .*Keys Read: $keys\b/, "$name: $from reads what it returns");
	}
	is(rows($node, "SELECT count(*) FROM quorum.keys WHERE key $_->[0]"), $_->[1], "$name: key $_->[0]")
	  for [ "= 'ka' OR key_bytes = 'kb'", 2 ], [ "= 'ka' OR key ^@ 'n/'", 5001 ], [ "<= repeat('l', 3000)", 2 ], [ "> repeat('l', 3000)", 5000 ], [ "LIKE repeat('l', 3000) || '%'", 0 ];
}

for ([ "BETWEEN 'n/2' AND 'n/5'", 3000 ], [ "^@ 'n/'", 5000 ], [ ">= 'n/55'", 501 ], [ "LIKE 'n/12%'", 100 ])
{
	my ($condition, $keys) = @$_;
	my ($estimate) = rows($member, "EXPLAIN SELECT FROM quorum.keys WHERE key $condition") =~ /rows=(\d+)/;
	ok($estimate > $keys / 3 && $estimate < $keys * 3, "key $condition: $keys keys are estimated at $estimate");
}

SKIP:
{
	skip 'no ICU', 2
	  if $member->psql('postgres', "CREATE COLLATION nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false)");
	unlike(rows($member, "EXPLAIN SELECT * FROM quorum.keys WHERE key $_ COLLATE nocase"),
		qr/Key Cond/, "$_ with a nondeterministic collation")
	  for "LIKE 'K%'", "^@ 'K'";
}

$cluster->sql(1, $immediate . call(q{put('\x01ff'::bytea || int4send(i), repeat('v', 200000)::bytea) FROM generate_series(1, 40) i}));
is( rows($member, "SET work_mem = '64kB'; BEGIN; DECLARE c CURSOR FOR SELECT key, value FROM quorum.keys ORDER BY key; MOVE c;
		SELECT sum(total_bytes) < 4e6 FROM pg_backend_memory_contexts WHERE name ^@ 'quorum.keys'"),
	't', 'keys that are not text do not stay in memory');
is(rows($member, 'SELECT key IS NULL FROM quorum.keys LIMIT 1'), 't', 'without an order they are not put off');

# The euro sign comes after the accented letter in UTF8, and before it in
# WIN1252.  LATIN1 does not have it.
my ($acute, $euro) = ("\xc3\xa9", "\xe2\x82\xac");
$cluster->sql(1, call(qq{put('e/a', '"\\u20ac"'), quorum.put('e/$acute', '"$acute"'), quorum.put('e/$euro', '$euro')}));
for my $encoding (qw(latin1 win1252 sql_ascii))
{
	$proxy->safe_psql('postgres', "CREATE DATABASE $encoding TEMPLATE template0 ENCODING '$encoding' LOCALE 'C'; ALTER DATABASE $encoding SET quorum.prefix = ''");
	$proxy->safe_psql($encoding, 'CREATE EXTENSION pg_quorum');
}
for (
	[ 'latin1', 'key, value, value_json, key_bytes', "key = 'e/$acute'", qq{e/$acute|"$acute"|"$acute"|\\x652fc3a9} ],
	[ 'latin1', 'key', "key IN ('e/a', 'e/$acute')", "e/a e/$acute" ],
	[ 'latin1', 'key', "key LIKE 'e/$acute%'", "e/$acute" ],
	[ 'latin1', 'key IS NULL, value IS NULL', q{key_bytes = '\x652fe282ac'}, 't|t' ],
	[ 'win1252', 'key', "key ^@ 'e/' ORDER BY key LIMIT 2", "e/a e/$euro" ],
	[ 'win1252', 'key', "key > 'e/$euro' AND key < 'f' ORDER BY key LIMIT 1", "e/$acute" ],
	[ 'win1252', 'key', "key < 'e/$acute' AND key > 'e' ORDER BY key", "e/a e/$euro" ],
	[ 'win1252', 'value_json', "key = 'e/a'", qq{"$euro"} ],
	[ 'latin1', 'value_json IS NULL', "key = 'e/a'", 't' ],
	[ 'sql_ascii', 'value_json IS NULL', "key = 'e/a'", 't' ])
{
	my ($encoding, $columns, $condition, $expected) = @$_;
	is(rows($proxy, "SELECT $columns FROM quorum.keys WHERE $condition", $encoding), $expected, "$encoding: $columns, $condition");
}
like(($proxy->psql('latin1', "SELECT quorum.txn($_)"))[2], qr/would be converted as text/, "bytes are not converted: $_")
  for q{NULL, ARRAY[quorum.op_put('b'::bytea, '\xe9'::bytea)]}, q{ARRAY[quorum.if_exists('\xe9'::bytea)], NULL};
is( rows($proxy, <<'SQL', 'latin1'), 't t f f f', 'escapes in JSON');
SELECT quorum.as_jsonb(convert_to(j, 'UTF8')) IS NOT NULL
FROM unnest(ARRAY['"\u00e9"', '"\\u20ac"', '"\ud83d\ude00"', '"\ud83d"', '"\u20']) j
SQL

$cluster->sql(1, q{SELECT quorum.user_add('root', 'pw'), quorum.user_grant_role('root', 'root'), quorum.user_add('reader'), quorum.auth_enable()});
my @plans = map { rows($member, "SET ROLE reader; EXPLAIN SELECT FROM quorum.keys WHERE key ^@ '$_'") =~ /(rows=\d+)/ } 'n/', 'none/';
ok(@plans == 2 && $plans[0] eq $plans[1], 'an estimate does not tell which keys exist to a user who may not read them');

$proxy->stop;
$cluster->stop;
done_testing();
