# An instance that is no member: all kinds of calls, members that fail, locks that
# end with the session, writes that belong to a transaction, a hot standby.
#
# Tier: default
# Needs: nothing
# Also in: quick, main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections 'prevent_elections';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use QuorumNode;
use Test::More;

my $cluster = QuorumCluster->new('proxied3', conf => "pg_quorum.request_timeout = '120s'")->start;
my $proxy = QuorumNode->new('proxy');
$proxy->init(allows_streaming => 1);
$proxy->append_conf('postgresql.conf', "shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '" .
	join('; ', map { $cluster->conninfo($_) } $cluster->members) . "'\n");
$proxy->start;
$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');

sub px { my ($sql) = @_; return $proxy->safe_psql('postgres', $sql) }

ok($proxy->poll_query_until('postgres', q{SELECT string_agg(backend_type, ',') = 'pg_quorum relay' FROM pg_stat_activity WHERE backend_type LIKE 'pg_quorum%'}),
	'a proxy has one worker');

# ---------------------------------------------------------------------------
# Calls
# ---------------------------------------------------------------------------

cmp_ok(px("SELECT quorum.put('a', '1')"), '>', 1, 'put');
is($cluster->sql(2, "SELECT quorum.get('a')"), '1', 'the members have it');
is(px("SELECT quorum.get('a')"), '1', 'get');
is(px("SET datestyle = 'German'; SELECT quorum.put(k, v) < 0, quorum.put('d', date '2026-12-24') < 0, quorum.get('b'), quorum.get('d') FROM (VALUES ('b', true)) t (k, v)"),
	't|t|true|24.12.2026', 'values of other types');
px("SET pg_quorum.commit_mode = immediate; SELECT quorum.put('k/' || i, repeat('v', i)) FROM generate_series(1, 50) i");
for my $query (
	"SELECT * FROM quorum.range('k/', prefix => true)",
	"SELECT quorum.count('', prefix => true)",
	"SELECT key, value FROM quorum.keys WHERE key LIKE 'k/1%' ORDER BY key",
	"SELECT k.key FROM generate_series(1, 60) i LEFT JOIN quorum.keys k ON k.key = 'k/' || i ORDER BY i",
	"SELECT succeeded, responses FROM quorum.txn(ARRAY[quorum.if_exists('a')], ARRAY[quorum.op_range('k/7')], NULL)",
	"SELECT type, key, mod_revision FROM quorum.changes(0, 'k/', prefix => true)",
	"SELECT name, id, is_learner FROM quorum.members ORDER BY name")
{
	is(px($query), $cluster->sql(1, $query), "the same as on a member: $query");
}
my ($rc, $out, $err) = $proxy->psql('postgres', "\\set VERBOSITY verbose\nSELECT quorum.put('x', 'y', lease => 4711)");
like($err, qr/42704: .*lease does not exist/, 'errors of the member are errors here');
($rc, $out, $err) = $proxy->psql('postgres', "\\set VERBOSITY verbose\nSELECT quorum.rejoin()");
like($err, qr/55000: .*not possible on a proxy/, 'what only a member can do is refused');

# A cancelled call ends on the member too, and the session goes on
$cluster->sql(1, "SELECT quorum.acquire('taken', 'first', '1h')");
($rc, $out, $err) = $proxy->psql('postgres', q{SET LOCAL statement_timeout = '500ms' \; SELECT quorum.lock('taken');
	SELECT quorum.get('a')}, on_error_stop => 0);
like("$out $err", qr/^1 .*statement timeout/, 'a timeout, and then another call');
ok($cluster->wait_until('end of the cancelled call', sub {
	!grep { $cluster->sql($_, "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query LIKE '%quorum.lock(%' AND pid <> pg_backend_pid()") }
	  $cluster->members }),
	'the member does not go on');

# ---------------------------------------------------------------------------
# Locks end with the session of the proxy
# ---------------------------------------------------------------------------

