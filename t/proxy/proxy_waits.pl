# Calls that wait for a long time behave on a proxy as on a member: snapshots, clients
# that go away, timeouts, and a stream whose member leaves the cluster.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_waits.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('waited', conf => "pg_quorum.request_timeout = '60s'")->start;
my $proxy = $cluster->start_proxy("max_prepared_transactions = 1");

sub px { return $proxy->safe_psql('postgres', $_[0]) }
sub waiters { my ($name, $n) = @_; return $cluster->wait_until("$n wait", sub { $cluster->sql(2, "SELECT waiters FROM quorum.locks WHERE name = '$name'") eq $n }) }

sub running
{
	my ($sql) = @_;
	my $session = $cluster->session_on($proxy, '-v', 'VERBOSITY=sqlstate');
	$cluster->send_to($session, $sql);
	return $session;
}

is(px(q{SELECT FROM quorum.session_lease('1h'); SELECT quorum.acquire('a', 'w', '1h') AS token \gset
	SELECT quorum.renew('a', :token) > '0', quorum.release('a', :token), quorum.once('job'), quorum.once('job');
	SELECT quorum.confirm('topic', 's', 1, '1h'), quorum.campaign('e', 'me') > 0, (quorum.leader('e')).value;
	SELECT quorum.wait_confirmed('topic', 2, '0')}), "t|t|t|f\nt|t|me\ns", 'locks without a session, confirmations, elections');

is(px(q{BEGIN READ ONLY; SELECT succeeded, quorum.txn('{}'::jsonb) ? 'header' FROM quorum.txn(ARRAY[quorum.if_exists('job')], NULL, NULL)}),
	't|t', 'a read-only transaction can call a txn() that only reads');
like(($proxy->psql('postgres', "BEGIN READ ONLY; SELECT quorum.txn(NULL, NULL, ARRAY[quorum.op_put('a', 'b')])"))[2],
	qr/read-only transaction/, 'but none that can write');

is(px(q{SELECT quorum.acquire('named', 'w#00000000-0000-4000-8000-00000000000a', '1h') AS token \gset
	SELECT quorum.acquire('named', 'w#00000000-0000-4000-8000-00000000000a') = :token, quorum.acquire('named', 'w') IS NULL;
	SELECT quorum.acquire('plain', 'w', '1h') > 0, quorum.acquire('plain', 'w') IS NULL;
	SELECT holder_name FROM quorum.locks WHERE name IN ('named', 'plain')}),
	"t|t\nt|t\nw\nw", 'only a call with the id of its attempt finds the lock of an earlier one');

my $token = px("CREATE TABLE t (i int); SELECT quorum.acquire('busy', 'w', '1h')");
my $procedure = running("SELECT FROM quorum.session_lease('1h');\nCALL quorum.wait_lock('busy');");
my $stream = running("CALL quorum.watch_stream('event');");
my $function = running("SELECT quorum.session_lease('1h'), quorum.campaign('busy', 'me');");
waiters('busy', 2);
is($proxy->psql('postgres', "SET statement_timeout = '120s'; CREATE INDEX CONCURRENTLY ON t (i)"), 0, 'CREATE INDEX CONCURRENTLY ends');
ok($cluster->hear($function, qr/40P01/), 'a function has given way to it');
ok(waiters('busy', 1), 'and has left the queue');
px("SELECT quorum.release('busy', $token)");
ok($cluster->hear($procedure, qr/^\d+$/m), 'a procedure has gone on waiting, and gets the lock');

for my $node ($cluster->node(1), $proxy)
{
	my $name = $node->name;
	like(($node->psql('postgres', "BEGIN; CALL quorum.wait_lock('block')"))[2], qr/cannot run inside a transaction block/,
		"$name refuses a procedure in a transaction block");
	$node->psql('postgres', qq{SET pg_quorum.commit_mode = on_commit; DO \$\$ DECLARE t bigint; BEGIN
		PERFORM quorum.put('$name/before', ''); CALL quorum.wait_lock('of $name', NULL, t);
		PERFORM quorum.put('$name/after', ''); RAISE 'no'; END \$\$});
	is(px("SELECT key FROM quorum.range('$name/', prefix => true)"), "$name/before", "$name commits in a procedure, even if the lock is free");
	is($node->safe_psql('postgres', qq{SELECT FROM quorum.session_lease('1h'); CREATE TABLE triggered (i int);
		CREATE FUNCTION locked() RETURNS trigger LANGUAGE plpgsql AS \$\$ BEGIN
			PERFORM quorum.lock('deferred $name'), quorum.unlock('deferred $name'); RETURN NULL; END \$\$;
		CREATE CONSTRAINT TRIGGER locked AFTER INSERT ON triggered INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION locked();
		DO \$\$ DECLARE t bigint; BEGIN INSERT INTO triggered VALUES (1); CALL quorum.wait_leadership('deferred $name', 1.5, NULL, t); END \$\$;
		SELECT (quorum.leader('deferred $name')).value}), '1.5', "$name runs deferred triggers before a procedure enters the queue");
}

