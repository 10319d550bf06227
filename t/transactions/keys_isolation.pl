# Which reads of keys are conditions of a write, and which are not: the same cases on a member, in
# another of its databases and on a proxy, in both commit modes.
#
# Tier: default
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/keys_isolation.pl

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

my $cluster =
  QuorumCluster->new('isolation', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $member = $cluster->node(1);
my $proxy = $cluster->start_proxy;
$cluster->sql(1, 'CREATE DATABASE second');
$member->safe_psql('second', 'CREATE EXTENSION pg_quorum');
$cluster->sql(1,
	"INSERT INTO quorum.keys (key, value) SELECT 'p/many/' || ($_ * 4000 + i), '1' FROM generate_series(1, 4000) i"
) for 0 .. 2;

my ($node, $database, $place, $mode);
my $keys = 'quorum.keys';
my $write = "UPDATE $keys SET value = 'new' WHERE key = 'out'";
my $repeatable = 'BEGIN ISOLATION LEVEL REPEATABLE READ;';
my $serializable = 'BEGIN ISOLATION LEVEL SERIALIZABLE;';

# An expression by which another session calls a function, once a statement.  It counts its evaluations.
sub other { my ($call) = @_; return "other(\$\$SELECT quorum.${call}::text\$\$)" }
sub meanwhile { my ($call) = @_; return 'SELECT ' . other($call) . ';' }

sub by_mode
{
	my ($immediate, $on_commit) = @_;
	return $mode eq 'immediate' ? $immediate : $on_commit;
}

# Run statements on the keys k2, k4, k6 and out.  Expect what they echo, the value of out, and
# their errors and warnings.
sub check
{
	my ($name, $statements, $expected) = @_;
	my (undef, $out, $err) = Psql->of($node->connstr($database), 'psql')->run("
		SET quorum.prefix = 'p/'; SET test.calls = ''; SET test.done = '';
		SELECT quorum.delete('k', prefix => true), quorum.put('k2', '2'), quorum.put('k4', '4'), quorum.put('k6', '6'),
			quorum.put('out', 'old');
		SET pg_quorum.commit_mode = $mode;
		$statements;
		SELECT '=' || quorum.get('out')",
		VERBOSITY => 'verbose',
		ON_ERROR_STOP => 0);
	my @warnings = map { /(apply only)/ ? $1 : $_ } $err =~ /(?:WARNING|NOTICE|INFO):(.*)/g;
	is(join(' ', $out =~ /^=(.*)/mg, $err =~ /ERROR:\s+(\w{5}):/g, @warnings),
		$expected, "$place, $mode: $name")
	  or diag($err);
	return;
}

# A read, a change that concerns it, and one that does not
my @reads = (
	[ "SELECT FROM $keys WHERE key = 'k2'", "put('k2', 'x')", "put('k20', 'x')" ],
	[ "SELECT FROM $keys WHERE key IN ('k1', 'k5')", "put('k5', 'x')", "put('k4', 'x')" ],
	[ "SELECT FROM $keys WHERE key ^@ 'k'", "put('k7', 'x')", "put('l', 'x')" ],
	[ "SELECT FROM $keys WHERE key ^@ 'k' ORDER BY key LIMIT 2", "delete('k4')", "put('k5', 'x')" ],
	[
		"SELECT FROM $keys WHERE key ^@ 'k' ORDER BY key DESC LIMIT 2",
		"delete('k4')", "put('k3', 'x')"
	],
	[
		"SELECT FROM (VALUES ('k2'), ('k3')) v (k), LATERAL (SELECT FROM $keys WHERE key = k OFFSET 0) l",
		"put('k3', 'x')",
		"delete('k4')"
	],
	[ "SELECT quorum.get('k3')", "put('k3', 'x')", "put('k2', 'x')" ],
	[ "SELECT quorum.count('k', prefix => true)", "delete('k6')", "put('l', 'x')" ],
	[ "SELECT FROM quorum.range('k', 'l', max_rows => 1)", "put('k1', 'x')", "put('k3', 'x')" ],
	[
		"SELECT quorum.txn(ARRAY[quorum.if_value('k2', '=', '2')], '{}')",
		"put('k2', 'x')",
		"put('k3', 'x')"
	]);

sub kinds_of_reads
{
	for my $case (@reads)
	{
		my ($read, @changes) = @$case;
		for my $expected ('old 40001', 'new')
		{
			my $change = shift @changes;
			check("transaction: $read, $change",
				"$repeatable $read; " . meanwhile($change) . "$write; COMMIT", $expected);
			check(
				"statement: $read, $change",
				"WITH r AS MATERIALIZED ($read) UPDATE $keys SET value = 'new' || "
				  . other($change)
				  . " WHERE key = 'out' AND (SELECT count(*) FROM r) >= 0 RETURNING '=' || length(current_setting('test.calls'))",
				$expected eq 'new' ? '1 new'
				: $read =~ /txn/ ? by_mode('2 new', 'old 40001')
				: '2 new');
		}
	}
	return;
}

sub locks_and_savepoints
{
	my $read = "SELECT FROM $keys WHERE key ^@ 'k' AND value = '4'";
	my $change = meanwhile("put('k4', 'x')");
	check('READ COMMITTED', "BEGIN; $read; $change $write; COMMIT", 'new');
	check("FOR $_", "BEGIN; $read FOR $_; $change SELECT quorum.put('out', 'new'); COMMIT",
		'old 40001')
	  for 'UPDATE', 'SHARE';
	check('only rows are locked',
		"BEGIN; $read FOR UPDATE;" . meanwhile("put('k2', 'x')") . "$write; COMMIT", 'new');
	check(
		'a locked row is gone',
		"BEGIN; $read FOR UPDATE;"
		  . meanwhile("delete('k4')")
		  . "DELETE FROM $keys WHERE key = 'k4'; COMMIT",
		'old 40001');
	check('a lock is rolled back',
		"BEGIN; SAVEPOINT s; $read FOR UPDATE; ROLLBACK TO s; $change $write; COMMIT", 'new');
	check(
		'a lock is kept',
		"BEGIN; SAVEPOINT s; $read FOR UPDATE; RELEASE s; SAVEPOINT t; $read FOR UPDATE; ROLLBACK TO t; $change $write; COMMIT",
		'old 40001');
	check(
		'a read is not rolled back',
		"$serializable SAVEPOINT s; $read; ROLLBACK TO s; $change $write; COMMIT",
		'old 40001');
	check(
		'an open cursor',
		"$serializable DECLARE c CURSOR WITH HOLD FOR $read; FETCH c; $change $write; COMMIT",
		'old 40001');
	check(
		'a statement that failed',
		"BEGIN; SAVEPOINT s; $write AND 1 / (SELECT count(*) - 1 FROM ($read) r) = 1; ROLLBACK TO s;
		$read; $change $write; COMMIT", 'new 22012');
	check(
		'a change after the statement',
		"BEGIN; $write AND EXISTS ($read); $change COMMIT",
		by_mode('new', 'old 40001'));
	check('reads repeat',
		"$repeatable $read; $change SELECT '=' || count(*) FROM ($read) r; COMMIT",
		'1 old');
	check(
		'until a barrier',
		"$repeatable $read; $change SELECT quorum.read_barrier(); SELECT '=' || count(*) FROM ($read) r; COMMIT",
		'0 old');
	check(
		'a table depends on a key',
		"BEGIN; $read FOR SHARE; $change INSERT INTO notes VALUES (1); COMMIT",
		'old 40001');
	check('ROLLBACK', "BEGIN; $read FOR UPDATE; $write; ROLLBACK", by_mode('new', 'old'));
	return;
}

# The client may have changed another database, as postgres_fdw does.
sub locks_without_writes
{
	my $lock = "SELECT FROM $keys WHERE key = 'k4' FOR SHARE";
	my $change = meanwhile("put('k4', 'x')");
	for my $begin ('BEGIN;', $repeatable, $serializable)
	{
		check("$begin only a lock", "$begin $lock; $change COMMIT", 'old 40001');
		check(
			"$begin a lock and a plain read",
			"$begin $lock; SELECT FROM $keys WHERE key ^@ 'k';"
			  . meanwhile("put('k2', 'x')")
			  . 'COMMIT',
			'old');
		check(
			"$begin one of two locks is rolled back",
			"$begin SAVEPOINT s; $lock; $lock; ROLLBACK TO s;
			SELECT FROM $keys WHERE key = 'k2' FOR SHARE; $change COMMIT", 'old');
	}
	check("a lock and $_", "BEGIN; $lock; $_; $change COMMIT", 'old 40001')
	  for "SELECT quorum.cas('out', 1, 'new')",
	  "SELECT quorum.txn(ARRAY[quorum.if_value('k2', '=', '2')], '{}')";
	check(
		'no failure after an immediate write',
		"BEGIN; $lock; $write; $change COMMIT",
		by_mode('new', 'old 40001'));
	check('nor outside of a block',
		"WITH l AS MATERIALIZED ($lock) SELECT " . other("put('k4', 'x')") . ' FROM l', 'old');
	return;
}

# One transaction reads a table and writes a key, and the other does the reverse.
sub write_skew
{
	my $conninfo = $node->connstr($database) . ' options=-cquorum.prefix=p/';
	my $reverse =
	  "SELECT dblink_exec(\$\$$conninfo\$\$, \$\$$serializable SET LOCAL pg_quorum.commit_mode = on_commit;
		INSERT INTO notes SELECT count(*) FROM $keys WHERE key = 'out'; COMMIT\$\$);";
	my $begin = "$serializable TABLE notes;";
	check("a cycle through a table: $_", "$begin $reverse $_; COMMIT", 'old 40001')
	  for $write, "SELECT quorum.put('out', 'new')";
	check('no cycle without the other transaction', "$begin $write; COMMIT", 'new');
	check('nor without keys', "$begin $reverse COMMIT", 'old');
	return;
}

sub no_conflicts
{
	check(
		'own writes',
		"$serializable SELECT quorum.put(key || 'x', value) FROM $keys WHERE key ^@ 'k';
		SELECT '=' || count(*) FROM $keys WHERE key ^@ 'k'; $write; COMMIT",
		'6 new');
	check(
		'own locks',
		"$serializable SELECT FROM $keys WHERE key ^@ 'k'; SELECT quorum.acquire('k', 'me', ttl => '1h'); $write; COMMIT",
		'new');
	check('a new row beside those of an UPDATE',
		"UPDATE $keys SET value = 'x' || " . other("put('k3', 'x')") . " WHERE key ^@ 'k'", 'old');
	check(
		'cas() gives its own answer',
		"$repeatable SELECT mod_revision AS r FROM quorum.get_kv('out') \\gset\n"
		  . meanwhile("put('out', 'x')")
		  . "SELECT '=' || quorum.cas('out', :r, 'y'); SELECT quorum.cas('out', (quorum.get_kv('out')).mod_revision, 'new'); COMMIT",
		by_mode('false new', 'x 40001 25P02'));
	check(
		'and so does INSERT',
		"INSERT INTO $keys (key, value) SELECT 'k3', "
		  . other("put('k3', 'x')")
		  . " WHERE NOT EXISTS (SELECT FROM $keys WHERE key = 'k3')",
		'old 23505');
	check(
		'a compaction',
		"BEGIN; SELECT FROM $keys WHERE key = 'k2' FOR UPDATE;"
		  . meanwhile("put('l', 'x')")
		  . meanwhile('compact(quorum.revision())')
		  . "$write; COMMIT",
		'new');
	check(
		'a compaction hides no deletion',
		"$repeatable SELECT quorum.count('k', 'l');"
		  . meanwhile("delete('k2')")
		  . meanwhile("put('l', 'x')")
		  . meanwhile('compact(quorum.revision(), true)')
		  . "$write; COMMIT",
		'old 40001');
	return if !$ENV{PGQ_SOAK} && $place ne by_mode('member', 'proxy');
	my $many =
	  "BEGIN; SELECT '=' || count(*) FROM (SELECT FROM $keys WHERE key ^@ 'many/' AND value = '1' FOR UPDATE) r;";
	check('many reads', $many . meanwhile("put('many/77x', 'x')") . "$write; COMMIT", '12000 new');
	check(
		'and one changes',
		$many . meanwhile("put('many/77', '1')") . "$write; COMMIT",
		'12000 old 40001');
	return;
}

sub functions_and_retries
{
	my $read = "$repeatable SELECT mod_revision AS r FROM quorum.get_kv('k2') \\gset\n";
	my ($change, $delete) = map { meanwhile($_) } "put('k2', 'x')", "delete('k2')";
	my ($same, $put) =
	  ("quorum.if_mod_revision('k2', '=', :r)", "ARRAY[quorum.op_put('out', 'new')]");
	check(
		'delete() of a locked row that is gone',
		"BEGIN; SELECT FROM $keys WHERE key = 'k2' FOR UPDATE; $delete SELECT quorum.delete('k2'); COMMIT",
		'old 40001');
	check(
		'another comparison fails',
		"$read SELECT quorum.txn(ARRAY[$same, quorum.if_value('k4', '=', 'x')], $put); $change $write; COMMIT",
		'old 40001');
	check(
		'the failure branch writes',
		"$read $change SELECT quorum.txn(ARRAY[$same], '{}', $put); COMMIT",
		'old 40001');
	check(
		'the same version of a new key',
		"$read $delete $change SELECT quorum.txn(ARRAY[quorum.if_version('k2', '=', 1)], $put); COMMIT",
		'old 40001');
	check(
		'a txn reads and writes',
		"$serializable SELECT quorum.txn('{}', ARRAY[quorum.op_range('k2'), quorum.op_put('k4', 'x')]); $change $write; COMMIT",
		'old 40001');
	return if $mode ne 'immediate';
	check(
		'a busy counter',
		"$serializable SELECT quorum.increment('k2');"
		  . meanwhile("increment('k2')")
		  . "SELECT '=' || quorum.increment('k2'); COMMIT",
		'5 old');
	my $attempt =
		"SAVEPOINT s; UPDATE $keys SET value = value || "
	  . other("put('out', 'x')")
	  . " WHERE key = 'out'; ROLLBACK TO s;";
	check(
		'the snapshot outlasts a conflict',
		"$repeatable $attempt $write; COMMIT",
		'x 40001 40001');
	check(
		'and so does an earlier read',
		"$repeatable SELECT quorum.get('out'); $attempt $write; COMMIT",
		'x 40001 40001');
	return;
}

sub repeated_statements
{
	my $change = other("put('out', 'x')");
	my $append = "UPDATE $keys SET value = value || '+' || $change";
	check('a row has changed', "$append WHERE key = 'out' RETURNING '=' || value", 'x+ x+');
	check('and no longer matches',
		"$append WHERE key = 'out' AND value = 'old' RETURNING '=' || value", 'x');
	check('a function has written', "$append || $_ WHERE key = 'out'", 'x 40001')
	  for 'note()', "quorum.increment('k2')";
	check(
		'the rest of the statement has read',
		"WITH u AS ($append WHERE key = 'out') SELECT FROM $keys WHERE key = 'out'",
		'x 40001');
	check('a subquery without keys runs once',
		"CREATE TEMP SEQUENCE s; $append || (SELECT nextval('s')) WHERE key = 'out'", 'x+1');
	my $seen = "SELECT value FROM $keys WHERE key = 'out'";
	my %inputs = (
		'a subquery' => $seen,
		'a CTE' => "WITH r AS MATERIALIZED ($seen) TABLE r",
		'a function in FROM' => "SELECT * FROM quorum.get('out')");
	check("what reads keys runs again: $_",
		"UPDATE $keys SET value = 'saw_' || ($inputs{$_}) || $change WHERE key = 'out'", 'saw_x')
	  for sort keys %inputs;
	check(
		'a new lease stays',
		"UPDATE $keys SET value = 'new' || "
		  . other("put('out', 'x', lease => quorum.lease_grant('1h'))")
		  . " WHERE key = 'out'; SELECT '=' || (lease > 0) FROM quorum.get_kv('out')",
		'true new');
	check(
		'AFTER triggers fire once',
		"CREATE TRIGGER r AFTER INSERT OR UPDATE OR DELETE ON $keys FOR EACH ROW EXECUTE FUNCTION tell();
		CREATE TRIGGER s AFTER UPDATE ON $keys EXECUTE FUNCTION tell(); SET test.told = '=';
		INSERT INTO $keys (key, value) VALUES ('k1', '1'), ('out', '+')
			ON CONFLICT (key) DO UPDATE SET value = keys.value || excluded.value || $change;
		INSERT INTO $keys (key, value) VALUES ('k1', '?'), ('k3', '3') ON CONFLICT DO NOTHING;
		DELETE FROM $keys WHERE key = 'k2' RETURNING '=' || value;
		SHOW test.told; DROP TRIGGER r ON $keys; DROP TRIGGER s ON $keys",
		'2 (,1)(x,x+)(,)(,3)(2,) x+ apply only apply only');
	return;
}

for my $where (
	[ $member, 'postgres', 'member' ],
	[ $member, 'second', 'other database' ],
	[ $proxy, 'postgres', 'proxy' ])
{
	($node, $database, $place) = @$where;
	my $conninfo = $cluster->conninfo(1) . ' options=-cquorum.prefix=p/';
	$node->safe_psql(
		$database, "CREATE EXTENSION dblink; CREATE TABLE notes (n int);
		CREATE FUNCTION note() RETURNS int BEGIN ATOMIC INSERT INTO notes VALUES (1) RETURNING n; END;
		CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS \$\$ BEGIN
			PERFORM set_config('test.told', current_setting('test.told') || (OLD.value, NEW.value), false); RETURN NULL; END \$\$;
		CREATE FUNCTION other(statement text) RETURNS text SECURITY DEFINER
		BEGIN ATOMIC
			SELECT dblink_connect('other', \$\$$conninfo\$\$) WHERE dblink_get_connections() IS NULL;
			SELECT FROM dblink('other', statement) AS t (result text) WHERE current_setting('test.done') <> statement_timestamp()::text;
			SELECT left(set_config('test.done', statement_timestamp()::text, false)
				|| set_config('test.calls', current_setting('test.calls') || '.', false), 0);
		END");
	for my $each (qw(immediate on_commit))
	{
		$mode = $each;
		kinds_of_reads() if $database eq 'postgres';
		locks_and_savepoints();
		locks_without_writes();
		write_skew();
		no_conflicts();
		functions_and_retries();
		repeated_statements();
	}
}

$mode = 'immediate';
check(
	'the reads outlast a connection to the member', "$repeatable SELECT quorum.get('k2');
	SELECT other(\$\$SELECT count(pg_terminate_backend(pid, 60000)) FROM pg_stat_activity
		WHERE backend_type = 'client backend' AND pid <> pg_backend_pid() AND application_name ~ 'proxy'\$\$);
	SELECT quorum.get('k4');" . meanwhile("put('k2', 'x')") . "$write; COMMIT", 'old 40001');

($node, $place) = ($member, 'member');
check(
	'a malformed set of reads',
	"BEGIN; SET LOCAL pg_quorum.read_set = '$_'; SELECT quorum.put('out', 'new'); COMMIT",
	'old 22023') for 'y', 'x0', 'x0a00';
check(
	'a conflict in each attempt',
	"SET pg_quorum.request_timeout = '2s'; UPDATE $keys SET value = value || pg_sleep(0.7)
	|| set_config('test.done', '', false) || " . other("put('out', 'x')") . " WHERE key = 'out'",
	'x 40001') if $ENV{PGQ_SOAK};
check(
	'retries that cannot succeed',
	"$repeatable SELECT quorum.get('k2');"
	  . meanwhile("put('k2', 'x')")
	  . "DO \$\$ BEGIN LOOP BEGIN $write; EXIT; EXCEPTION WHEN serialization_failure THEN END; END LOOP; END \$\$; COMMIT",
	'old 40000');

# The first set asks for reports.  The second has the commit check all keys from "p" on, since revision 1.
$cluster->sql(1,
	"CREATE ROLE nobody; CREATE VIEW lookup AS SELECT value FROM $keys WHERE key = 'k2'; GRANT SELECT ON lookup TO nobody"
);
my $with_set = 'BEGIN; SET LOCAL SESSION AUTHORIZATION nobody; SET LOCAL pg_quorum.read_set =';
check('the keys of a view are not reported', "$with_set 'x1801'; TABLE lookup; COMMIT", 'old');
check(
	'a set of reads needs a privilege',
	"$with_set 'x0a070a030a017010012801'; COMMIT",
	'old 42501');
check(
	'and then counts',
	"GRANT quorum_reader TO nobody; $with_set 'x0a070a030a017010012801'; COMMIT",
	'old 40001');

$cluster->sql(
	1, q{CREATE ROLE app IN ROLE quorum_writer;
	SELECT quorum.user_add('root', 'secret'), quorum.role_add('root'), quorum.user_grant_role('root', 'root'),
		quorum.user_add('app', 'secret'), quorum.role_add('some'), quorum.user_grant_role('app', 'some'),
		quorum.role_grant_permission('some', 'readwrite', 'p/out'), quorum.auth_enable()});
for my $each (qw(postgres second))
{
	$place = $database = $each;
	my ($read, $change) = ("SELECT FROM $keys WHERE key ^@ 'k';", meanwhile("put('k2', 'x')"));
	check('a key that the role cannot see',
		"$serializable SET LOCAL ROLE app; $read $change $write; COMMIT", 'new');
	check(
		'one that an earlier role has read',
		"$serializable $read SET LOCAL ROLE app; $change $write; COMMIT",
		'old 40001');
}

$proxy->stop;
done_testing();
