# quorum.prefix: one application runs without a prefix, and then with several, on a member, in
# its other databases and on a proxy.  All see the same, whatever the others have left behind.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/prefixes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Watchers;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $cluster =
  QuorumCluster->new('prefixes', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $member = $cluster->node(1);
my $proxy = $cluster->start_proxy;

# Results and errors of statements
sub on
{
	my ($node, $database, $sql) = @_;
	my ($out, $err) = ('', '');
	$node->psql(
		$database, $sql,
		stdout => \$out,
		stderr => \$err,
		on_error_stop => 0,
		timeout => 300);
	return join("\n", grep { $_ ne '' } $out, $err =~ /(?:ERROR|FATAL):  (.*)/g);
}
sub store { my ($sql) = @_; return $cluster->sql(1, $sql) }

# As docs/use/prefixes.md sets it up
for my $node ($member, $proxy)
{
	$node->safe_psql(
		'postgres', q{
		CREATE ROLE app LOGIN SUPERUSER; CREATE ROLE plain LOGIN IN ROLE quorum_writer;
		ALTER ROLE app SET quorum.prefix = '@/{database}/';
		CREATE DATABASE "test/app"} =~ s/@/$node == $member ? 'member' : 'proxy'/er);
	$node->safe_psql('test/app', 'CREATE EXTENSION pg_quorum');
}
sub as_app { my ($node, $database) = @_; return $node->connstr($database) . ' user=app' }

# ---------------------------------------------------------------------------
# Every function and view
# ---------------------------------------------------------------------------

my $application = <<'SQL';
SET pg_quorum.commit_mode = immediate;
SELECT quorum.revision() AS r \gset
SELECT quorum.count('', prefix => true), (SELECT count(*) FROM quorum.locks), (SELECT count(*) FROM quorum.leases);
SELECT quorum.put('a', '1') - :r, quorum.put_if_absent('b', '2'), quorum.cas('c', 0, '3'), quorum.increment('n');
SELECT quorum.put('\xff'::bytea, 'binary') - :r, quorum.put('\x00'::bytea, 'first') - :r;
SELECT key, value FROM quorum.swap('a', '4');
SELECT quorum.get('a'), (quorum.get_kv('b')).key;
SELECT key, value FROM quorum.range('a', 'c');
SELECT key FROM quorum.range('\x6e'::bytea, '\x00'::bytea);
SELECT key FROM quorum.range('\xff'::bytea, prefix => true);
SELECT key FROM quorum.range(''::bytea, prefix => true, descending => true);
SELECT key FROM quorum.scan_keys();
SELECT key, key_bytes FROM quorum.keys ORDER BY key_bytes;
SELECT key FROM quorum.keys WHERE key > 'a' AND key <= 'c' ORDER BY key DESC;
SELECT min(key), max(key) FROM quorum.keys WHERE key ^@ 'b' OR key = 'n';
SELECT key FROM quorum.keys WHERE key IN ('', 'a', 'z');
SELECT k.value FROM unnest('{a,b,z}'::text[]) AS u LEFT JOIN quorum.keys AS k ON k.key = u ORDER BY u;
SELECT count(*) FROM quorum.keys WHERE key < repeat('c', 5000) AND key > repeat('a', 5000);
SELECT type, key FROM quorum.history('a', 'c');
SELECT type, key FROM quorum.audit('a', 'c');
SELECT key, author IS NOT NULL FROM quorum.blame('a', 'c');
SELECT quorum.put('undone', 'v') AS u \gset
SELECT type, key FROM quorum.diff('', :u - 1);
SELECT quorum.revert('', :u - 1) AS undo \gset
SELECT type, key FROM quorum.changes(0, 'a', prefix => true);
SELECT type, key FROM quorum.wait('b', since => 1);
SELECT succeeded, jsonb_path_query_array(responses, 'strict $.**.key') FROM quorum.txn(
	ARRAY[quorum.if_exists('a'), quorum.if_absent('t'), quorum.if_value('b', '=', '2'), quorum.if_version('c', '=', 1),
		quorum.if_lease('', '=', 0, prefix => true), quorum.if_create_revision('', '>', :r, prefix => true),
		quorum.if_mod_revision('a', '>', :r)],
	ARRAY[quorum.op_put('a', '5', prev_kv => true), quorum.op_txn(ARRAY[quorum.if_absent('t')],
		ARRAY[quorum.op_put('t', '6'), quorum.op_delete('c', prev_kv => true), quorum.op_range('a', 'u')], '{}')]);
SELECT quorum.txn('{"success": [{"request_range": {"key": "YQ==", "range_end": "AA=="}}]}') #>> '{responses,0,response_range,kvs,0,key}';
SELECT quorum.op_put('a', 'b');
SELECT quorum.delete('b'), (SELECT key FROM quorum.delete_returning('t'));
SELECT quorum.put_sequential('q/', 'v') ~ '^q/\d+$';
BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit;
SELECT quorum.put('p', '7'), quorum.increment('n'), quorum.get('p'), quorum.count('', prefix => true);
SELECT key FROM quorum.keys WHERE key BETWEEN 'n' AND 'p' ORDER BY key;
COMMIT;
INSERT INTO quorum.keys (key, value) VALUES ('i', '1'), ('j', '2') RETURNING key;
UPDATE quorum.keys SET value = '3' WHERE key = 'i' RETURNING key, value;
DELETE FROM quorum.keys WHERE key BETWEEN 'j' AND 'k' RETURNING key;
SELECT quorum.lease_grant(3600) AS l \gset
SELECT quorum.put('leased', 'v', :l) > 0, quorum.lease_keepalive(:l), quorum.lease_keepalive_many(ARRAY[:l]), (quorum.lease_ttl(:l)).keys;
SELECT id = :l, keys FROM quorum.leases;
SELECT quorum.lease_revoke(quorum.lease_grant(3600));
SELECT quorum.acquire('job', 'me', '1h') AS t \gset
INSERT INTO quorum.fence VALUES ('job', :t);
SELECT quorum.assert_token('job', :t) = :t, quorum.renew('job', :t) > '0', quorum.release('short', quorum.acquire('short', 'me', '1h'));
SELECT quorum.once('mail'), quorum.confirm('topic', 'me', 1, '1h');
DO $$ DECLARE a jsonb; BEGIN
	WHILE a -> 3 IS NULL LOOP
		a := quorum.poll('{"items": [{"lock": "cA==", "holder": "cA==", "ttl_ms": 3600000}, {"key": "cQ==", "ttl_ms": 3600000},
			{"leader": "cA=="}, {"watch": {"key": "cQ==", "latest": true}}]}')::jsonb -> 'items';
	END LOOP;
	RAISE NOTICE '% % %', a #> '{0, admitted}', a #> '{2, holder}', a #> '{3, events, 0, kv, key}';
