# Writes of a transaction, on a member and through a proxy: both modes in one
# transaction, unknown revisions, parallel workers, fences, savepoints.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/on_commit_corners.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $conf = "max_prepared_transactions = 1\npg_quorum.request_timeout = '60s'";
my $cluster = QuorumCluster->new('corners', members => 1, conf => $conf)->start;
my $proxy = PostgreSQL::Test::Cluster->new('proxy');
$proxy->init;
$proxy->append_conf('postgresql.conf', "$conf\nshared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '" . $cluster->conninfo(1) . "'\n");
$proxy->start;
$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');

my %conninfo = (member => $cluster->conninfo(1), proxy => $proxy->connstr('postgres'));
my $begin = 'BEGIN;';
my $immediate = 'SET LOCAL pg_quorum.commit_mode = immediate;';

sub session
{
	my ($where) = @_;
	my $session = { in => '', out => '' };
	$session->{run} = IPC::Run::start([ 'psql', '-XqAt', '-v', 'VERBOSITY=sqlstate', '-d', $conninfo{$where} ],
		'<', \$session->{in}, '>', \$session->{out}, '2>&1', IPC::Run::timeout(1200));
	push @{ $cluster->{sessions} }, $session;
	return $session;
}

sub request { my ($session, $sql) = @_; $session->{out} = ''; $cluster->send_to($session, "$sql\n\\echo END"); return }

