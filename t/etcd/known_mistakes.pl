# Mistakes that etcd made with watches, passwords and restarts, each under its
# number there.  Those about leases are in lease.pl, about compaction in
# compaction.pl, about members in member_joining.pl; about copies in
# export.pl; about permissions in sql/auth.sql and auth.pl.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/etcd/known_mistakes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Digest::SHA qw(hmac_sha256 sha256);
use MIME::Base64;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(time);
use Watchers;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('mistakes', members => 1,
	conf => "pg_quorum.request_timeout = '120s'\nmax_connections = 120\nautovacuum = off\nmax_wal_size = '4GB'")->start;
my $node = $cluster->node(1);
my $conninfo = $cluster->conninfo(1);

sub sql { return $cluster->sql(1, $_[0]) }

# Memory that a process has for itself, in MB.
sub own_memory
{
	my ($pid) = @_;
	my ($kb) = slurp_file("/proc/$pid/smaps_rollup") =~ /^Anonymous:\s+(\d+)/m;
	return $kb / 1024;
}

use constant PUTS => 100;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

# How many of PUTS puts, one after the other, are answered.
sub puts { return sql("SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('rate/' || k, 'x')) FROM generate_series(1, @{[PUTS]}) k") }

# Four sessions that repeat a statement, and count that in a sequence.
sub start_repeating
{
	my ($name, $statement) = @_;
	my $script = "$PostgreSQL::Test::Utils::tmp_check/mistakes_$name.sql";
	append_to_file($script, "SELECT nextval('$name');\n$statement;\n");
	sql("CREATE SEQUENCE $name");
	my $run = IPC::Run::start([ 'pgbench', '-n', '-f', $script, '-c', 4, '-T', 900, $conninfo ], '>', '/dev/null', IPC::Run::timeout(1200));
	$cluster->wait_until($name, sub { sql("SELECT last_value FROM $name") >= 4 });
	return $run;
}

# End them; true if they have worked until now.
sub end_repeating
{
	my ($run) = @_;
	return 0 unless $run->pumpable;
	$run->signal('ALRM');    # tells pgbench that its time is over
	return eval { $run->finish };
}

# ---------------------------------------------------------------------------
# Watches
# ---------------------------------------------------------------------------

# A watch from a revision to come heard of revisions before it.
sql("SET pg_quorum.commit_mode = immediate; SELECT quorum.put('future', n::text) FROM generate_series(1, 3) n");
my $revision = sql('SELECT quorum.revision()');
my $watchers = Watchers->new($conninfo, 1, 'SELECT quorum.watch(\'future\', start_revision => ' . ($revision + 4) . ')');
sql("SET pg_quorum.commit_mode = immediate; SELECT quorum.put('future', 'later ' || n) FROM generate_series(1, 6) n");
is($watchers->settles_at(3), 3, 'etcd 20221: a watch from a future revision');
is(join(' ', map { $_->{mod_revision} - $revision } $watchers->events), '4 5 6', 'etcd 20221: hears nothing before it');
$watchers->finish;

# A deletion was missing for a watch that begins at the compacted revision.
sql("SELECT quorum.put('gone', 'x')");
sql("SELECT quorum.delete('gone')");
$revision = sql('SELECT quorum.revision()');
sql("SELECT quorum.compact($revision, physical => true)");
$watchers = Watchers->new($conninfo, 1, "SELECT quorum.watch('gone', start_revision => $revision)");
is($watchers->settles_at(1), 1, 'etcd 19179: a watch from the compacted revision');
is(($watchers->events)[0]{type}, 'DELETE', 'etcd 18089, 19179: hears the deletion that made it');
$watchers->finish;

# One transaction, many keys: an event came twice.
$watchers = Watchers->new($conninfo, 1, "SELECT quorum.watch('txn/', prefix => true)");
sql("SELECT succeeded FROM quorum.txn(NULL, ARRAY[quorum.op_put('txn/' || $_, 'a'), quorum.op_put('txn/b$_', 'b'),
	quorum.op_txn(NULL, ARRAY[quorum.op_put('txn/c$_', 'c')], NULL)], NULL)") for 1 .. 20;