END $$;
SELECT quorum.poll('{"once": {"key": "cg==", "holder": "cg=="}}');
SELECT * FROM quorum.wait_confirmed('topic', 2, '0s');
SELECT quorum.session_lease('1h') <> 0;
SELECT quorum.lock('l1') > 0, quorum.try_lock('l2') > 0, quorum.semaphore_acquire('s1', 2) > 0, quorum.campaign('e1', 'me') > 0;
CALL quorum.wait_lock('l3') \gset
CALL quorum.wait_leadership('e2', 'me') \gset
CALL quorum.wait_semaphore('s2', 2) \gset
SELECT quorum.proclaim('e1', 'still') > 0, key ~ '^e1/', value FROM quorum.leader('e1');
SELECT name FROM quorum.locks ORDER BY name;
SELECT quorum.unlock('l1'), quorum.resign('e1'), quorum.semaphore_release('s1');
SELECT quorum.end_session_lease();
SELECT quorum.put('', 'empty');
SELECT quorum.lock('');
SELECT quorum.lock('job', '0s');
SQL

# Their subject is the whole store or the cluster, or they touch nothing
my $keyless = join(
	'|', qw(
	  alarm_disarm as_jsonb as_text assess auth_\w+ check compact compacted_revision compare_\w+ defragment diagnose discard_import export
	  get_(?:alarms|applications|members|roles|stat\w*|users) hash_kv import\w* \w+_handler join_cluster leave member_\w+ move_leader new_cluster
	  op_(?:in|out|recv|send) peer_hash pull raft_stream read_barrier recode rejoin role_\w+ skip_replicated_row stat_reset user_\w+
	  apply_logins login_\w+ logins retention revision_at set_retention restore_dump_row assert_inserted_token
	  alarms applications members mvcc pg_stat_\w+ raft_log roles status users named_watch proxy));