# The values and SQLSTATEs that the session has printed, in one line; but no pending revisions
sub answer
{
	my ($session) = @_;
	$session->{run}->pump until $session->{out} =~ /^END\n/m;
	return join(' ', split(' ', $session->{out} =~ s/^END$|^-1000000$|^.*ERROR://mgr));
}
sub ask { my ($session, $sql) = @_; request($session, $sql); return answer($session) }

# Call a function, and go on after an error
sub attempt { my ($session, $call) = @_; return ask($session, "SAVEPOINT attempt; SELECT $call; ROLLBACK TO attempt;") }

# Delete the keys of a test, and return them
sub take_keys { return $cluster->sql(1, "SELECT string_agg(key || '=' || value, ' ') FROM quorum.delete_returning('k', prefix => true)") }

sub test_both_modes
{
	my ($s, $where) = @_;

	$cluster->sql(1, "SELECT quorum.put('k2', '1')");
	ask($s, "$begin SELECT quorum.put('k1', '1'), quorum.delete('k2'),
		quorum.txn(ARRAY[quorum.if_absent('k3'), quorum.if_version('k4/', '=', 0, prefix => true)], '{}'); $immediate");
	is(attempt($s, "quorum.$_"), '55000', "$where: immediate $_ is refused")
	  for "put('k1', '2')", "increment('k1')", "delete('k1')", "put('k2', '2')", "delete('k0', 'k2')",
	  "txn('{}', ARRAY[quorum.op_txn(ARRAY[quorum.if_exists('k0')], '{}', ARRAY[quorum.op_delete('k1')])])",
	  "put('k3', '2')", "put('k4/a', '2')", "delete('k4', 'k5')";
	is(ask($s, "SELECT quorum.delete('k0', 'k1'), quorum.put('k40', '2') > 0; COMMIT;"), '0|t', "$where: other keys can be written");
	is(take_keys(), 'k1=1 k40=2', "$where: each write that has succeeded is there");

	my $read_and_write = "$immediate SELECT succeeded FROM quorum.txn(ARRAY[quorum.if_exists('k1'), quorum.if_absent('k2')], '{}');
		SELECT quorum.put('k2', '2') > 0; COMMIT;";
	is(ask($s, "$begin SAVEPOINT s; SELECT quorum.put('k2', '1'); ROLLBACK TO s; $read_and_write"), 'f t',
		"$where: a write that was rolled back is in nobody's way");
	take_keys();
	is(ask($s, "$begin SELECT quorum.put('k1', '1'); $read_and_write"), 't t', "$where: an immediate txn sees pending writes, and adds no condition");
	is(take_keys(), 'k1=1 k2=2', "$where: both writes are there");
	return;
}

sub test_revisions
{
	my ($s, $where) = @_;
	my $old = $cluster->sql(1, "SELECT quorum.put('k', '1')");

	ask($s, "$begin SELECT quorum.put('k', '2');");
	is(attempt($s, "quorum.cas('k', (quorum.get_kv('k')).mod_revision, '3')"), '22023', "$where: cas with a revision that is not known yet");
	is(attempt($s, "quorum.watch('k', start_revision => (quorum.get_kv('k')).mod_revision + 1)"), '22023', "$where: nor is the one after it");
	is(attempt($s, 'quorum.last_commit_revision()'), '55000', "$where: that of an earlier commit does not stand in");
	is(attempt($s, "quorum.txn('{}', ARRAY[quorum.op_txn(ARRAY[quorum.if_mod_revision('k', '<>', -1)], '{}', '{}')])"), '22023', "$where: the same in txn");
	is(attempt($s, "quorum.cas('k', $old, '3'), quorum.cas('k', 0, '3'), quorum.put_if_absent('k', '3')"), 'f|f|f', "$where: the key has changed, and exists");
	is(ask($s, "SELECT quorum.delete('k'), quorum.cas('k', 0, '4'); COMMIT;"), '1|t', "$where: a deleted key has revision 0");
	is(ask($s, "SELECT create_revision, version FROM quorum.get_kv('k');"), "$old|2", "$where: the cluster gets only the last write of a key");
	is(ask($s, 'DISCARD ALL; SELECT quorum.last_commit_revision();'), '55000', "$where: the next client of a pool has no revision");
	take_keys();
	return;
}

sub test_parallel_workers
{
	my ($s, $where) = @_;
	my $token = ask($s, "SELECT quorum.acquire('parallel $where', 'me', ttl => '10min');");
	my $force = ask($s, "SELECT name FROM pg_settings WHERE name IN ('force_parallel_mode', 'debug_parallel_query');");

	ask($s, q{CREATE FUNCTION mislabeled(call text) RETURNS void PARALLEL SAFE LANGUAGE plpgsql AS $$ BEGIN EXECUTE 'SELECT ' || call; END $$;});
	ask($s, "$begin SELECT quorum.put('k', '1'); SET LOCAL $force = on;");
	is(attempt($s, "mislabeled(\$\$$_\$\$)"), '25000', "$where: a parallel worker refuses $_")
	  for "quorum.put('k', '2')", "quorum.get('k')", 'key FROM quorum.keys', "quorum.assert_token('parallel $where', $token)";
	ask($s, $immediate);
	is(attempt($s, q{mislabeled($$quorum.get('k')$$)}), '25000', "$where: in either mode");
	is(attempt($s, "value FROM quorum.keys WHERE key = 'k'"), '1', "$where: the planner gives no worker quorum.keys");
	is(attempt($s, "count(*) >= 0 FROM quorum.$_"), 't', "a worker can read quorum.$_") for $where eq 'member' ? qw(mvcc raft_log) : ();
	ask($s, 'ROLLBACK;');
	return;
}

sub test_fences
{
	my ($s, $where) = @_;

	ask($s, 'CREATE TABLE work (x int);');
	for my $case (
		[ 'a lost token prevents the commit', '', '40001 0' ],
		[ 'also with a write', "RELEASE s; SELECT quorum.put('k', '1');", '40001 0' ],
		[ 'also if its check was rolled back', 'ROLLBACK TO s;', '40001 0' ])
	{
		my ($name, $then, $expected) = @$case;
		my $token = ask($s, "SELECT quorum.acquire('fence', 'me', ttl => '10min');");
		is(ask($s, "$begin INSERT INTO work VALUES (1); SAVEPOINT s; SELECT quorum.assert_token('fence', $token); $then"), $token, "$where: the token is valid");
		$cluster->sql(1, "SELECT quorum.release('fence', $token)");
		is(ask($s, 'COMMIT; SELECT count(*) FROM work;'), $expected, "$where: $name");
	}
	is(ask($s, "$begin SELECT quorum.put('k', '1'); PREPARE TRANSACTION 'p'; SELECT count(*) FROM pg_prepared_xacts;"), '0A000 0', "$where: PREPARE is refused");
	is(ask($s, "SELECT quorum.count('k');"), '0', "$where: no key has been written");
	return;
}

sub test_savepoints
{
	my ($s, $where) = @_;

	is(ask($s, "$begin SAVEPOINT a; SAVEPOINT b; SELECT quorum.put('k1', '1'); RELEASE a; SELECT quorum.put('k2', '1');
		SAVEPOINT a; SELECT quorum.put('k3', '1'); SAVEPOINT b; SELECT quorum.put('k4', '1'); RELEASE b;
		SELECT quorum.put('k5', '1', lease => 4711); ROLLBACK TO a; SELECT quorum.put('k6', '1'); RELEASE a;
		SAVEPOINT a; ROLLBACK TO a; COMMIT;
		$begin SAVEPOINT a; SELECT quorum.put('k7', '1'); COMMIT;"), '42704', "$where: savepoints after released ones");
	is(take_keys(), 'k1=1 k2=1 k6=1 k7=1', "$where: each undoes its own writes");
	return;
}

sub test_read_only
{
	my ($s, $where) = @_;

	ask($s, "$begin SELECT quorum.put('k1', '1'); SET TRANSACTION READ ONLY;");
	is(attempt($s, "quorum.put('k2', '1')"), '25006', "$where: a transaction that has become read-only cannot write");
	is(ask($s, 'COMMIT;'), '', "$where: but it commits");
	is(take_keys(), 'k1=1', "$where: with its earlier writes");
	return;
}

for my $where (sort keys %conninfo)
{
	my $s = session($where);
	$_->($s, $where)
	  for \&test_both_modes, \&test_revisions, \&test_parallel_workers, \&test_fences, \&test_savepoints, \&test_read_only;
	$cluster->close_session($s);
}

# A block with an exception handler ends while the member hangs.  If the proxy waits, it is cancelled.
my ($s, $gate) = (session('proxy'), session('proxy'));
my $activity = 'FROM pg_stat_activity WHERE pid = ' . ask($s, 'SELECT pg_backend_pid();');
ask($gate, 'SELECT pg_advisory_lock(1);');
request($s, $begin . q{DO $$ BEGIN PERFORM quorum.put('k', '1'), pg_advisory_lock(1); EXCEPTION WHEN query_canceled THEN NULL; END $$;});
$cluster->wait_until('the block has written', sub { ask($gate, "SELECT wait_event $activity;") eq 'advisory' });
my $backend = $cluster->sql(1, "SELECT pid FROM pg_stat_activity WHERE state = 'idle in transaction' AND query LIKE '%quorum.put(%'") or die 'no session on the member';
$cluster->stop_asleep(1, $backend);
ask($gate, 'SELECT pg_advisory_unlock(1);');
$cluster->wait_until('the block has ended', sub {
	ask($gate, "SELECT CASE wait_event_type WHEN 'Extension' THEN pg_cancel_backend(pid) ELSE state <> 'active' END $activity;") eq 't' });
answer($s);
kill('CONT', $backend);
is(ask($s, 'COMMIT;'), '', 'the end of a subtransaction leaves no doubt about the commit');
is(take_keys(), 'k=1', 'and its write is there');
$cluster->close_session($_) for $s, $gate;

$proxy->stop;
$cluster->stop;
done_testing();