is($watchers->settles_at(60), 60, 'etcd 17247: three events of each of twenty transactions');
my %seen;
$seen{"$_->{mod_revision} $_->{key}"}++ for $watchers->events;
is(scalar(grep { $_ > 1 } values %seen), 0, 'etcd 17247: none twice');
$watchers->finish;

# Events were lost without a word when a watcher fell behind the compaction.
my $notifier = $cluster->worker_pid(1, 'pg_quorum notifier');
$watchers = Watchers->new($conninfo, 1, "SELECT quorum.watch('behind/', prefix => true)");
sql("SELECT quorum.put('behind/1', 'heard')");
is($watchers->settles_at(1), 1, 'etcd 17529: a watcher');
$cluster->stop_asleep(1, $notifier);
sql("SET pg_quorum.commit_mode = immediate; SELECT quorum.put('behind/' || n, 'x') FROM generate_series(1, 50) n");
sql('SELECT quorum.compact(quorum.revision(), physical => true)');
kill('CONT', $notifier);
$watchers->heard_until(sub { grep { /COMPACTED/ } $watchers->payloads });
my @told = map { $_->{type} } $watchers->events;
is($told[-1], 'COMPACTED', 'etcd 17529: that has fallen behind a compaction is told so');
$watchers->finish;

# Slow watchers grew memory without bound: clients that never read, and a session
# that listens from within a transaction.
my @stalled;
for my $n (1 .. 3)
{
	my $psql = IPC::Run::start([ 'psql', '-X', '-q', $conninfo ], '<', \my $in, '>', \my $out, '2>', \my $err);
	$in = "CALL quorum.watch_stream('slow/', prefix => true);\n";
	$psql->pump_nb for 1 .. 20;
	push @stalled, $psql;
}
ok($node->poll_query_until('postgres', "SELECT count(*) = 3 FROM pg_stat_activity WHERE query LIKE 'CALL quorum.watch_stream%' AND wait_event_type = 'Extension'"),
	'etcd 16839: streams whose clients will not read');
