# The extension is dropped and created anew: the member starts over by itself, at once.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/recreate.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

local $ENV{PGQ_FAULTS} = 1;

# A call fails if the member waits for an election timeout.
my $cluster = QuorumCluster->new('recreate', members => 1, conf => "pg_quorum.request_timeout = '45s'\npg_quorum.election_timeout = '50s'\npg_quorum.allow_drop = on");
$cluster->start;
$cluster->leader;
my $node = $cluster->node(1);
my $pid = $cluster->worker_pid(1, 'pg_quorum raft');

my (@took, @revisions);
for my $round (1 .. 10)
{
	$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('k/' || i, repeat('v', 100)) FROM generate_series(1, $round) i");
	$cluster->sql(1, 'DROP EXTENSION pg_quorum');
	my $from = time();
	$cluster->sql(1, 'CREATE EXTENSION pg_quorum');
	my $revision = $cluster->sql(1, "SELECT quorum.put('first', '$round')");
	push @took, time() - $from;
	push @revisions, $revision;
	is("$revision " . $cluster->sql(1, "SELECT count(*) FROM quorum.range('', prefix => true)"),
		'2 1', "round $round: a new store, and what was in the old one is gone")
	  if $round == 1 || $round == 10;
}
my $median = (sort { $a <=> $b } @took)[5];
note(sprintf('the median of ten took %.2f s', $median));
is_deeply(\@revisions, [ (2) x 10 ], 'each new store takes the first put that comes');
is($cluster->worker_pid(1, 'pg_quorum raft'), $pid, 'in one and the same process');

# In one transaction, while a client waits: its request is done on the new store.
my $ddl = $cluster->session(1);
my $client = $cluster->session(1);
$cluster->send_to($ddl, 'BEGIN; LOCK TABLE quorum.mvcc IN ACCESS EXCLUSIVE MODE;');
$cluster->wait_until('the lock', sub { $cluster->sql(1,
	"SELECT count(*) FROM pg_locks WHERE relation = 'quorum.mvcc'::regclass AND mode = 'AccessExclusiveLock' AND granted") });
$cluster->send_to($client, "SELECT 'revision ' || quorum.put('waiting', 'client');");
$cluster->wait_until('the put', sub { $cluster->sql(1,
	"SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT ''revision%' AND state = 'active' AND wait_event IS NOT NULL") })
  or die "the client does not wait\n";
$cluster->send_to($ddl, 'DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum; COMMIT;');
ok($cluster->hear($client, qr/^revision 2$/m), 'a waiting put is done on the new store');
is($cluster->findings(1), '', 'the pages are sound');
is($cluster->worker_pid(1, 'pg_quorum raft'), $pid, 'the worker is the same');

# Until the raft worker notices the new extension, the published revision is that of the old one.
$cluster->sql(1, "SELECT quorum.watch('key')");    # starts the notifier, which must not fail either
$cluster->wait_until('a stop without locks', sub {
	kill('CONT', $pid);
	$cluster->stop_asleep(1, $pid);
	!$cluster->sql(1, "SELECT count(*) FROM pg_locks WHERE pid = $pid AND locktype = 'relation'") })
  or die "the raft worker keeps its locks\n";
$cluster->sql(1, 'BEGIN; DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum; COMMIT');
like(($cluster->sql_error(1, "SELECT quorum.get('waiting', serializable => true)"))[1],
	qr/55000: the store does not exist yet/, 'a read finds that there is no store yet');
kill('CONT', $pid);
is($cluster->sql(1, "SELECT quorum.put('after', 'that')"), 2, 'and then there is one');

# A session looks for events while the notifier takes up the first watch of a new store.
SKIP:
{
	skip 'needs a build with FAULT_POINTS=1', 1 unless $ENV{FAULT_POINTS};
	my $notifier = $cluster->worker_pid(1, 'pg_quorum notifier');
	my $watcher = IdleSession->new($cluster, 1);
	$watcher->sql("SELECT quorum.watch('key')");
	$cluster->sql(1, "SELECT quorum.put('key', 'old')") for 1 .. 2;
	$watcher->hear for 1 .. 2;
	$watcher->sql('UNLISTEN *');
	$cluster->sql(1, 'BEGIN; DROP EXTENSION pg_quorum; CREATE EXTENSION pg_quorum; COMMIT');
	append_to_file($node->data_dir . '/fault.notifier_publish', 'stop');
	$watcher->sql("SELECT quorum.watch('key')");
	$cluster->wait_until('the stop of the notifier', sub { slurp_file("/proc/$notifier/stat") =~ /\) T / });
	$watcher->sql('SELECT');
	kill('CONT', $notifier);
	$cluster->sql(1, "SET pg_quorum.commit_mode = immediate; SELECT quorum.put('key', i::text) FROM generate_series(1, 5) i");
	like($watcher->hear, qr/"value": "1"/, 'it misses no revision that the old store had too');
}

# While it is gone the member says so, and it takes no restart to come back.
$cluster->sql(1, 'DROP EXTENSION pg_quorum');
$cluster->wait_until('the member to notice', sub { $node->log_contains(qr/the extension was dropped/) });
$cluster->sql(1, 'CREATE EXTENSION pg_quorum');
is($cluster->sql(1, "SELECT quorum.put('after', 'all')"), 2, 'and created again');

# New timeouts need no new process either, and the store stays.
$node->append_conf('postgresql.conf', "pg_quorum.heartbeat_interval = '80ms'\npg_quorum.election_timeout = '800ms'");
$node->reload;
$cluster->wait_until('the new timeouts', sub { $node->log_contains(qr/new timeouts/) });
is($cluster->sql(1, "SELECT quorum.put('after', 'timeouts')"), 3, 'the store goes on with new timeouts');
is($cluster->worker_pid(1, 'pg_quorum raft'), $pid, 'in the same process');
unlike(slurp_file($node->logfile), qr/FATAL|PANIC|exited with exit code 1/, 'nothing has failed meanwhile');
$cluster->close_session($_) for $ddl, $client;
$cluster->stop;

done_testing();
