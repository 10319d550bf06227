# INSERT, UPDATE, DELETE and COPY on quorum.keys, and the consistency of its reads: the same cases on
# a member and on a proxy.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/keys_writes.pl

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

my $cluster = QuorumCluster->new(
	'table',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\ndeadlock_timeout = '1h'")->start;
sub sql { my ($sql) = @_; return $cluster->sql(1, $sql) }
sql('CREATE ROLE app LOGIN IN ROLE quorum_writer; CREATE ROLE looker IN ROLE quorum_reader; GRANT SET ON PARAMETER quorum.prefix TO app'
);
my $proxy = $cluster->start_proxy("pg_quorum.proxy_for = '" . $cluster->conninfo(1) . " user=app'");
$proxy->safe_psql('postgres',
	'CREATE ROLE app IN ROLE quorum_writer; CREATE ROLE looker IN ROLE quorum_reader');

my ($node, $place);
my $on_commit = 'BEGIN;';
my $immediate = 'SET pg_quorum.commit_mode = immediate;';
my $insert = 'INSERT INTO quorum.keys (key, value)';

# Run statements on a store with the keys a and b.  Expect their output, then the SQLSTATE of each
# error, and then what the store has, with the number of new revisions.
sub check
{
	my ($name, $statements, $output, $contents) = @_;
	my $before = sql(
		q{SELECT quorum.delete('', prefix => true) \g /dev/null
		SELECT quorum.put('a', '1') \g /dev/null
		SELECT quorum.put('b', '2')});
	my (undef, $out, $err) = Psql->of($node->connstr('postgres'), 'psql')->run(
		"SET ROLE app;\n$statements",
		before => $before,
		VERBOSITY => 'verbose',
		ON_ERROR_STOP => 0);
	is(join(' ', split(/\n/, $out), $err =~ /ERROR:\s+(\w{5}):/g), $output, "$place: $name")
	  or diag($err);
	is( sql("SELECT concat_ws(' ', string_agg(encode(key_bytes || '=' || value_bytes, 'escape'), ' ' ORDER BY key_bytes),
			'+' || quorum.revision() - $before) FROM quorum.keys"),
		$contents // 'a=1 b=2 +0',
		'and the store');
	return $err;
}

sub plain_statements
{
	check(
		'INSERT',
		"$insert VALUES ('c', '3'), ('d', '') RETURNING key, value_json, create_revision - :before, mod_revision - :before,
		version, lease, value_bytes;\n\\echo :ROW_COUNT", 'c|3|1|1|1|0|\x33 d||1|1|1|0|\x 2',
		'a=1 b=2 c=3 d= +1');
	check(
		'UPDATE',
		"UPDATE quorum.keys SET value = value || '0' RETURNING value_json, create_revision - :before, mod_revision - :before, version",
		'10|-1|1|2 20|0|1|2',
		'a=10 b=20 +1');
	check(
		'DELETE',
		"DELETE FROM quorum.keys WHERE value = '2' RETURNING key, value, mod_revision - :before, tableoid::regclass",
		'b|2|0|quorum.keys',
		'a=1 +1');
	check(
		'no rows',
		"DELETE FROM quorum.keys WHERE key = 'z';\n\\echo :ROW_COUNT\nEXPLAIN DELETE FROM quorum.keys \\g /dev/null",
		'0');
	check(
		'bytes and JSON',
		q{INSERT INTO quorum.keys (key_bytes, value_bytes) VALUES ('\xff', '\x00') RETURNING key IS NULL;
		UPDATE quorum.keys SET value_json = jsonb_build_array(value_json) WHERE key = 'a';
		UPDATE quorum.keys SET value = 'text' WHERE key IS NULL}, 't', 'a=[1] b=2 \377=text +3');
	check(
		'keys change their names',
		"UPDATE quorum.keys SET key = CASE key WHEN 'a' THEN 'b' ELSE 'c' END RETURNING key, version",
		'b|2 c|1',
		'b=1 c=2 +1');
	check(
		'a join finds a key twice',
		"UPDATE quorum.keys SET value = v FROM (VALUES ('a', 'x'), ('a', 'x'), ('b', 'y')) t (k, v)
		WHERE key = k RETURNING upper(v) || value", 'Xx Yy', 'a=x b=y +1');
	check(
		'WITH', "CREATE TEMP TABLE t AS SELECT key, value FROM quorum.keys LIMIT 0;
		WITH moved AS (DELETE FROM quorum.keys RETURNING key, value) INSERT INTO t TABLE moved;
		WITH unread AS ($insert TABLE t RETURNING key) SELECT 1", '1', 'a=1 b=2 +2');
	check(
		'the rest of a statement does not see its write',
		"$_ WITH i AS ($insert VALUES ('c', '3') RETURNING key)
		SELECT (SELECT count(*) FROM quorum.keys) FROM i; COMMIT", '2', 'a=1 b=2 c=3 +1'
	) for 'BEGIN;', "$on_commit $insert VALUES ('a', '') ON CONFLICT DO NOTHING;";
	check(
		'a copy of all columns', "CREATE TEMP TABLE t AS TABLE quorum.keys; DELETE FROM quorum.keys;
		INSERT INTO quorum.keys TABLE t RETURNING mod_revision - :before", '2 2', 'a=1 b=2 +2');
	check(
		'COPY',
		"COPY quorum.keys (key, value) FROM STDIN;\nc\t3\nd\t4\n\\.\nCOPY quorum.keys (key, value) FROM STDIN;\ne\t5\na\t6\n\\.\n",
		'23505',
		'a=1 b=2 c=3 d=4 +1');
	check(
		"ON CONFLICT $_ DO NOTHING",
		"$insert VALUES ('a', 'x'), ('c', '3'), ('c', 'x') ON CONFLICT $_ DO NOTHING RETURNING key;\n\\echo :ROW_COUNT",
		'c 1',
		'a=1 b=2 c=3 +1') for '', '(key)';
	check(
		'a lease stays, and goes', "SELECT quorum.lease_grant('1h') AS id \\gset
		UPDATE quorum.keys SET lease = :id; UPDATE quorum.keys SET value = 'x' RETURNING lease = :id;
		UPDATE quorum.keys SET lease = NULL WHERE key = 'b'; SELECT quorum.lease_revoke(:id)", 't t t',
		'b=x +4');
	check(
		'a prefix',
		"RESET ROLE; SET quorum.prefix = 'p/'; $insert VALUES ('a', 'x'), ('p/b', 'y') RETURNING key; $insert VALUES ('a', 'x');
		$insert VALUES ('a', 'x'), ('c', 'z') ON CONFLICT DO NOTHING; UPDATE quorum.keys SET value = upper(value);
		DELETE FROM quorum.keys WHERE key < 'b' RETURNING key", 'a p/b a 23505',
		'a=1 b=2 p/c=Z p/p/b=Y +4');
	check(
		'more keys than txn() takes', "$insert SELECT 'k' || i, i FROM generate_series(1, 5001) i;
		$insert SELECT 'k' || i, i FROM generate_series(1, 5000) i ON CONFLICT DO NOTHING; DELETE FROM quorum.keys WHERE key ^@ 'k';
		SELECT quorum.txn('{}', array_agg(quorum.op_put('k' || i, i))) FROM generate_series(1, 129) i",
		'54000 54000', 'a=1 b=2 +2');
	return;
}

sub upserts
{
	my $update = 'ON CONFLICT (key) DO UPDATE SET';
	check(
		'an upsert',
		"$insert VALUES ('c', '3'), ('b', '5'), ('a', '0') $update value_json = keys.value_json || excluded.value_json
		WHERE excluded.value > keys.value RETURNING key, version, mod_revision - :before;\n\\echo :ROW_COUNT",
		'c|1|1 b|2|1 2', 'a=1 b=[2, 5] c=3 +1');
	check(
		'of many rows',
		join(
			'',
			map {
				"$insert SELECT 'k' || i, $_ FROM generate_series(1, $_) i $update value = excluded.value;"
			} 150,
			300)
		  . "WITH d AS (DELETE FROM quorum.keys WHERE value = '300' RETURNING version) SELECT sum(version) FROM d",
		'450',
		'a=1 b=2 +3');
	check(
		'of bytes', q{INSERT INTO quorum.keys (key_bytes, value_bytes) VALUES ('\xff', '\x00')
		ON CONFLICT (key_bytes) DO UPDATE SET value_bytes = keys.value_bytes || excluded.value_bytes;} x
		  2, '', 'a=1 b=2 \377=\000\000 +2');
	check(
		'that renames',
		"$insert VALUES ('a', 'x') $update key = 'b'; $insert VALUES ('a', 'x'), ('a', 'y') $update key = 'c'",
		'23505',
		'a=y b=2 c=1 +1');
	check(
		'bad upserts',
		join('',
			map { "$insert VALUES $_ $update value = 'x';" } "('a', ''), ('a', '')",
			"('', '')", "(repeat('k', 3000), '')")
		  . "$insert VALUES ('a', '') $update value = NULL; $insert VALUES ('a', '') ON CONFLICT (value) DO UPDATE SET value = ''",
		'21000 22023 54000 23502 42P10');
	return;
}

# Locks last an hour here, so each case of this file also shows that those before it have left none.
sub row_locks
{
	my $update = "UPDATE quorum.keys SET value = value || '0' WHERE key =";
	sql("SELECT quorum.put('a', '1'), quorum.put('b', '2')");
	my $holder = session_after("$on_commit $update 'a'; SAVEPOINT s; $update 'b'; ROLLBACK TO s");
	check('a savepoint unlocks its rows', "$update 'b'", '', 'a=1 b=20 +1');
	check('but no others', "SET lock_timeout = 50; $update 'a'", '55P03');
	check('a wait is cancelled',
		"BEGIN; SET LOCAL statement_timeout = 200; $update 'a'; ROLLBACK", '57014');
	$cluster->close_session($holder);
	check('a lock ends with its session', "$update 'a'", '', 'a=10 b=2 +1');
	return;
}

# Start a session that runs these statements
sub session_after
{
	my ($statements) = @_;
	my $session = $cluster->session_on($node);
	$cluster->send_to($session, "$statements; SELECT 'locked';");
	$cluster->hear($session, qr/locked/);
	return $session;
}

sub locking_reads
{
	my $select = 'SELECT key FROM quorum.keys';
	sql("SELECT quorum.put('a', '1'), quorum.put('b', '2')");
	for my $begin (
		'BEGIN;',
		"$on_commit SELECT quorum.put('c', '3');",
		'BEGIN ISOLATION LEVEL REPEATABLE READ;')
	{
		my $holder = session_after(
			"$begin $select ORDER BY value LIMIT 1 FOR UPDATE; SAVEPOINT s; $select FOR UPDATE; ROLLBACK TO s"
		);
		check(
			"only returned rows are locked: $begin",
			"$select FOR UPDATE SKIP LOCKED; $select FOR SHARE NOWAIT",
			'b 55P03');
		$cluster->close_session($holder);
		check('until the session ends', "$select FOR UPDATE", 'a b');
	}
	my $holder = session_after(
		"BEGIN; $select FOR UPDATE; COMMIT; BEGIN; $select FOR UPDATE; ROLLBACK; BEGIN; $select WHERE key = 'b' FOR SHARE"
	);
	check('shared locks', "$select FOR SHARE NOWAIT; $select FOR UPDATE SKIP LOCKED", 'a b a');
	check('hold up a change',
		'BEGIN; SET LOCAL statement_timeout = 200; DELETE FROM quorum.keys; ROLLBACK', '57014');
	$cluster->close_session($holder);

	# The cursor has read both rows, and locked only the first.
	for my $case (
		[ "put('b', '3')", ' b|3|x', 'b=3 ' ],
		[ "put('b', '9')", '', 'b=9 ' ],
		[ "delete('b')", '', '' ])
	{
		my ($call, $row, $stored) = @$case;
		check(
			"a row is rechecked after $call",
			"$immediate BEGIN; DECLARE c CURSOR FOR SELECT key, value, other FROM quorum.keys
			JOIN (VALUES ('a', 'w'), ('b', 'x')) v (key, other) USING (key) WHERE value < '5' ORDER BY key FOR UPDATE;
			FETCH c; SELECT FROM quorum.$call \\g /dev/null\nFETCH c; COMMIT", "a|1|w$row", "a=1 $stored+1");
	}
	return;
}

sub refusals
{
	like(
		check('an existing key', "$insert VALUES ('c', '3'), ('b', 'x')", '23505'),
		qr/Key \(key\)=\(b\) already exists/,
		'which is named');
	check('a key twice',
		"$insert VALUES ('c', '3'), ('c', '4'); UPDATE quorum.keys SET key = 'b' WHERE key = 'a'",
		'23505 23505');
	check(
		'a key changes meanwhile',
		"$immediate UPDATE quorum.keys SET value = 'x' || CASE key WHEN 'b' THEN quorum.put('a', 'other') ELSE 0 END;
		DELETE FROM quorum.keys WHERE key = 'b' AND quorum.put(key, 'other') > 0", '40001 40001',
		'a=other b=other +2');
	check('an error in a later row', "UPDATE quorum.keys SET value = 1 / (2 - value::int)",
		'22012');
	check(
		'bad rows',
		"$insert VALUES (NULL, 'v'); $insert VALUES ('c', NULL); $insert VALUES ('', 'v'); $insert VALUES (repeat('k', 3000), 'v');
		$insert VALUES ('c', repeat('v', 2000000)); UPDATE quorum.keys SET value = NULL; UPDATE quorum.keys SET lease = 77;
		UPDATE quorum.keys SET version = 7; UPDATE quorum.keys SET value = '5', value_json = '6'",
		'23502 23502 22023 54000 54000 23502 42704 428C9 22023');
	my $err = check(
		'what is not supported',
		"WITH d AS (DELETE FROM quorum.keys) $insert VALUES ('c', '3'); RESET ROLE; TRUNCATE quorum.keys",
		'0A000 0A000');
	is(scalar(() = $err =~ /^HINT: /mg), 2, 'has a hint');
	check(
		'no privilege, and read-only',
		"SET ROLE looker; DELETE FROM quorum.keys; SELECT quorum.write_keys('', false);
		SET ROLE app; BEGIN READ ONLY; DELETE FROM quorum.keys; ROLLBACK", '42501 42501 25006');
	check(
		'bad calls of write_keys()',
		join('',
			map { "SELECT quorum.write_keys($_, false);" } 'NULL', "'\\xff'",
			"'\\x0a001200a20600'"),
		'22023 22023 22023');
	check(
		'the check option of a view',
		"CREATE TEMP VIEW small AS SELECT key, value_json FROM quorum.keys WHERE value::int < 5 WITH CHECK OPTION;
		INSERT INTO small VALUES ('c', '3'), ('d', '7'); INSERT INTO small VALUES ('e', '4')", '44000',
		'a=1 b=2 e=4 +1');
	return;
}

sub transactions
{
	check(
		'ROLLBACK undoes no immediate write',
		"$immediate BEGIN; DELETE FROM quorum.keys; ROLLBACK",
		'', '+1');
	check(
		'on_commit',
		"$on_commit $insert VALUES ('c', '3') RETURNING mod_revision; UPDATE quorum.keys SET value = value || '0';
		SAVEPOINT s; DELETE FROM quorum.keys; $insert VALUES ('d', '4'), ('d', '4'); ROLLBACK TO s;
		DELETE FROM quorum.keys WHERE key = 'a' RETURNING value; SELECT quorum.get('c'), quorum.revision() - :before; COMMIT",
		'-1000000 10 30|0 23505', 'b=20 c=30 +1');
	check('and ROLLBACK', "$on_commit DELETE FROM quorum.keys; ROLLBACK", '');
	check(
		'a pending key exists',
		"$on_commit SELECT quorum.put('c', '3') < 0; $insert VALUES ('c', '4'); COMMIT",
		't 23505');
	for my $statement ("UPDATE quorum.keys SET value = 'x'", "$insert VALUES ('c', 'x')")
	{
		sql("SELECT quorum.delete('c')");
		my $session = $cluster->session_on($node);
		$cluster->send_to($session, "$on_commit $statement; SELECT 'collected';");
		ok($cluster->hear($session, qr/collected/), "$place: $statement is pending");
		sql("SELECT quorum.put('a', 'other'), quorum.put('c', 'other')");
		$cluster->send_to($session, 'COMMIT;');
		ok( $cluster->hear($session, qr/could not commit, because keys/),
			'and fails at the commit if the key has changed');
		$cluster->close_session($session);
	}
	return;
}

# What Django and SQLAlchemy send.  save() assigns all columns, also those that it has not read again.
sub object_mappers
{
	my $save = sub {
		qq{UPDATE "quorum"."keys" SET $_[0] WHERE "quorum"."keys"."key" = '$_[1]';\n\\echo :ROW_COUNT\n};
	};
	check(
		'a new object is saved twice',
		$save->(q{"value" = '3', "mod_revision" = NULL}, 'c')
		  . q{INSERT INTO "quorum"."keys" ("key", "value", "mod_revision") VALUES ('c', '3', NULL);}
		  . $save->(q{"value" = '4', "mod_revision" = NULL}, 'c'),
		'0 1',
		'a=1 b=2 c=4 +2');
	check(
		'an object with all columns is saved, but not with old ones',
		$save->(
			q{"value" = '2', "value_json" = '5'::jsonb, "mod_revision" = :before, "version" = 1, "lease" = 0,
			"key_bytes" = '\x62'::bytea, "value_bytes" = '\x32'::bytea}, 'b') x 2,
		'1 0 22023',
		'a=1 b=5 +1');
	check(
		'the revision as a version counter',
		"UPDATE quorum.keys SET value='x' WHERE quorum.keys.key = 'b'
		AND quorum.keys.mod_revision = :before RETURNING quorum.keys.mod_revision - :before;" x 2, '1',
		'a=1 b=x +1');
	return;
}

# A column is NULL where it cannot show the bytes.
sub hidden_bytes
{
	my $binary = q{SELECT FROM quorum.put('a'::bytea, '\xff'::bytea);};
	my $update = 'UPDATE quorum.keys SET';
	like(
		check(
			'nothing is computed from a value that is not text',
			"$binary $update value = value || 'x';
			$insert VALUES ('a', 'x') ON CONFLICT (key) DO UPDATE SET value = keys.value || excluded.value",
			'23502 23502',
			'a=\377 b=2 +1'),
		qr/HINT: .*value_bytes/,
		'the hint names the way');
	check(
		'nor from one that is not JSON, or from such a key',
		"SELECT FROM quorum.put('\\xff'::bytea, 'v'::bytea); $update value_json = value_json || '3';
		$update key = 'x' || key",
		'23502 23502',
		'a=1 b=2 \377=v +1');
	check(
		'but NULL may be written back',
		"$binary $update value = $_ WHERE key = 'a'",
		'', 'a=\377 b=2 +2')
	  for 'NULL', 'value', 'coalesce(NULL, value)',
	  q{(CASE WHEN key = 'a' THEN NULL ELSE 'x' END)::varchar(9)},
	  q{CASE key WHEN 'b' THEN 'x' ELSE value END},
	  q{v.n::text FROM (VALUES ('a', NULL::int), ('c', 1)) v (k, n) JOIN (VALUES ('a')) o (k) USING (k)};
	return;
}

sub barriers
{
	my ($sql) = @_;
	my $reads = 'SELECT reads FROM quorum.pg_stat_quorum';
	my $before = sql($reads);
	$node->safe_psql('postgres', $sql);
	return sql($reads) - $before;
}

my @places = ([ $cluster->node(1), 'member' ], [ $proxy, 'proxy' ]);
for (@places)
{
	($node, $place) = @$_;
	plain_statements();
	upserts();
	row_locks();
	locking_reads();
	refusals();
	transactions();
	object_mappers();
	hidden_bytes();

	my $twice =
	  "SELECT count(*) FROM quorum.keys UNION ALL SELECT count(*) FROM quorum.keys WHERE key = 'a'";
	is(barriers("SET pg_quorum.keys_consistency = serializable; $twice"),
		0, "$place: a serializable query does not ask the cluster");
	is(barriers($twice), 1, 'by default it asks once');
	is(barriers("DELETE FROM quorum.keys WHERE key = 'none'"), 1, 'and so does a change');
}

sql(<<'SQL');
SELECT quorum.user_add('root', 'Secret1!'), quorum.user_grant_role('root', 'root');
SELECT quorum.user_add('app', 'Secret1!'), quorum.role_add('r'), quorum.user_grant_role('app', 'r');
SELECT quorum.role_grant_permission('r', 'readwrite', 'a'), quorum.role_grant_permission('r', 'read', 'b');
SELECT quorum.auth_enable();
SQL
for (@places)
{
	($node, $place) = @$_;
	check(
		'the permissions of the store',
		"DELETE FROM quorum.keys; $insert VALUES ('c', '3'); $insert VALUES ('b', '3') ON CONFLICT DO NOTHING;
		$on_commit UPDATE quorum.keys SET value = 'x'; COMMIT; UPDATE quorum.keys SET value = 'y' WHERE key = 'a'",
		'42501 42501 42501 42501', 'a=y b=2 +1');
}

$proxy->stop;
$cluster->stop;
done_testing();