# Behind a view or a table, or tested further down
my $elsewhere =
  'scan_(?:leases|locks|watches)|watch|unwatch|create_watch|drop_watch|watch_stream|watches|write_keys|lock_row|unlock_rows|count_keys|last_commit_revision';
my @names = split(
	/\n/,
	store(
		q{SELECT proname FROM pg_proc WHERE pronamespace = 'quorum'::regnamespace
	UNION SELECT relname FROM pg_class WHERE relnamespace = 'quorum'::regnamespace AND relkind IN ('r', 'v', 'f')}
	));
is( join(' ', sort grep { !/^(?:$keyless|$elsewhere)$/ && $application !~ /quorum\.$_\b/ } @names),
	'',
	'each function and view is used by the application, or has no keys');

sub run_application
{
	my ($conninfo) = @_;
	my $session = $cluster->session_on($conninfo);
	$cluster->send_to($session, "$application\\echo END");
	$cluster->hear($session, qr/^END$/m, 300);
	$cluster->close_session($session);
	return $session->{out} =~ s{"job/[0-9a-f]+"}{"job/LEASE"}r;
}

my $expected = run_application($member->connstr('postgres'));
note($expected);
is(scalar(() = $expected =~ /ERROR/g), 3, 'without a prefix, only the last three statements fail');
my @places = (
	[ $member, 'postgres', 'member/postgres/' ],
	[ $member, 'test/app', 'member/test%2Fapp/' ],
	[ $proxy, 'postgres', 'proxy/postgres/' ],
	[ $proxy, 'test/app', 'proxy/test%2Fapp/' ]);
for my $place (@places)
{
	my ($node, $database, $prefix) = @$place;
	my $before = store('SELECT quorum.revision()');
	is(run_application(as_app($node, $database)),
		$expected, "$prefix: the application sees the same");
	is( store(
			"SELECT bool_and(position('$prefix' IN key) = 1) FROM quorum.changes($before, ''::bytea, prefix => true)"
		),
		't',
		"$prefix: all that it has changed has the prefix");
}

# ---------------------------------------------------------------------------
# Leases
# ---------------------------------------------------------------------------

my $lease = store("SELECT lease FROM quorum.get_kv('leased')");
is( on( $proxy, 'postgres',
		qq{SET quorum.prefix = 'x/'; SELECT quorum.lease_keepalive_many('{$lease}');
	SELECT quorum.lease_revoke($lease);\n SELECT quorum.lease_ttl($lease);\n SELECT quorum.lease_keepalive($lease)}
	),
	join("\n", '{NULL}', ('lease does not exist') x 3),
	'the lease of another application is not found');
like(
	on( $member,
		'postgres',
		"SET quorum.prefix = 'x/'; SELECT quorum.put('k', 'v', $lease); SELECT quorum.lease_revoke($lease)"
	),
	qr/also has keys outside/,
	'nor revoked if it has keys of both');
like(
	on($member, 'postgres', "SET quorum.prefix = 'x/'; SELECT quorum.lease_grant(60, 42)"),
	qr/cannot choose the id/,
	'ids are not chosen');

# ---------------------------------------------------------------------------
# Watches keep the prefix with which they began
# ---------------------------------------------------------------------------

sub keys_heard
{
	my ($session) = @_;
	return join(' ', $session->{out} =~ /"key(?:_base64)?": "(.*?)"/g);
}

