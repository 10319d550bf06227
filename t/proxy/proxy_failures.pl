# A session of a proxy when its member fails, hangs or restarts, when its client
# goes away, and when a call is cancelled.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_failures.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections 'prevent_elections';
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Watchers;

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('served3', conf => "pg_quorum.request_timeout = '120s'")->start;
my $proxy = $cluster->start_proxy('autovacuum = off');

# During an election a new session would pass over n1.  This also gives its lease 75 s.
prevent_elections($cluster, leader => 2, timeout => '50s');

sub px { my ($sql) = @_; return $proxy->safe_psql('postgres', $sql) }

# Sessions of the proxy begin with the first member
sub session
{
	my $session = $cluster->session_on($proxy, '-v', 'VERBOSITY=verbose');
	$session->{pid} = ask($session, 'SELECT pg_backend_pid();');
	ask($session, "SELECT quorum.get('a');");
	return $session;
}

sub request { my ($session, $sql) = @_; $session->{out} = ''; $cluster->send_to($session, "$sql\n\\echo END"); return }
sub answer { my ($session) = @_; $cluster->hear($session, qr/^END$/m); return $session->{out} =~ s/\n?^END\n//mr }
sub ask { my ($session, $sql) = @_; request($session, $sql); return answer($session) }

sub is_free
{
	my ($lock) = @_;
	return $cluster->wait_until("lock $lock is free", sub { $cluster->sql(2, "SELECT quorum.try_lock('$lock') IS NOT NULL") eq 't' });
}
sub place_fault { my ($node, $name, $what) = @_; append_to_file($node->data_dir . "/fault.$name", $what); return }
sub is_stopped { my ($pid) = @_; return (eval { slurp_file("/proc/$pid/stat") } // '') =~ /\) T / }
sub waits_for { my ($lock) = @_; return $cluster->wait_until("a session waits for $lock", sub { $cluster->sql(2, "SELECT waiters FROM quorum.locks WHERE name = '$lock'") eq '1' }) }

# If the machine of the proxy fails, its locks must become free.
session();
ok($cluster->checks_clients_soon(1, "application_name ~ '^pg_quorum proxy'"), 'the sessions of a proxy are checked soon after the last sign of life');

$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('big/' || i, repeat('v', 20000))) FROM generate_series(1, 500) i");

# ---------------------------------------------------------------------------
# What was executed is not repeated
# ---------------------------------------------------------------------------

my $session = session();
my $reading = $cluster->sql(1, "SELECT pid FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy' ORDER BY backend_start DESC LIMIT 1");
place_fault($cluster->node(1), 'deferred', 'stop');
ask($session, "SET pg_quorum.request_timeout = '5s';");
request($session, "SELECT succeeded FROM quorum.txn(NULL, ARRAY[quorum.op_put('paid', '100'), quorum.op_range('big/', prefix => true)], NULL);");
$cluster->wait_until('its stop', sub { is_stopped($reading) });
my $locker = $cluster->session(1);
ask($locker, 'BEGIN; LOCK TABLE quorum.mvcc;');
kill('CONT', $reading);
like(answer($session), qr/08007/, 'a transaction whose result cannot be read');
ask($locker, 'COMMIT;');
$cluster->wait_until('the store is readable', sub { $cluster->try_sql(1, "SELECT quorum.get('paid')") });
is($cluster->current_sql(2, "SELECT count(*) FROM quorum.history('paid')"), '1', 'is not sent twice');

# New sessions would avoid the member that has held this call up.
$proxy->restart;

# ---------------------------------------------------------------------------
# Both kinds of writes in one transaction
# ---------------------------------------------------------------------------

is(px(q{BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; SELECT quorum.put('mode/1', 'a') > 0;
	SAVEPOINT s; SET LOCAL pg_quorum.commit_mode = immediate; SELECT quorum.put('mode/2', 'b') > 0; ROLLBACK TO s;
	SELECT quorum.put('mode/3', 'c') < 0; ROLLBACK;
	SELECT string_agg(key, ' ') FROM quorum.range('mode/', prefix => true)}) =~ s/.*\n//sr,
	'mode/2', 'a rollback keeps what was written immediately, and nothing else');

$cluster->sql(1, 'ALTER DATABASE postgres SET pg_quorum.commit_mode = on_commit');
is(px("SELECT quorum.put('mode/4', 'd') > 0"), 't', "the member's default mode does not apply to a proxy");
$cluster->sql(1, 'ALTER DATABASE postgres RESET pg_quorum.commit_mode');

# ---------------------------------------------------------------------------
# A repeated read begins anew
# ---------------------------------------------------------------------------

for my $from ("quorum.range('big/', prefix => true)", "quorum.keys WHERE key LIKE 'big/%'")
{
	$session = session();
	place_fault($proxy, 'proxy_rows', 'stop');
	request($session, "SELECT count(value), count(DISTINCT key) FROM $from;");
	$cluster->wait_until('its stop', sub { is_stopped($session->{pid}) });
	$cluster->sql(1, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy' AND state = 'active'");
	kill('CONT', $session->{pid});
	is(answer($session), '500|500', "each row once: $from");
	$cluster->close_session($session);
}

is(px("SELECT count(length(k.value)), count(DISTINCT k.key) FROM (VALUES ('big/'), ('big/1'), ('big/2')) p (prefix)
	CROSS JOIN LATERAL (SELECT * FROM quorum.keys WHERE key >= p.prefix AND key < 'big0' OFFSET 0) k"),
	$cluster->sql(1, "SELECT sum(quorum.count(k, 'big0')), 500 FROM unnest(ARRAY['big/', 'big/1', 'big/2']) k"), 'several scans of more than work_mem');

$session = session();
request($session, "SELECT key FROM quorum.wait('gap', since => quorum.revision(), timeout => '30s');");
my $waiter;
$cluster->wait_until('the wait', sub {
	$waiter = $cluster->sql(1, "SELECT pid FROM pg_stat_activity WHERE query LIKE '%FROM quorum.wait(%' AND wait_event_type = 'Extension'") });
$cluster->stop_asleep(1, $waiter);
$cluster->sql(2, "SELECT quorum.put('gap', '')");
kill($_, $waiter) for qw(TERM CONT);
is(answer($session), 'gap', 'a repeated wait() returns what has happened since the first call');
$cluster->close_session($session);

# ---------------------------------------------------------------------------
# A large revision
# ---------------------------------------------------------------------------

my $listener = Watchers->new($proxy->connstr('postgres'), 1, "SELECT quorum.watch('whole/', prefix => true)");
my $next_xid = 'SELECT pg_snapshot_xmax(pg_current_snapshot())';
my $xid = px($next_xid);
$cluster->sql(2, "SET pg_quorum.commit_mode = on_commit; SELECT count(quorum.put('whole/' || i, repeat('v', 500))) FROM generate_series(1001, 3000) i");
is($listener->settles_at(2000), 2000, 'a large revision arrives');
is(px($next_xid), $xid, "and the proxy's database writes nothing for it");
$listener->finish;

# ---------------------------------------------------------------------------
# Locks of a session that goes on
# ---------------------------------------------------------------------------

$cluster->sql(1, "ALTER DATABASE postgres SET idle_in_transaction_session_timeout = '200ms'");
is(px("SET pg_quorum.commit_mode = on_commit; SELECT quorum.put('busy', '') < 0, pg_sleep(1); SELECT quorum.count('busy')"), "t|\n1",
	'no timeout of the member ends a transaction that works on the proxy');
$cluster->sql(1, 'ALTER DATABASE postgres RESET idle_in_transaction_session_timeout');

# No member is that fresh, so the read fails with 57P03
for my $mode (qw(immediate on_commit))
{
	$session = session();
	ask($session, "SET pg_quorum.commit_mode = $mode; SELECT quorum.lock('kept $mode');");
	like(ask($session, "SELECT quorum.get('a', max_staleness => '1 microsecond');"), qr/57P03/, "$mode: a healthy member refuses a read");
	is(ask($session, "SELECT quorum.unlock('kept $mode');"), 't', "$mode: the session has kept its lock");
	$cluster->close_session($session);
}

# A cancellation while the member begins or commits its transaction, or prepares a statement
for my $case (
	[ 'preparation', 'RESET pg_quorum.commit_mode;', "SELECT quorum.unlock('preparation');" ],
	[ 'begin', '', "SELECT quorum.get('a');" ],
	[ 'commit', "BEGIN; SELECT quorum.put('c', 'x');", 'COMMIT;' ])
{
	my ($name, $before, $statement) = @$case;
	$session = session();
	ask($session, "SET pg_quorum.commit_mode = on_commit; SELECT quorum.lock('$name'); $before");
	my $backend = $cluster->sql(1, "SELECT pid FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy' ORDER BY backend_start DESC LIMIT 1");
	kill('STOP', $backend);
	request($session, $statement);
	$cluster->wait_until('it is cancelled', sub {
		px("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE pid = $session->{pid} AND wait_event_type = 'Extension'") eq 't' });
	kill('CONT', $backend);
	answer($session);
	is(ask($session, "SELECT quorum.unlock('$name');"), 't', "a cancellation at the $name releases no lock");
	$cluster->close_session($session);
}

$session = session();
ask($session, "SELECT quorum.lock('pooled');");
ask($session, 'DISCARD ALL;');
ok(is_free('pooled'), 'DISCARD ALL releases locks');
unlike(ask($session, "SELECT quorum.lock('pooled/2');"), qr/ERROR/, 'and the next lock is no error');

my $holder = $cluster->session(2);
$cluster->send_to($holder, "SELECT quorum.session_lease('1h'), 'held ' || quorum.lock('late');");
$cluster->hear($holder, qr/held/);
request($session, "SELECT quorum.lock('late');");
waits_for('late');
kill('STOP', $session->{pid});
$cluster->send_to($holder, "SELECT 'free ' || quorum.unlock('late');");
$cluster->hear($holder, qr/free/);
$cluster->wait_until('the member has the lock', sub {
	$cluster->sql(1, "SELECT count(*) FROM pg_stat_activity WHERE state = 'idle' AND query LIKE '%quorum.lock(%'") ne '0' });
px("SELECT pg_cancel_backend($session->{pid})");
kill('CONT', $session->{pid});
like(answer($session), qr/57014/, 'a call is cancelled when it has just got a lock');
ok(is_free('late'), 'and does not keep it');
is(ask($session, "SELECT quorum.unlock('pooled/2');"), 't', 'the session keeps its other lock');

# ---------------------------------------------------------------------------
# Sessions with locks leave a member that serves nobody
# ---------------------------------------------------------------------------

my ($at_once, $at_commit) = (session(), session());
ask($at_once, "SELECT quorum.lock('at once');");
ask($at_commit, "SELECT quorum.lock('at commit');");
$cluster->sql(1, 'ALTER SYSTEM SET full_page_writes = off; ALTER SYSTEM SET pg_quorum.allow_fsync_off = off; SELECT pg_reload_conf()');
$cluster->wait_until('n1 stops', sub { $cluster->sql(1, 'SELECT quarantined IS NOT NULL FROM quorum.status') eq 't' });
$cluster->leader(among => [ 2, 3 ]);
is(ask($at_once, "SELECT quorum.get('paid');"), 100, 'a read is repeated elsewhere');
like(ask($at_commit, "BEGIN; SELECT quorum.increment('paid', 0); COMMIT;" x 2), qr/ERROR.*^100$/ms, 'so is the next transaction');
is(ask($at_once, "SELECT quorum.unlock('at once');") . ask($at_commit, "SELECT quorum.unlock('at commit');"), 'tt', 'the sessions have kept their locks');
$cluster->close_session($_) for $at_once, $at_commit;
$cluster->sql(1, 'ALTER SYSTEM RESET full_page_writes; ALTER SYSTEM RESET pg_quorum.allow_fsync_off; SELECT pg_reload_conf()');
$cluster->wait_until('n1 is back', sub { $cluster->try_sql(1, "SELECT quorum.get('paid')") });

# ---------------------------------------------------------------------------
# A client that goes away
# ---------------------------------------------------------------------------

$cluster->send_to($holder, "SELECT 'again ' || quorum.lock('left');");
$cluster->hear($holder, qr/again/);
$session = session();
request($session, "SELECT quorum.lock('left');");
waits_for('left');
$session->{run}->kill_kill;
ok($cluster->wait_until('end of the session', sub { px("SELECT count(*) FROM pg_stat_activity WHERE pid = $session->{pid}") eq '0' }),
	'a session ends when its client has gone');

# ---------------------------------------------------------------------------
# A planned restart of the member
# ---------------------------------------------------------------------------

my $reader = session();
my $writer = session();
my $idle = session();
request($reader, "SELECT 'told ' || value FROM quorum.wait('news', since => quorum.revision(), timeout => '30s');");
request($writer, "SELECT quorum.acquire('left', 'w', timeout => '30s');");
$cluster->wait_until('both wait', sub {
	$cluster->sql(1, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Extension' AND query ~ 'quorum.(wait|acquire)[(]'") eq '2' });
$cluster->node(1)->stop('fast');
$cluster->leader;
like(answer($writer), qr/08007/, 'a write that was interrupted by a restart may have been executed');
unlike(ask($idle, "SELECT quorum.increment('n');"), qr/ERROR/, 'a session without a call does not notice');
$cluster->sql(2, "SELECT quorum.put('news', 'x')");
is(answer($reader), 'told x', 'a read goes on elsewhere');
$cluster->start_member(1);
$cluster->agreed;
$cluster->close_session($_) for $reader, $writer, $idle;

# ---------------------------------------------------------------------------
# A member that hangs
# ---------------------------------------------------------------------------

$cluster->wait_until('n1 serves', sub { $cluster->try_sql(1, "SELECT quorum.get('news')") });
$proxy->restart;    # so that its worker uses the first member again
my $watchers = Watchers->new($proxy->connstr('postgres'), 1, "SELECT quorum.watch('w/', prefix => true)");
px("SELECT quorum.put('w/1', 'x')");
is($watchers->settles_at(1), 1, 'a watch');
my ($timed, $terminated, $large, $cancelled) = map { session() } 1 .. 4;
my $postmaster = $cluster->node(1)->{_pid};
my @processes = ($postmaster, split(/\s+/, `pgrep -P $postmaster`));
kill('STOP', @processes);
$cluster->leader(among => [ 2, 3 ]);
request($cancelled, "SELECT quorum.get('a');");
$cluster->wait_until('its end', sub {
	$cancelled->{run}->pump_nb;
	$cancelled->{out} ne '' || px("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE pid = $cancelled->{pid} AND wait_event_type = 'Extension'") });
request($timed, "SET statement_timeout = '1s'; SELECT quorum.get('a');
	RESET statement_timeout; SELECT 'next ' || quorum.get('news');");
request($large, "SET statement_timeout = '1s'; SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('large', repeat('x', 1000000) || i) FROM generate_series(1, 5) i;");
request($terminated, "SELECT quorum.get('a');");
like(answer($timed), qr/57014.*next x/s, 'statement_timeout ends a call, and the next one uses another member');
like(answer($large), qr/57014/, 'also one with much to send');
px("SELECT pg_terminate_backend($terminated->{pid})");
ok($cluster->wait_until('end', sub { px("SELECT count(*) FROM pg_stat_activity WHERE pid = $terminated->{pid}") eq '0' }), 'a session can be terminated');
$cluster->sql(2, "SELECT quorum.put('w/2', 'x')");
ok($watchers->heard_until(sub { $watchers->payloads(0) >= 2 }), 'watches move to another member');
answer($cancelled);
kill('CONT', @processes);
$cluster->current_sql(1, 'SELECT');
like(ask($cancelled, 'SELECT name FROM quorum.status;'), qr/^n[23]$/, 'after an interrupted call a session does not try that member first');
$watchers->finish;

# ---------------------------------------------------------------------------
# A proxy that names itself
# ---------------------------------------------------------------------------

$proxy->append_conf('postgresql.conf', "pg_quorum.proxy_for = '" . $proxy->connstr('postgres') =~ s/'/''/gr . "'");
$proxy->restart;
my ($rc, $out, $err) = $proxy->psql('postgres', "SELECT quorum.get('a')");
like($err, qr/leads to a proxy/, 'a proxy cannot be its own member');

$proxy->stop;
$cluster->stop('immediate');
done_testing();
