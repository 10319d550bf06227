# All that a statement can do with a table, on quorum.keys beside a plain table (test/isolation/features.txt),
# and the system columns of the extension's other tables.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/keys_features.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $cluster = QuorumCluster->new(
	'features',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\ndeadlock_timeout = '1h'")->start;
my %server = (
	member => $cluster->node(1),
	proxy => $cluster->start_proxy("pg_quorum.request_timeout = '60s'"));

sub compare
{
	my ($kind, $mode, $prefix) = @_;
	my $program = "$FindBin::RealBin/../../test/isolation/features.py";
	run_program("$kind, $mode, prefix '$prefix'",
		[ '/usr/bin/python3', $program, $mode, $prefix, $server{$kind}->connstr('postgres') ]);
	return;
}

sub error_of
{
	my ($sql) = @_;
	my (undef, undef, $error) = $server{member}->psql('postgres', $sql);
	return $error;
}

compare('member', 'immediate', '');
compare('proxy', 'on_commit', '');
my $outside = q{SELECT ctid, * FROM quorum.keys WHERE NOT key ^@ 'p/'};
my $before = $cluster->sql(1, $outside);
compare('member', 'on_commit', 'p/');
compare('proxy', 'immediate', 'p/');
is($server{proxy}->safe_psql('postgres', $outside),
	$before, 'keys outside the prefix are untouched, and have their ctid on a proxy too');

my ($host, $port) = ($server{member}->host, $server{member}->port);
$server{proxy}->safe_psql('postgres', <<"SQL");
SELECT quorum.delete('', prefix => true), quorum.put('a', '1'), quorum.put('b', '2'), quorum.put('c', '3');
CREATE EXTENSION postgres_fdw;
CREATE SERVER member FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '$host', port '$port', dbname 'postgres');
CREATE USER MAPPING FOR CURRENT_USER SERVER member;
CREATE FOREIGN TABLE remote (key text) SERVER member OPTIONS (schema_name 'quorum', table_name 'keys');
DELETE FROM remote WHERE key <> 'b' AND random() < 2;
SQL
is($cluster->sql(1, 'SELECT key FROM quorum.keys'), 'b', 'postgres_fdw deletes single rows');

my $trigger = 'CREATE TRIGGER b BEFORE UPDATE ON quorum.keys EXECUTE FUNCTION log_row()';
like(
	error_of("BEGIN; $trigger"),
	qr/triggers of quorum.keys apply only.*pg_dump omits/s,
	'a new trigger warns of other writers');

# These rows are the result of a search for a collision of the hash in keys_ctid.c.
$cluster->sql(1, q{SELECT quorum.put('c', '9e36dc8e5c2'), quorum.put('f', 'cfe469d4164')});
like(
	error_of(
		q{DELETE FROM quorum.keys WHERE ctid = (SELECT ctid FROM quorum.keys WHERE key = 'c')}),
	qr/have the same ctid\nHINT: .*column key/,
	'two rows with one ctid are refused');
is($cluster->sql(1, 'SELECT count(*) FROM quorum.keys'), 3, 'and stay');

for my $table (qw(quorum.mvcc quorum.raft_log))
{
	for my $query (
		"SELECT count(DISTINCT ctid) FROM $table",
		"SELECT xmin FROM $table",
		"CREATE TEMP VIEW v AS SELECT ctid AS id FROM $table; TABLE v UNION ALL TABLE v")
	{
		like(
			error_of($query),
			qr/no system column but tableoid\nHINT: +Identify/,
			"refused: $query");
	}
	is($cluster->sql(1, "SELECT DISTINCT tableoid::regclass FROM $table t WHERE t::text <> ''"),
		$table, "$table has tableoid and whole rows");
	is(error_of("UPDATE side SET n = 0 FROM $table"), '', 'and can be joined in a change');
	is(error_of("SELECT FROM side, $table LIMIT 1 FOR UPDATE OF side"), '', 'or with locked rows');
	like(
		error_of("SELECT FROM $table TABLESAMPLE BERNOULLI (0)"),
		qr/ERROR: +cannot/,
		'but not sampled');
}

$cluster->sql(1, <<'SQL');
CREATE ROLE limited IN ROLE quorum_writer;
SELECT quorum.role_add('only_b'), quorum.role_grant_permission('only_b', 'readwrite', 'b');
SELECT quorum.user_add('limited', 'secret'), quorum.user_grant_role('limited', 'only_b'), quorum.user_map('limited', 'limited');
SELECT quorum.role_add('root'), quorum.user_add('root', 'secret'), quorum.user_grant_role('root', 'root'), quorum.auth_enable();
SQL
is($cluster->sql(1, <<'SQL'), 'b', 'a cursor needs only the permission for its own keys');
SET ROLE limited;
BEGIN ISOLATION LEVEL REPEATABLE READ;
DECLARE c CURSOR FOR SELECT key FROM quorum.keys WHERE key = 'b';
FETCH c;
UPDATE quorum.keys SET value = 'new' WHERE key = 'b';
COMMIT;
SQL

$server{proxy}->stop;
$cluster->stop;
done_testing();
