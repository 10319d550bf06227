# The SQL interface among the rest of a database: names, expanded calls, settings and maintenance.
# No result depends on the search path, the collation or the encoding.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/sql_surroundings.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use QuorumNode;
use Test::More;

local $ENV{PGCLIENTENCODING} = 'UTF8';

my $cluster = QuorumCluster->new(
	'around',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\nautovacuum = off")->start;
my $member = $cluster->node(1);

# The output of statements, then the SQLSTATE of each error and warning.  Another database than
# postgres is a proxy.
sub run
{
	my ($sql, $database, $node) = @_;
	my (undef, $out, $err) = Psql->of(($node // $member)->connstr($database // 'postgres'), 'psql')
	  ->run($sql, VERBOSITY => 'verbose', ON_ERROR_STOP => 0);
	note($err) if $err ne '';
	return join(' ', split(/\n/, $out), $err =~ /(?:ERROR|WARNING):\s+(\w{5}):/g);
}

my $icu = run("SELECT count(*) > 0 FROM pg_collation WHERE collprovider = 'i'") eq 't';
run("CREATE DATABASE other TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'"
	  . ($icu ? " LOCALE_PROVIDER icu ICU_LOCALE 'en'" : ''));
run("CREATE EXTENSION pg_quorum; ALTER DATABASE other SET quorum.prefix = 'other/'", 'other');

# ---------------------------------------------------------------------------
# Names
# ---------------------------------------------------------------------------

# A function is harmless if PostgreSQL has none of its name for that many arguments, or one that hides it.
is(run(<<'SQL'), '', 'no name in the schema quorum captures one of PostgreSQL');
WITH calls AS (
	SELECT oid, proname, pronamespace, n, array_to_string((proargtypes::oid[])[:n - 1], ' ') AS types
	FROM pg_proc, generate_series(pronargs - pronargdefaults, CASE provariadic WHEN 0 THEN pronargs ELSE 20 END) AS n)
SELECT ours.oid::regprocedure::text FROM calls ours JOIN calls theirs USING (proname, n)
WHERE ours.pronamespace = 'quorum'::regnamespace AND theirs.pronamespace = 'pg_catalog'::regnamespace
GROUP BY ours.oid, n HAVING bool_and(ours.types <> theirs.types)
UNION ALL
SELECT name FROM (SELECT typname, typnamespace FROM pg_type UNION SELECT relname, relnamespace FROM pg_class) AS t (name, schema)
WHERE schema IN ('quorum'::regnamespace, 'pg_catalog'::regnamespace) GROUP BY name HAVING count(*) > 1
UNION ALL
SELECT proname FROM pg_proc JOIN pg_type ON typname = proname
WHERE pronamespace = 'quorum'::regnamespace AND typnamespace = 'pg_catalog'::regnamespace AND 1 BETWEEN pronargs - pronargdefaults AND pronargs;
SQL
is( run(
		<<'SQL'), 'access method foreign-data wrapper schema server', 'outside of it, and of what pg_dump needs, the extension has no function, operator, cast or type');
SELECT DISTINCT o.type COLLATE "C" FROM pg_depend, pg_identify_object(classid, objid, 0) AS o
WHERE deptype = 'e' AND refobjid = (SELECT oid FROM pg_extension WHERE extname = 'pg_quorum')
	AND (o.schema IS DISTINCT FROM 'quorum' OR o.type LIKE 'operator%')
	AND o.identity NOT IN ('information_schema.pg_quorum_store', 'pg_catalog.quorum_dump_rows()') ORDER BY 1;
SQL

for my $database (qw(postgres other))
{
	is(run(<<'SQL', $database), '3|2|3|3|3|3 3', "$database: count(column) is the aggregate");
SET search_path = public, quorum;
SELECT count(name), count(DISTINCT name), count(name::varchar), count(name::bytea), count('x'), count(*)
FROM (VALUES ('ann'::text), ('bob'), ('bob')) t (name);
SELECT count(name) OVER () FROM unnest('{a,b,c}'::text[]) AS name LIMIT 1;
SQL

	run("SELECT quorum.put('c/1', 'v'), quorum.put('c/2', 'v')", $database);
	my $hidden = 'SET search_path = quorum, pg_catalog;';
	my $names = "FROM (VALUES ('c/1'::text), ('c/2')) t (name)";
	is(run("$hidden $_", $database), '42725', "$database: the aggregate is hidden in $_")
	  for "SELECT count(name) $names", "SELECT (SELECT COUNT (name) $names WHERE false)",
	  qq{CREATE TEMP VIEW v AS SELECT "count"(name) $names},
	  "CREATE TEMP TABLE t AS SELECT count(name) $names",
	  "DO \$\$ BEGIN PERFORM count(name) $names; END \$\$";
	is( run("$hidden SELECT quorum.count('c/1'), count(key => 'c/1'), count('c/', 'd'), count(*), pg_catalog.count(name) $names",
			$database),
		'1|1|2|2|2',
		"$database: calls that can mean only one of the two");

	my %calls = (
		"'c/1'" => 1,
		"key => 'c/1'" => 1,
		"'c/1'::varchar" => 1,
		"'c/1'::name" => 1,
		"'c/1'::bytea" => 1,
		"'c/'" => 0,
		"'c/', 'd'" => 2,
		"'c/'::bytea, 'd'" => 2,
		"'c/', 'd'::bytea" => 2,
		"'c/', NULL, true" => 2,
		"'c/'::bytea, NULL, 't'" => 2,
		"'c/', prefix => true" => 2,
		"'c/'::bytea, prefix => true" => 2,
		"'c/'::varchar, serializable => true, prefix => true" => 2,
		"'c/', range_end => 'd', revision => 1" => 0,
		"'c/1', revision => 1" => 0,
		"'c/1'::bytea, revision => 1" => 0,
		"'c/1', serializable => true" => 1,
		"'c/1', max_staleness => NULL" => 1,
		"'c/', 'true'" => 22023,
		"'c/'::bytea, 'true'" => 2,
		'NULL' => 22023,
		'5' => 42883,
		"'c/1', serializable => true, max_staleness => '1h'" => 22023,
		"'c/1', max_staleness => '-1s'" => 22023);
	Psql::keep_sessions(
		sub {
			is(run("SELECT quorum.count($_)", $database), $calls{$_}, "$database: quorum.count($_)")
			  for sort keys %calls;
		});
	is( run(join(
				'',
				map {
					"PREPARE p AS SELECT (SELECT quorum.count($_)); EXECUTE p('c/1'); DEALLOCATE p;"
				} '$1',
				'key => $1',
				'$1, prefix => true',
				'$1, revision => 0',
				'$1, serializable => true',
				'$1, max_staleness => NULL',
				q{$1, 'c/2'}),
			$database),
		'1 1 1 1 1 1 1',
		"$database: with a parameter that has no type");
	is(run("SELECT quorum.$_; SELECT quorum.count('c/', prefix => true)", $database),
		'2 22023', "$database: $_ takes no boolean for the end of a range")
	  for "delete('c/', 'true')", "delete_returning('c/1', false::text)", "op_delete('c/', 'true')";
}

# ---------------------------------------------------------------------------
# (call).*
# ---------------------------------------------------------------------------

my $swap = "(quorum.swap('k', 'new')).*";
for my $case (
	[ "SELECT $swap", qr/^k\|old\|\d+\|\d+\|1\|0 2$/ ],
	[
		"SELECT s.value, s.n FROM (SELECT 7 AS n, $swap FROM generate_series(1, 5) i WHERE i > 1 ORDER BY i LIMIT 2) s",
		qr/^old\|7 new\|7 3$/
	],
	[
		"SELECT (SELECT value FROM (SELECT (quorum.swap('k', v)).*, (quorum.get_kv('none')).*) s (key, value, a, b, c, d, e, f)) FROM unnest('{x,y}'::text[]) v",
		qr/^old x 3$/
	],
	[
		"WITH w AS (SELECT 'x' AS v) SELECT (quorum.swap('k', max(v))).* FROM w",
		qr/^k\|old\|.* 2$/
	],
	[ "CREATE TEMP VIEW v AS SELECT $swap; SELECT value FROM v", qr/^old 2$/ ],
	[
		"EXPLAIN (ANALYZE, VERBOSE) SELECT (quorum.txn('{}', ARRAY[quorum.op_put('k', 'new')])).*",
		qr/succeeded.* 2$/
	],
	[
		"SELECT (quorum.txn(ARRAY[quorum.if_value('k', '=', 'old')], ARRAY[quorum.op_put('k', 'new')])).*",
		qr/^t\|\d+\|\[\{"put".* 2$/
	],
	[ "SELECT (quorum.get_kv('k')).* ORDER BY 2", qr/^k\|old\|.* 1$/ ],
	[
		"SELECT $swap ORDER BY 2; CREATE TEMP TABLE t (LIKE quorum.kv); INSERT INTO t DEFAULT VALUES RETURNING $swap",
		qr/^1 0A000 0A000$/
	])
{
	like(
		run("SET pg_quorum.commit_mode = immediate;
			SELECT quorum.delete('k'), quorum.put('k', 'old') \\g /dev/null\n$case->[0]; SELECT version FROM quorum.get_kv('k')"
		),
		$case->[1],
		"executed once: $case->[0]");
}

# ---------------------------------------------------------------------------
# Mistakes
# ---------------------------------------------------------------------------

is( run(q{BEGIN; SET LOCAL quorum.commit_mode = on_commit; SHOW pg_quorum.commit_mode; SHOW quorum.commit_mode;
	SELECT quorum.put('lost', 'v') < 0; ROLLBACK; SELECT quorum.count('lost');
	SET quorum.request_timeout = '1m30s'; SHOW pg_quorum.request_timeout;
	SET quorum.keys_consistency = serializable; RESET quorum.keys_consistency; SHOW pg_quorum.keys_consistency;
	SELECT set_config('quorum.commit_mode', 'on_commit', true); SET quorum.of_the_user = 1}),
	'on_commit on_commit t 0 90s linearizable 22023',
	'a setting under the name of the schema works, or is refused');
is( run(q{SELECT quorum.confirm('seen', 'me', 5, '1h'); SELECT quorum.wait_confirmed('seen', 5); SELECT quorum.wait_confirmed('sen', 5)},
		$_),
	't 55000',
	"$_: an error for a topic without subscribers") for qw(postgres other);

my $token = run("SELECT quorum.acquire('job', 'me', '1h')");
my $assert = "SELECT count(quorum.assert_token('job', $token)) FROM generate_series";
is( run("BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; $assert(1, 10001); SELECT quorum.put('fenced', 'v') < 0; COMMIT"
	),
	'10001 t',
	'a token counts once, however often it is asserted');
my $session = $cluster->session(1);
$cluster->send_to(
	$session, "BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; SELECT quorum.put('fenced', 'v');
	SAVEPOINT s; $assert(1, 2); ROLLBACK TO s; $assert(1, 2); SELECT 'asserted';");
ok($cluster->hear($session, qr/asserted/), 'it is asserted again after a rollback');
run("SELECT quorum.release('job', $token)");
$cluster->send_to($session, 'COMMIT;');
ok($cluster->hear($session, qr/could not commit.*The lock with token $token was lost/s),
	'and the commit still checks it');
$cluster->close_session($session);

# ---------------------------------------------------------------------------
# Maintenance
# ---------------------------------------------------------------------------

run('CREATE ROLE landlord LOGIN; ALTER DATABASE postgres OWNER TO landlord');
my $ages = "SELECT max(age(relfrozenxid)) %s AND max(mxid_age(relminmxid)) < 1000 FROM pg_class
	WHERE relkind = 'r' AND relnamespace = 'quorum'::regnamespace";
for my $options (
	[ '--freeze', '--analyze' ],
	[
		'--full', '--table=quorum.mvcc',
		'--table=quorum.raft_log', '--table=quorum.named_watch',
		'--table=quorum.proxy'
	])
{
	run('DO $$ BEGIN FOR i IN 1..2000 LOOP PERFORM txid_current(); COMMIT; END LOOP; END $$');
	is(run(sprintf($ages, 'BETWEEN 2000 AND 100000')), 't', 'the relations age as tables do');
	command_ok(
		[ 'vacuumdb', '--quiet', @$options, '-d', $member->connstr('postgres') . ' user=landlord' ],
		"the owner of the database runs vacuumdb $options->[0]");
	is(run(sprintf($ages, '< 2000')), 't', 'which makes them young');
}
is( run("SET ROLE landlord; SELECT quorum.get('k'); TABLE quorum.keys; TABLE quorum.mvcc"),
	'42501 42501 42501',
	'but cannot read keys');

# ---------------------------------------------------------------------------
# Search path, collation and encoding
# ---------------------------------------------------------------------------

# Functions and operators that fail, and types of other meanings, with the names of PostgreSQL's
my $shadows = <<'SQL';
CREATE SCHEMA shadows;
DO $$
DECLARE
	o record;
BEGIN
	FOR o IN SELECT oprname, oprleft::regtype AS l, oprright::regtype AS r FROM pg_operator
		WHERE oprleft = oprright AND oprresult = 'bool'::regtype AND oprleft = ANY ('{text,name,bytea,int4,int8,oid,bool}'::regtype[])
	LOOP
		EXECUTE format('CREATE OR REPLACE FUNCTION shadows.fails(%s, %s) RETURNS bool LANGUAGE sql RETURN random() / 0 > 0', o.l, o.r);
		EXECUTE format('CREATE OPERATOR shadows.%s (LEFTARG = %s, RIGHTARG = %s, FUNCTION = shadows.fails)', o.oprname, o.l, o.r);
	END LOOP;
END $$;
CREATE FUNCTION shadows.set_config(text, text, bool) RETURNS text RETURN random() / 0;
CREATE FUNCTION shadows.current_setting(text) RETURNS text RETURN random() / 0;
CREATE TYPE shadows.text AS (); CREATE TYPE shadows.bytea AS (); CREATE TYPE shadows.int8 AS ();
CREATE TABLE shadows.keys (); CREATE TABLE shadows.named_watch ();
SELECT format('ALTER DATABASE %I SET search_path = shadows, quorum, pg_catalog', current_database()) \gexec
SQL

# Uses no name of PostgreSQL without its schema.  Most collations put a before B, and ignore the hyphen.
my $program = <<'SQL' =~ s/@/\xc3\xa9/gr;
SELECT quorum.delete('', prefix => true) \g /dev/null
INSERT INTO quorum.keys (key, value) VALUES ('a', '1'), ('B', '"@"'), ('@', '@'), ('a-c', '2'), ('ab', '3') RETURNING value_json;
SELECT quorum.get('@'), quorum.count('', prefix => true), quorum.count('B', 'ab'), quorum.count('@');
SELECT key FROM quorum.range('', prefix => true);
SELECT key FROM quorum.keys ORDER BY key;
SELECT key FROM quorum.keys WHERE key OPERATOR(pg_catalog.>) 'a' ORDER BY key DESC;
SELECT pg_catalog.min(key), pg_catalog.max(key) FROM quorum.keys;
SELECT key FROM quorum.keys WHERE key OPERATOR(pg_catalog.~) '^@';
SELECT key FROM quorum.range('a', 'b', sort_by => 'value', descending => true);
UPDATE quorum.keys SET value = '@@' WHERE key OPERATOR(pg_catalog.=) '@' RETURNING key, value, version;
DELETE FROM quorum.keys WHERE key OPERATOR(pg_catalog.<) 'a' RETURNING key;
SELECT succeeded, responses OPERATOR(pg_catalog.#>>) '{0,range,kvs,0,value}'
FROM quorum.txn(ARRAY[quorum.if_value('a', '<', 'B'), quorum.if_value('@', '>', 'z')], ARRAY[quorum.op_range('@')]);
SELECT quorum.lease_grant('1h') AS l \gset
UPDATE quorum.keys SET lease = :l;
SELECT keys FROM quorum.lease_ttl(:l);
SELECT quorum.acquire('@', '@', '1h') AS t \gset
SELECT name, holder_name FROM quorum.locks;
SELECT quorum.release('@', :t), quorum.confirm('t', 'a', 1, '1h'), quorum.confirm('t', 'B', 1, '1h'), quorum.confirm('t', '@', 1, '1h');
SELECT quorum.wait_confirmed('t', 2, '0');
SELECT quorum.watch('@', '@@') \g /dev/null
SELECT key, range_end FROM quorum.watches WHERE pid OPERATOR(pg_catalog.=) pg_catalog.pg_backend_pid();
SQL
my $expected = (
	'1 "@"  2 3 @|5|3|1 B a a-c ab @ B a a-c ab @ @ ab a-c B|@ @ ab a-c a @|@@|2 B t|@@ {a,a-c,ab,@} @|@ t|t|t|t B a @ @|@@'
) =~ s/@/\xc3\xa9/gr;

my $latin = QuorumNode->new('latin');
$latin->init(extra =>
	  [ '-E', 'LATIN1', '--no-locale', $icu ? ('--locale-provider=icu', '--icu-locale=en') : () ]);
$latin->append_conf('postgresql.conf',
	"shared_preload_libraries = 'pg_quorum'\nfsync = on\npg_quorum.request_timeout = '60s'\n");
$latin->start;
run("CREATE DATABASE other TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C' LOCALE_PROVIDER libc",
	'postgres', $latin);
is(run("$shadows SET search_path = shadows, pg_catalog; CREATE EXTENSION pg_quorum", $_, $latin),
	'', "$_: the extension is created beside other names")
  for qw(postgres other);
run("ALTER DATABASE other SET quorum.prefix = 'other/'", 'other', $latin);

is(run($program), $expected, 'a program on a member');
is(run($program, 'other'), $expected, 'on its proxy with another encoding and collation');
is(run($program, 'postgres', $latin),
	$expected, 'on a member with those, and with another search path');
is(run($program, 'other', $latin), $expected, 'and on its proxy');
my $watcher = $cluster->session_on($member->connstr('other'));
$cluster->send_to($watcher, "SELECT quorum.watch(U&'w\\00e9');\n\\echo ready");
$cluster->hear($watcher, qr/ready/);
is( run("SET quorum.prefix = ''; SELECT key FROM quorum.watches WHERE key ^@ 'other/w'", 'other'),
	"other/w\xc3\xa9",
	'quorum.watches converts keys also in a session that cannot reach a member');
$cluster->close_session($watcher);
is( run("SELECT quorum.create_watch('\xc3\xa9', 'k') \\g /dev/null\nSELECT channel FROM quorum.watches WHERE named; SELECT quorum.drop_watch('\xc3\xa9')",
		'postgres',
		$latin),
	"\xc3\xa9 t",
	'a named watch, which is stored with SQL');

$latin->stop;
$cluster->stop;
done_testing();