my @clients = map { $_->{KIDS}[0]{PID} } @stalled;
kill('STOP', @clients);
my $idle = $cluster->session(1);
$cluster->send_to($idle, "SELECT 'on' FROM quorum.watch('slow/', prefix => true);\nBEGIN;\nSELECT 'stays';");
$cluster->hear($idle, qr/stays/);
my @backends = split(/\n/, sql("SELECT pid FROM pg_stat_activity WHERE query LIKE 'CALL quorum.watch_stream%'"));
$watchers = Watchers->new($conninfo, 1, "SELECT quorum.watch('slow/3000')");
my $before = own_memory($notifier);
sql("SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('slow/' || n, repeat('s', 20000)) FROM generate_series(1, 3000) n");
$cluster->wait_until('full sockets', sub { sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'ClientWrite'") == 3 });
is($watchers->settles_at(1), 1, 'etcd 16839: they do not hold up another watcher');
$watchers->finish;
cmp_ok(own_memory($notifier) - $before, '<', 32, 'etcd 16839: 60 MB of events cost the notifier little memory');
cmp_ok(own_memory($_), '<', 48, 'etcd 16839: nor a stream that nobody reads') for @backends;
is(puts(), PUTS, 'etcd 16839: and writes go on');
kill('CONT', @clients);
$_->kill_kill(grace => 1) for @stalled;
$cluster->close_session($idle);

# Watches starved under heavy reads.
$watchers = Watchers->new($conninfo, 2, "SELECT quorum.watch('fed/', prefix => true)");
my $readers = start_repeating('reads', "SELECT count(value) FROM quorum.range('slow/', prefix => true, max_rows => 500)");
my ($worst, $heard) = (0, 0);
for my $n (1 .. 20)
{
	my $since = time();
	sql("SELECT quorum.put('fed/$n', 'x')");
	$heard += $watchers->heard_until(sub { $watchers->payloads(0) >= $n && $watchers->payloads(1) >= $n });
	$worst = time() - $since if time() - $since > $worst;
}
note(sprintf('the slowest event took %.2f s', $worst));
is($heard, 20, 'etcd 15402: under heavy reads each event comes before the next put');
is($watchers->payloads($_), 20, 'etcd 15402: and all came') for 0, 1;
ok(end_repeating($readers), 'etcd 15402: the reads did go on');
$watchers->finish;

# Watchers that catch up stalled writes.
# While the notifier is stopped, they stay behind.
$cluster->wait_until('an idle notifier', sub { sql("SELECT count(*) = 0 FROM quorum.watches") eq 't' });
$cluster->stop_asleep(1, $notifier);
$watchers = Watchers->new($conninfo, 50, "SELECT quorum.watch('slow/1%d', prefix => true, start_revision => quorum.compacted_revision())");
is(puts(), PUTS, 'etcd 22264: writes do not wait for 50 watchers that are behind');
kill('CONT', $notifier);
is(puts(), PUTS, 'etcd 22264: nor while these catch up');
ok($watchers->heard_until(sub { $watchers->payloads(49) >= 11 }), 'etcd 22264: which they do');
$watchers->finish;

# ---------------------------------------------------------------------------
# Passwords
# ---------------------------------------------------------------------------

# Hashing passwords took all CPU, and a lock around it serialised requests.
# This verifier of "secret" has the most iterations that are allowed: a hash takes as long as many puts.
my $salted = my $block = hmac_sha256("salt\0\0\0\1", 'secret');
$salted ^= $block = hmac_sha256($block, 'secret') for 2 .. 100_000;
my $verifier = sprintf('SCRAM-SHA-256$100000:%s$%s:%s',
	map { encode_base64($_, '') } 'salt', sha256(hmac_sha256('Client Key', $salted)), hmac_sha256('Server Key', $salted));
sql("SELECT quorum.user_add('root', 'root'), quorum.user_add('hashed', '$verifier')");
sql("SELECT quorum.user_grant_role('root', 'root')");
sql('SELECT quorum.auth_enable()');
my $hashers = start_repeating('hashes', "SELECT 1 / quorum.user_check_password('hashed', 'secret')::int");
my $beside = sql("SET pg_quorum.commit_mode = immediate; SELECT count(DISTINCT hashes) FROM
	(SELECT quorum.put('rate/' || k, 'x'), pg_sequence_last_value('hashes') AS hashes FROM generate_series(1, @{[PUTS]}) k) t");
cmp_ok($beside, '<', 0.9 * PUTS, "etcd 14692, 11735: a put does not wait for a hash (one has ended during $beside of @{[PUTS]} puts)");
ok(end_repeating($hashers), 'etcd 14692, 11735: and the hashing went on');
sql('SELECT quorum.auth_disable()');

# ---------------------------------------------------------------------------
# Restarts
# ---------------------------------------------------------------------------

# A restart rebuilt the index from the whole store.
sql("SET pg_quorum.commit_mode = immediate;
	SELECT count(*) FROM (SELECT (quorum.txn(NULL, array_agg(quorum.op_put('many/' || n, repeat('m', 200))), NULL)).succeeded
	FROM generate_series(1, 50000) n GROUP BY n / 100) t");
sql('CREATE EXTENSION pg_buffercache');
$cluster->stop_immediately(1);
$cluster->start_member(1);
ok($node->poll_query_until('postgres', "SELECT quorum.get('many/50000') IS NOT NULL"), 'etcd 5317, 11779: a restart');
$node->stop('fast');
$cluster->start_member(1);
$node->poll_query_until('postgres', "SELECT quorum.get('many/50000') IS NOT NULL");
my ($read, $all) = split(/\|/, sql("SELECT count(b.bufferid), pg_relation_size('quorum.mvcc') / 8192
	FROM pg_buffercache b WHERE b.relfilenode = pg_relation_filenode('quorum.mvcc') AND b.reldatabase = (SELECT oid FROM pg_database WHERE datname = 'postgres')"));
cmp_ok($all, '>', 1500, 'etcd 5317, 11779: of a store of many pages');
cmp_ok($read, '<', $all / 10, "etcd 5317, 11779: reads few of them before it serves ($read of $all)");

$cluster->stop;
done_testing();