my $holder = $proxy->background_psql('postgres');
$holder->query_safe("SELECT quorum.session_lease('1h'), quorum.lock('l')");
is($cluster->sql(1, "SELECT quorum.try_lock('l') IS NULL"), 't', 'locked for all');
$holder->quit;
ok($cluster->wait_until('release', sub { $cluster->sql(1, "SELECT quorum.try_lock('l') IS NOT NULL") eq 't' }), 'free after the session');

# ---------------------------------------------------------------------------
# Tables and keys in one transaction
# ---------------------------------------------------------------------------

px('CREATE TABLE t (x int)');
like(px(q{SET pg_quorum.commit_mode = on_commit; CALL quorum.wait_lock('called'); SELECT quorum.unlock('called')}),
	qr/^\d+\nt$/, 'a procedure that waits is not called within a transaction');
px(q{BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; INSERT INTO t VALUES (1); SELECT quorum.put('t', '1');
	SAVEPOINT s; SELECT quorum.put('t', '2'), quorum.put('u', '2'); ROLLBACK TO s; COMMIT});
is(px(q{SELECT count(*), quorum.get('t'), quorum.get('u') IS NULL FROM t}), '1|1|t', 'committed, without what was rolled back');
($rc) = $proxy->psql('postgres', <<'SQL');
\set ON_ERROR_STOP 1
BEGIN;
SET LOCAL pg_quorum.commit_mode = on_commit;
INSERT INTO t VALUES (2);
SELECT quorum.increment('n');
\! true
COMMIT;
SQL
is($rc, 0, 'another one');
($rc, $out, $err) = $proxy->psql('postgres', q{BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; INSERT INTO t VALUES (3);
	SELECT quorum.increment('n'); SET LOCAL pg_quorum.commit_mode = immediate; ROLLBACK});
is(px(q{SELECT count(*), quorum.get('n') FROM t}), '2|1', 'and one that is rolled back');

# ---------------------------------------------------------------------------
# Members fail while sessions count
# ---------------------------------------------------------------------------

my $script = "$PostgreSQL::Test::Utils::tmp_check/count.sql";
append_to_file($script, <<'SQL');
SET pg_quorum.commit_mode = immediate;
DO $$
BEGIN
	WHILE NOT EXISTS (TABLE finished) LOOP
		BEGIN
			PERFORM quorum.increment('count');
			INSERT INTO answers VALUES ('done');
		EXCEPTION WHEN OTHERS THEN
			INSERT INTO answers VALUES (SQLSTATE);
		END;
		COMMIT;
		PERFORM pg_sleep(random() * 0.04);
	END LOOP;
END $$;
SQL
px('CREATE TABLE answers (what text); CREATE TABLE finished ()');

sub await_answers
{
	my $done = "SELECT count(*) FROM answers WHERE what = 'done'";
	my $before = px($done);
	return $cluster->wait_until('more answers', sub { px($done) >= $before + 20 });
}
my ($run_out, $run_err) = ('', '');
my $run = IPC::Run::start([ 'pgbench', '-n', '-c', 4, '-t', 1, '-f', $script, $proxy->connstr('postgres') ],
	'>', \$run_out, '2>', \$run_err, IPC::Run::timeout(1200));
