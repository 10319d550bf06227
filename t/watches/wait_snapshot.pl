# quorum.wait() holds no snapshot while it waits, unless its statement or its transaction needs one:
# on a member, in its other databases, on a proxy, and on the proxy's standby.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/wait_snapshot.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use QuorumNode;
use Test::More;
use Timeout 'happens_within';

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

# Both modules wrap the executor, and look at the query when it has ended.
my $conf = <<'CONF';
shared_preload_libraries = 'pg_quorum, pg_stat_statements, auto_explain'
auto_explain.log_min_duration = 20
auto_explain.log_analyze = on
auto_explain.log_verbose = on
listen_addresses = '127.0.0.1'
autovacuum = off
wal_level = replica
max_wal_senders = 4
max_standby_streaming_delay = -1
CONF
my $cluster = QuorumCluster->new('snapshot', members => 1, conf => $conf)->start;
my $member = $cluster->node(1);
my $proxy = $cluster->start_proxy($conf);
my $writer = IdleSession->new($cluster, 1);

my $objects = <<'SQL';
CREATE TABLE orders AS SELECT 1 AS id;
CREATE FUNCTION stable_count() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM orders); END';
CREATE FUNCTION volatile_count() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM orders); END';
CREATE FUNCTION volatile_text() RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN ''''; END';
CREATE VIEW next_change AS SELECT * FROM quorum.wait('k', since => quorum.revision());
CREATE FUNCTION next_value() RETURNS text LANGUAGE plpgsql AS
	'DECLARE e record; BEGIN FOR e IN SELECT * FROM next_change LOOP RETURN e.value; END LOOP; END';
SQL
$member->safe_psql('postgres',
	"CREATE DATABASE other; ALTER DATABASE other SET quorum.prefix = 'other/'");
$member->safe_psql('other', "CREATE EXTENSION pg_quorum; $objects");
$_->safe_psql('postgres', $objects) for $member, $proxy;

$proxy->backup('base');
my $standby = QuorumNode->new('standby');
$standby->init_from_backup($proxy, 'base', has_streaming => 1);
$standby->start;

my $WAIT = "quorum.wait('k', since => quorum.revision())";

sub session_in
{
	my ($node, $database) = @_;
	return IdleSession->on_port($node->port, $cluster->superuser, $database // 'postgres');
}
sub message { my ($type, $body) = @_; return pack('aN', $type, 4 + length $body) . $body }

# Two keys in one revision, for each prefix
sub put_keys
{
	return $writer->sql(
		"SELECT quorum.put(p || 'k', 'v'), quorum.put(p || 'k2', 'w') FROM unnest('{other/, \"\"}'::text[]) p"
	);
}

my %observers = map { $_->name => session_in($_) } $member, $proxy, $standby;

sub count_sessions
{
	my ($node, $condition) = @_;
	return $observers{ $node->name }->sql(
		"SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'
		AND pid <> pg_backend_pid() AND $condition");
}

# Return when the member's session sleeps in the wait.  Its other waits end at once.
sub await_sleep
{
	my $seen = 0;
	return $cluster->wait_until(
		'the session waits',
		sub {
			$seen = count_sessions(
				$member,
				"state = 'active' AND wait_event_type = 'Extension' AND datname = 'postgres'
			AND query !~ '^SELECT quorum.revision' AND query_start < clock_timestamp() - interval '50 ms'"
			) ? $seen + 1 : 0;
			$seen > 1;
		});
}

sub snapshots { my ($node) = @_; return count_sessions($node, 'backend_xmin IS NOT NULL') }

sub holds_none
{
	my ($node, $name) = @_;
	await_sleep();
	return ok(happens_within(2, sub { snapshots($node) + snapshots($member) == 0 }),
		"$name holds no snapshot");
}

# What comes first, the statement that waits, and its last value
my @without = (
	[ 'a plain call', '', "SELECT value FROM $WAIT", 'v' ],
	[ 'a call in the select list', '', "SELECT ($WAIT).value", 'v' ],
	[
		'an aggregate',
		'',
		"WITH e AS MATERIALIZED (SELECT * FROM $WAIT) SELECT json_agg(value ORDER BY key) FROM e LIMIT 1",
		'["v"]'
	],
	[
		'a join', '',
		"SELECT value || n FROM $WAIT JOIN (VALUES ('k', 1), ('l', 2)) v (key, n) USING (key)",
		'v1'
	],
	[ 'a subquery', '', "SELECT (SELECT value FROM $WAIT)", 'v' ],
	[ 'a view', '', 'SELECT value FROM next_change', 'v' ],
	[ 'a volatile function', '', "SELECT volatile_count() FROM $WAIT", 1 ],
	[
		'a transaction block',
		'BEGIN; SELECT FROM orders; SAVEPOINT s',
		"SELECT value FROM $WAIT", 'v'
	],
	[ 'a cursor', "BEGIN; DECLARE c CURSOR FOR SELECT value FROM $WAIT", 'FETCH ALL c', 'v' ],
	[ 'EXECUTE', "PREPARE p (text) AS SELECT value || \$1 FROM $WAIT", "EXECUTE p ('!')", 'v!' ],);

# These get a new row in "orders" while they wait, and must not see it.
my @with = (
	[ 'a table', '', "SELECT (SELECT count(*) FROM orders WHERE value = 'v') FROM $WAIT", 1 ],
	[ 'a stable function', '', "SELECT stable_count() FROM $WAIT", 1 ],
	[ 'a value that may be in a table', '', "SELECT volatile_text() || value FROM $WAIT", 'v' ],
	[ 'a calling function', '', "SELECT count(*) FROM orders WHERE next_value() = 'v'", 1 ],
	[
		'REPEATABLE READ',
		'BEGIN ISOLATION LEVEL REPEATABLE READ',
		"SELECT volatile_count() FROM $WAIT",
		1
	],);

for my $place (
	[ 'member', $member ],
	[ 'other database', $member, 'other' ],
	[ 'proxy', $proxy ],
	[ 'standby', $standby ])
{
	my ($where, $node, $database) = @$place;
	my $session = session_in($node, $database);
	my $tables = session_in($node == $standby ? $proxy : $node, $database);

	for my $form (@without)
	{
		my ($name, $before, $statement, $value) = @$form;
		$session->sql($before);
		$session->begin($statement);
		holds_none($node, "$where: $name");
		put_keys();
		is($session->result, $value, "$where: $name has its result");
		$session->sql('COMMIT') if $before =~ /^BEGIN/;
	}

	for my $form ($node == $standby ? () : @with)
	{
		my ($name, $before, $statement, $value) = @$form;
		$session->sql($before);
		$session->begin($statement);
		await_sleep();
		is(snapshots($node), 1, "$where: $name keeps the snapshot");
		$tables->sql('INSERT INTO orders VALUES (2)');
		put_keys();
		is($session->result, $value, "$where: and its view of the tables");
		$session->sql('COMMIT') if $before =~ /^BEGIN/;
		$tables->sql('DELETE FROM orders WHERE id = 2');
	}

	# As a driver does it: a named portal in a transaction block, which gives one row at a time
	my $one_row = message('E', pack('Z*N', 'rows', 1)) . message('S', '');
	$session->sql('BEGIN');
	$session->{raw}->send(
		message(
			'P',
			pack('Z*Z*n',
				'',
				"SELECT value FROM quorum.wait('k', prefix => true, since => quorum.revision())", 0)
		  )
		  . message('B', pack('Z*Z*nnn', 'rows', '', 0, 0, 0))
		  . $one_row);
	holds_none($node, "$where: the extended protocol");
	put_keys();
	is($session->result, 'v', "$where: the portal gives its first row");
	$session->{raw}->send($one_row);
	is($session->result, 'w', "$where: and later the second");
	$session->sql('COMMIT');

	for my $statement ("SELECT FROM $WAIT", "EXECUTE p ('')")
	{
		$session->sql('BEGIN; SAVEPOINT s');
		$session->begin($statement);
		await_sleep();
		$observers{ $node->name }->sql('SELECT pg_cancel_backend(' . $session->pid . ')');
		like(eval { $session->result } // $@, qr/57014/, "$where: a wait is canceled");
		$session->result;
		is($session->sql('ROLLBACK TO s; SELECT count(*) FROM orders; COMMIT'),
			1, "$where: and the transaction goes on");
	}
	is( $session->sql(
			"SELECT count(*) FROM quorum.wait('k', since => quorum.revision(), timeout => '10 ms')"
		),
		0,
		"$where: a wait times out");

	$session->begin("SELECT FROM $WAIT");
	await_sleep();
	if ($node == $standby)
	{
		$tables->sql($_)
		  for 'UPDATE orders SET id = 3', 'VACUUM (TRUNCATE off) orders',
		  'INSERT INTO orders VALUES (4)';
		ok( happens_within(15, sub { $observers{standby}->sql('SELECT sum(id) FROM orders') == 7 }),
			'the standby replays a VACUUM beside a wait');
	}
	$observers{ $node->name }->sql('SELECT pg_terminate_backend(' . $session->pid . ')');
	put_keys();
	$cluster->wait_until(
		'the session has ended',
		sub {
			count_sessions($node, 'pid = ' . $session->pid) +
			  count_sessions($member, "state = 'active'") == 0;
		});
}

unlike(
	slurp_file($_->logfile),
	qr/WARNING:.*(snapshot|not closed)|terminated by signal/i,
	$_->name . ' has leaked nothing, and not crashed') for $member, $proxy, $standby;
like(
	slurp_file($member->logfile),
	qr/Function Scan on quorum\.wait .*actual/,
	'auto_explain has described a wait');

$_->stop for $standby, $proxy;
$cluster->stop;
done_testing();