sub hear_last
{
	my ($session) = @_;
	return $cluster->wait_until('the last event',
		sub { $cluster->send_to($session, 'SELECT;'); $session->{out} =~ /last"/ });
}

sub write_events
{
	my ($prefix) = @_;
	return store(
		"SET pg_quorum.commit_mode = immediate; SELECT quorum.put('w', 'other'); SET quorum.prefix = '$prefix'; SELECT quorum.put('w', '1'), quorum.put('\\x77ff'::bytea, '2'),
		quorum.put('wide', repeat('v', 9000)), quorum.put('wlast', '3')");
}

for my $node ($member, $proxy)
{
	my $name = $node->name;
	my %sessions = map { $_ => $cluster->session_on($node) } qw(watch named plain);
	$cluster->send_to($sessions{watch},
		"SET quorum.prefix = '$name/'; SELECT quorum.watch('w', prefix => true); SET quorum.prefix = 'y/';\n\\echo ready"
	);
	$cluster->send_to($sessions{named},
		"SET quorum.prefix = '$name/'; SELECT quorum.create_watch('named', '', prefix => true); LISTEN named;\n\\echo ready"
	);
	$cluster->send_to($sessions{plain},
		"SELECT quorum.watch('$name/', prefix => true);\n\\echo ready");
	$cluster->hear($_, qr/ready/) for values %sessions;
	is( on( $node, 'postgres',
			"SET quorum.prefix = '$name/'; SELECT key_bytes, range_end_bytes FROM quorum.watches ORDER BY 1;
		SET quorum.prefix = 'y/'; SELECT count(*) FROM quorum.watches; SELECT quorum.drop_watch('named')"
		),
		qq{\\x00|\\x00\n\\x77|\\x78\n0\nwatch "named" does not exist},
		"$name: a session sees and drops only the watches of its prefix");
	write_events("$name/");
	hear_last($_) for values %sessions;
	is(keys_heard($sessions{$_}), 'w d/8= wide wlast', "$name: $_") for qw(watch named);
	like(
		keys_heard($sessions{plain}),
		qr{^$name/w \S+ $name/wide $name/wlast$},
		"$name: a watch without a prefix gets the whole keys");
	$cluster->close_session($_) for values %sessions;
}

$proxy->restart;
my $listener = $cluster->session_on($proxy);
$cluster->send_to($listener, "LISTEN named;\n\\echo ready");
$cluster->hear($listener, qr/ready/);
store("SELECT quorum.put('proxy/really last', '')");
$cluster->wait_until('the event',
	sub { $cluster->send_to($listener, 'SELECT;'); $listener->{out} =~ /really last/ });
like($listener->{out}, qr/"key": "really last"/, 'a named watch has its prefix after a restart');
$cluster->close_session($listener);

my $notifier = q{FROM pg_stat_activity WHERE backend_type ~ '^pg_quorum (notifier|relay)$'};
for my $place (@places)
{
	my ($node, $database, $prefix) = @$place;
	my $first = store("SELECT quorum.put('${prefix}w0', '')");
	my $stream = Watchers->new(as_app($node, $database),
		1, "CALL quorum.watch_stream('w', prefix => true, start_revision => $first)");
	my $watches = Watchers->new(as_app($node, $database),
		2, "SELECT quorum.watch('w', prefix => true, start_revision => $first)");
	write_events($prefix);
	for my $case ([ 'a stream', $stream, 0 ], [ 'a watch', $watches, 0 ],
		[ 'another one', $watches, 1 ])
	{
		my ($name, $watchers, $n) = @$case;
		$watchers->heard_until(sub { $watchers->payloads($n) >= 5 });
		is( join(' ', map { $_->{key} // $_->{key_base64} } $watchers->events($n)),
			'w0 w d/8= wide wlast',
			"$prefix: $name");
	}
	if ($database ne 'postgres')
	{
		is( on( $node,
				$database,
				"SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND backend_type ^@ 'pg_quorum'"
			),
			0,
			"$prefix: no worker is connected to the database");
		is(on($node, 'postgres', "SELECT pg_terminate_backend(pid) $notifier"),
			't', "$prefix: one worker serves the server");
		store("SELECT quorum.put('${prefix}w', 'again')");
		$watches->heard_until(sub { $watches->payloads >= 6 });
		is(join(' ', map { $_->{value} } splice(@{ [ $watches->events ] }, 5)),
			'again', "$prefix: the next one goes on where that has ended");
	}
	$_->finish for $stream, $watches;
}

# ---------------------------------------------------------------------------
# A prefix that changes
# ---------------------------------------------------------------------------

for my $place (@places[ 0 .. 2 ])
{
	my ($node, $database, $prefix) = @$place;
	is( on( $node, $database,
			qq{SET quorum.prefix = '${prefix}1/'; SELECT quorum.session_lease('1h') <> 0, quorum.lock('held') > 0;
		SET quorum.prefix = '${prefix}2/'; SELECT quorum.unlock('held');
		BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; SELECT quorum.put('k', '2');
		SAVEPOINT s; SET LOCAL quorum.prefix = '${prefix}3/'; SELECT quorum.put('k', '3'); ROLLBACK TO s; SELECT quorum.get('k');
		SET LOCAL quorum.prefix = '${prefix}1/'; SELECT quorum.put('k', '1'); COMMIT; SELECT quorum.get('k');
		BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; SELECT quorum.put('k', 'no');
		SET LOCAL quorum.prefix = '${prefix}1/'; SELECT quorum.get('k'); ROLLBACK;
		SET quorum.prefix = '${prefix}1/'; SELECT quorum.get('k'), quorum.unlock('held')}) =~ tr/\n/ /sr,
		't|t f -1000000 -1000000 2 -1000000 2 -1000000 1 1|t',
		"$prefix: locks and pending writes stay where they were made");
	like(
		on( $node, $database, q{SET quorum.prefix = 'a/'; DO $$ DECLARE t bigint; BEGIN
		SET LOCAL quorum.prefix = 'b/'; CALL quorum.wait_lock('l', NULL, t); END $$}),
		qr/has changed during the statement/,
		"$prefix: a procedure does not lose SET LOCAL");
}
my $cursor =
  q{BEGIN; SET LOCAL quorum.prefix = 'proxy/postgres/'; DECLARE c CURSOR FOR SELECT key FROM quorum.keys WHERE key = 'p';
	SET LOCAL quorum.prefix = 'y/'; FETCH c};
is(on($member, 'postgres', $cursor), 'p', 'a cursor keeps its prefix');
like(on($proxy, 'postgres', $cursor), qr/has changed during the statement/, 'or fails, on a proxy');

# ---------------------------------------------------------------------------
# Who may, and what is refused
# ---------------------------------------------------------------------------

like(
	on($member, 'postgres', "SET quorum.prefix = '$_'"),
	qr/invalid value for parameter/,
	"the prefix \"@{[ substr($_, 0, 12) ]}\" is refused"
) for 'app', '{user}/', '{database}', 'a b/', 'a"/', "\xc3\xa4/", 'a' x 600 . '/';
like(
	on($member, 'postgres', "SET ROLE plain; SET quorum.prefix = 'a/'"),
	qr/permission denied to set/,
	'a role cannot choose its prefix');
like(
	on($member, 'test/app', "SELECT quorum.put('a', 'test')"),
	qr/does not serve this database/,
	'another database needs a prefix');
like(
	on($member, 'test/app', "SELECT quorum.watch('a')"),
	qr/does not serve this database/,
	'also for a watch');
my $create_watch = "SET quorum.prefix = 'a/'; SELECT quorum.create_watch('own', 'own') > 0";
like(
	on($member, 'test/app', $create_watch),
	qr/only in the database "postgres"/,
	'it has no named watches');
$proxy->safe_psql('postgres', q{ALTER DATABASE "test/app" SET quorum.prefix = 'a/'});
is(on($proxy, 'test/app', $create_watch), 't', 'but any database of a proxy has');
my @listeners = map {
	Watchers->new($proxy->connstr($_), 1,
		"SET quorum.prefix = 'a/'; LISTEN own; SELECT quorum.watch('then')")
} 'test/app', 'postgres';
store("SELECT quorum.put('a/own', ''); SELECT quorum.put('a/then', '')");
for my $case ([ 'own then', 'its sessions hear them' ], [ 'then', 'those of others do not' ])
{
	my $session = shift @listeners;
	$session->heard_until(
		sub {
			grep { /"then"/ } $session->payloads;
		});
	is(join(' ', map { $_->{key} } $session->events), $case->[0], $case->[1]);
	$session->finish;
}

store(
	q{SELECT quorum.user_add('root', 'secret'), quorum.role_add('root'), quorum.user_grant_role('root', 'root'),
	quorum.user_add('plain', 'secret'), quorum.role_add('a'), quorum.user_grant_role('plain', 'a'), quorum.user_map('plain', 'plain');
	SET quorum.prefix = 'ignored/'; SELECT quorum.role_grant_permission('a', 'readwrite', 'a/', prefix => true), quorum.auth_enable()}
);
like(
	on( $member, 'test/app',
		q{SET quorum.prefix = 'a/'; SET ROLE plain; SELECT quorum.put('k', 'v') > 0;
	RESET ROLE; SET quorum.prefix = 'b/'; SELECT quorum.put('k', 'v') > 0; SET ROLE plain; SELECT quorum.get('k')}
	),
	qr/^t\nt\npermission denied/,
	'there, the permissions of the current role apply to the whole keys');
like(
	on($member, 'test/app', q{SET quorum.prefix = 'b/'; SET ROLE plain; SELECT quorum.watch('k')}),
	qr/^permission denied/,
	'also to a watch');
my $revoked = Watchers->new($member->connstr('test/app'),
	1, q{SET quorum.prefix = 'a/'; SET ROLE plain; SELECT quorum.watch('k')});
store("SELECT quorum.put('a/k', 'v')");
$revoked->heard_until(sub { $revoked->payloads >= 1 });
store('CREATE ROLE other IN ROLE quorum_reader');
is( on( $member,
		'test/app',
		join('',
			map { "SET ROLE $_; SELECT string_agg(key, ' ') FROM quorum.watches;" }
			  qw(plain other app))),
	"a/k\n\na/k",
	'a role sees there neither the watches of others, nor those of other databases');
store("SELECT quorum.role_revoke_permission('a', 'a/', prefix => true), quorum.put('a/k', 'v')");
$revoked->heard_until(sub { $revoked->payloads >= 2 });
is(join(' ', map { $_->{type} } $revoked->events),
	'PUT CANCELED', 'which ends when they are revoked');
$revoked->finish;
store('SELECT quorum.auth_disable()');

store(
	q{REVOKE CONNECT ON DATABASE postgres FROM PUBLIC; REVOKE EXECUTE ON FUNCTION quorum.get(text, bigint, boolean, interval) FROM quorum_writer}
);
my $as_plain = "SET quorum.prefix = 'a/'; SET SESSION AUTHORIZATION plain;";
is( on( $member, 'test/app',
		"$as_plain SELECT quorum.put('k', 'no'); SELECT quorum.watch('k'); TABLE quorum.keys"),
	join("\n", ('permission denied for database "postgres"') x 3),
	'the login needs CONNECT on the database of the store');
store('GRANT CONNECT ON DATABASE postgres TO plain');
is( on( $member, 'test/app',
		"$as_plain SELECT value FROM quorum.get_kv('k'); SELECT quorum.get('k')"),
	"v\npermission denied for function get",
	'and the role needs its privileges there');
store('GRANT EXECUTE ON FUNCTION quorum.get(text, bigint, boolean, interval) TO quorum_writer');

$proxy->append_conf('postgresql.conf',
	"pg_quorum.proxy_for = '" . $cluster->conninfo(1) . " user=plain'");
$proxy->restart;
is(on($proxy, 'postgres', "SET quorum.prefix = 'a/'; SELECT quorum.get('k')"),
	'v', 'the login of a proxy needs no privilege for a prefix');

# The prefix of the login comes first
store("ALTER ROLE plain SET quorum.prefix = 'login/{database}/'");
$proxy->safe_psql('postgres', 'CREATE ROLE bare LOGIN SUPERUSER');
for my $place (
	[ as_app($proxy, 'test/app'), 'proxy/test%2Fapp/' ],
	[ $proxy->connstr('postgres') . ' user=bare', '' ])
{
	my ($conninfo, $prefix) = ($place->[0], "login/postgres/$place->[1]");
	store("SELECT quorum.delete('login/', prefix => true)");
	my $before = store('SELECT quorum.revision()');
	is(run_application($conninfo), $expected, "$prefix: the application sees the same");
	is( store(
			"SELECT bool_and(position('$prefix' IN key) = 1) FROM quorum.changes($before, ''::bytea, prefix => true)"
		),
		't',
		"$prefix: all that it has changed has the prefix");
}
$proxy->stop;

# The second connection of another database logs in as a superuser
store(q{CREATE DATABASE latin TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'});
is( on( $member, 'latin',
		q{CREATE EXTENSION pg_quorum; CREATE ROLE U&"r\00f4le" IN ROLE quorum_reader;
	SET quorum.prefix = 'a/'; SET ROLE U&"r\00f4le"; SELECT quorum.get('k')}),
	'v',
	'it finds the role whatever the encodings are');
$member->append_conf('postgresql.conf',
	"max_connections = 60\nsuperuser_reserved_connections = 59");
$member->restart;
ok( $member->poll_query_until('test/app', "SET quorum.prefix = 'a/'; SELECT quorum.get('k')", 'v'),
	'it takes a reserved slot for a superuser');
like(
	on( $member, 'test/app',
		"SET quorum.prefix = 'a/'; SET SESSION AUTHORIZATION plain; SELECT quorum.get('k')"),
	qr/slots are reserved/,
	'but not for another role');

done_testing();