is($proxy->psql('postgres', "SET pg_quorum.commit_mode = on_commit; BEGIN; SELECT quorum.get('a'); PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'"),
	0, 'a transaction that only reads begins none on the member');

my $cut = running("SET pg_quorum.commit_mode = on_commit; BEGIN; SELECT quorum.put('cut', ''), 'pending';");
$cluster->hear($cut, qr/pending/);
$cluster->sql($_, "SELECT pg_terminate_backend(pid, 120000) FROM pg_stat_activity WHERE state = 'idle in transaction'") for $cluster->members;
$cluster->send_to($cut, 'COMMIT;');
ok($cluster->hear($cut, qr/57P03/), 'a connection that has ended before COMMIT does not leave the outcome unknown');

my $gate = running("SELECT pg_advisory_lock(1), 'closed';");
$cluster->hear($gate, qr/closed/);
my $gone = running(q{SET pg_quorum.commit_mode = on_commit; DO $$ BEGIN PERFORM quorum.put('both', ''); INSERT INTO t VALUES (1);
	PERFORM pg_sleep(2.1), pg_advisory_xact_lock(1); END $$;});
$proxy->poll_query_until('postgres', "SELECT count(*) = 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted");
$cluster->close_session($_) for $gone, $gate;
is(px("SELECT FROM pg_advisory_lock(1); SELECT count(*), quorum.count('both') FROM t"), '1|1', 'tables and keys commit together after the client has gone');

my $dead = running("LISTEN noise; SELECT quorum.session_lease('1h'), quorum.lock('of the dead'); SELECT quorum.lock('busy');");
waiters('busy', 1);
$cluster->close_session($dead);
ok($cluster->wait_until('the lock is free', sub { px("NOTIFY noise; SELECT quorum.count('of the dead/', prefix => true)") == 0 }),
	'a session that is woken all the time notices that its client has gone');

my ($serving) = grep { $cluster->sql($_, "SELECT count(*) FROM pg_stat_activity WHERE query ^@ 'CALL quorum.watch_stream'") } $cluster->members;
my ($last, $other) = grep { $_ != $serving } $cluster->members;
$cluster->wait_until('the removal', sub { $cluster->try_sql($last, "SELECT quorum.member_remove(name) FROM quorum.members WHERE name = 'n$serving'; SELECT 1") });
ok($cluster->hear($stream, qr/57P03/), 'a stream ends with an error when its member is removed, since another one would miss events');

$cluster->wait_until('a leader', sub { $cluster->try_sql($last, 'SELECT quorum.revision()') });
my $watching = running("SELECT quorum.watch('event'), 'watching';");
$cluster->hear($watching, qr/watching/);
$cluster->sql($last, "ALTER SYSTEM SET pg_quorum.request_timeout = '1min'; ALTER SYSTEM SET log_statement = 'all'; SELECT pg_reload_conf()");
$cluster->node($_)->stop('immediate') for $serving, $other;
like(($proxy->psql('postgres', "SET pg_quorum.request_timeout = 123; SELECT quorum.get('a')"))[2], qr/within 123 ms/,
	'the member uses the request_timeout of the session');

$cluster->wait_until('the loss of the leader', sub { $cluster->sql($last, 'SELECT leader IS NULL FROM quorum.status') eq 't' });
$proxy->psql('postgres', "SET pg_quorum.request_timeout = 123; SELECT quorum.get('asked once')");
is(scalar(my @attempts = slurp_file($cluster->node($last)->logfile) =~ /parameters: .*'asked once'/gi), 1,
	'without a quorum, a call waits for one request_timeout, and not for one on each member');

$cluster->node($last)->poll_query_until('postgres', "SELECT count(*) > 0 FROM pg_stat_activity WHERE state = 'active' AND query ^@ 'SELECT quorum.pull' AND wait_event_type = 'Extension' AND query_start < now() - interval '1s'");
my $log_end = -s $cluster->node($last)->logfile;
$proxy->stop('fast');
my $attempts = () = slurp_file($cluster->node($last)->logfile, $log_end) =~ /LOG: .*SELECT quorum\.pull/g;
cmp_ok($attempts, '<=', 1, "the relay does not try each member again when the server shuts down ($attempts attempts)");

$cluster->stop('immediate');
done_testing();