for my $i ($cluster->members)
{
	await_answers();
	$cluster->kill_postmaster($i);
	await_answers();
	$cluster->start_member($i);
	$cluster->leader;
}
px('INSERT INTO finished DEFAULT VALUES');
$run->finish;
my %answers = map { split /\|/ } split /\n/, px('SELECT what, count(*) FROM answers GROUP BY 1');
note(join(', ', map { "$_ $answers{$_}" } sort keys %answers));
is(join(' ', grep { !/^(done|08007|57P03)$/ } sort keys %answers), '', 'each call was done, or failed as the manual says');
my $count = px("SELECT quorum.get('count')");
cmp_ok($count, '>=', $answers{done}, 'nothing that was answered is missing');
cmp_ok($count, '<=', $answers{done} + ($answers{'08007'} // 0), 'and nothing was done twice');

# ---------------------------------------------------------------------------
# The first member is removed, but its server runs on
# ---------------------------------------------------------------------------

# During an election a new session would pass over n1.
prevent_elections($cluster, leader => 2, timeout => '50s');
is(px('SELECT name, is_leader FROM quorum.members ORDER BY name'), "n1|f\nn2|t\nn3|f", 'the view of the members shows the leader');

my $open = $proxy->background_psql('postgres', on_error_stop => 0);
$open->query("SELECT quorum.get('a')");
my $committer = $proxy->background_psql('postgres', on_error_stop => 0);
$committer->query("SET pg_quorum.commit_mode = on_commit; SELECT quorum.put('left/1', '1')");
my $reader = $proxy->background_psql('postgres', on_error_stop => 0);
is($reader->query('SELECT name FROM quorum.status'), 'n1', 'a session uses n1');
$cluster->remove_member(2, 1);
ok($cluster->wait_until('removal', sub { $cluster->sql(1, 'SELECT role FROM quorum.status') eq 'removed' }), 'n1 is removed');
is($open->query("SELECT quorum.increment('left')"), '1', 'an open session goes to another member');
$open->quit;
is(px("SELECT quorum.increment('left')"), '2', 'so does a new one');
$committer->query("SELECT quorum.put('left/2', '$_')") for 1, 2;
$committer->quit;
is(px("SELECT quorum.get('left/2')"), '2', 'a session that writes at its commits goes there after an error');
is(px("SELECT quorum.get('left', serializable => true)"), '2', 'which does not read what the removed member has left');
is($reader->query("SELECT 'got ' || coalesce(quorum.get('left', serializable => true), 'nothing')"), 'got 2',
	'nor does an open session that makes only serializable reads');
$reader->quit;

# ---------------------------------------------------------------------------
# Passwords
# ---------------------------------------------------------------------------

for my $call ("user_add('', 'secret-word')", "user_change_password('nobody', 'secret-word')", "user_check_password('', 'secret-word')",
	"member_add('n9', 'host=1 password=secret-word')", "member_update('n1', 'host=1 password=secret-word')")
{
	my (undef, undef, $error) = $proxy->psql('postgres', "SELECT quorum.$call");
	like($error, qr/ERROR/, "$call fails");
}
# log_statement is on, and logs everything
my $log = join("\n", grep { !/LOG:  statement:/ } split(/\n/, slurp_file($proxy->logfile)));
unlike($log, qr/secret-word/, 'the errors in the log do not tell the password');
like($log, qr/STATEMENT:  SELECT quorum\.user_add\(\.\.\.\)/, 'nor the whole statement');

# ---------------------------------------------------------------------------
# A hot standby, and its promotion
# ---------------------------------------------------------------------------

$proxy->backup('base');
my $standby = QuorumNode->new('standby');
$standby->init_from_backup($proxy, 'base', has_streaming => 1);
$standby->start;
px("SELECT quorum.put('from/standby', '1')");
like(($standby->psql('postgres', "SELECT quorum.$_"))[2], qr/read-only/, "a hot standby refuses $_")
  for q{put('from/standby', '0')}, q{try_lock('standby')};
is($standby->safe_psql('postgres', "SELECT quorum.get('from/standby')"), '1', 'and reads');
$proxy->stop('immediate');
$standby->promote;
is($standby->safe_psql('postgres', "SELECT quorum.put('from/standby', '2') > 1; SELECT quorum.get('from/standby')"), "t\n2", 'after a failover all goes on');
$cluster->stop;
($rc, $out, $err) = $standby->psql('postgres', "SELECT quorum.get('a')");
like($err, qr/could not connect to any member/, 'no member runs');
unlike($err, qr/connection to server/, 'the error does not tell their addresses');
like(slurp_file($standby->logfile), qr/The last one said: connection to server/, 'the log does');
$standby->stop;
done_testing();
