# Sessions that wait for a lock, and commands of PostgreSQL that wait for them.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/lock_waits.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

# With this election timeout, the lease of a session has 75 s.
my $cluster = QuorumCluster->new('waits', members => 1, conf => "pg_quorum.request_timeout = '60s'\npg_quorum.election_timeout = '50s'")->start;
my $node = $cluster->node(1);
$cluster->sql(1, 'CREATE TABLE orders (id int, day date)');

# Start a session that waits in the queue of "deploy".
sub start_waiting
{
	my ($statement) = @_;
	my $session = $cluster->session(1);
	my $before = $cluster->sql(1, "SELECT quorum.count('deploy/', prefix => true)");
	$cluster->send_to($session, $statement);
	ok($cluster->wait_until('a waiting session',
			sub { $cluster->sql(1, "SELECT quorum.count('deploy/', prefix => true)") == $before + 1 }), "waits: $statement");
	return $session;
}

# The holder of the lock builds an index concurrently.
my $holder = $cluster->session(1);
my $indexes = 0;
$cluster->send_to($holder, "SELECT 'locked=' || quorum.lock('deploy');");
ok($cluster->hear($holder, qr/locked=\d+/), 'a session holds the lock');

sub build_index
{
	$indexes++;
	$cluster->send_to($holder, "CREATE INDEX CONCURRENTLY orders_$indexes ON orders (id);\n\\echo built=$indexes\n");
	return $cluster->hear($holder, qr/built=$indexes/);
}

# A function holds a snapshot while it waits, so it must give way.
for my $call ("lock('deploy')", "campaign('deploy', 'v')", "semaphore_acquire('deploy', 1)")
{
	my $waiter = start_waiting("SELECT quorum.$call;");
	ok(build_index(), 'CREATE INDEX CONCURRENTLY does not wait for ever');
	ok($cluster->hear($waiter, qr/another session waits for this transaction/), 'the waiting function fails');
	ok($cluster->wait_until('an empty queue',
			sub { $cluster->sql(1, "SELECT quorum.count('deploy/', prefix => true)") == 1 }), 'and leaves the queue');
	$cluster->close_session($waiter);
}

# The procedures hold none, so they go on waiting.
my @waiters = map { start_waiting($_) }
	("CALL quorum.wait_lock('deploy');", "CALL quorum.wait_leadership('deploy', 'v');", "CALL quorum.wait_semaphore('deploy', 1);",
	'DO $$ DECLARE t bigint; BEGIN CALL quorum.wait_lock(\'deploy\', token => t); RAISE NOTICE \'%\', t; END $$;');
ok($cluster->wait_until('four sleeping procedures', sub { $cluster->sql(1, "SELECT count(*), count(backend_xmin), count(backend_xid)
		FROM pg_stat_activity WHERE query LIKE '%CALL quorum.wait_%' AND wait_event_type = 'Extension' AND pid <> pg_backend_pid()") eq '4|0|0' }),
	'a procedure that waits holds no snapshot');
ok(build_index(), 'CREATE INDEX CONCURRENTLY does not wait for procedures');
is($cluster->sql(1, "SELECT quorum.count('deploy/', prefix => true)"), 5, 'which are still in the queue');
ok($cluster->wait_until('the end of their locks', sub { $cluster->sql(1, "SELECT count(*) FROM pg_locks JOIN pg_stat_activity USING (pid)
		WHERE query LIKE '%CALL quorum.wait_%' AND pid <> pg_backend_pid()") eq '0' }),
	'and have no lock on their virtual transactions');

SKIP:
{
	skip 'needs PostgreSQL 17', 1 if $cluster->sql(1, 'SHOW server_version_num') < 170000;
	my $timed = $cluster->session(1);
	$cluster->send_to($timed, "SELECT quorum.session_lease();\nSET transaction_timeout = '3s';\nCALL quorum.wait_semaphore('deploy', 1) /* timed */;");
	my $late = "FROM pg_stat_activity WHERE query LIKE 'CALL%timed%' AND now() - query_start > '4s'";
	ok($cluster->wait_until('a long wait', sub { $cluster->sql(1, "SELECT pg_terminate_backend(pid) $late") }),
		'transaction_timeout does not end the wait');
	$cluster->wait_until('its key to go', sub { $cluster->sql(1, "SELECT quorum.count('deploy/', prefix => true)") == 5 });
}

my $canceled = start_waiting("CALL quorum.wait_lock('deploy');");
$cluster->sql(1, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity
	WHERE query LIKE 'CALL quorum.wait_lock%' ORDER BY query_start DESC LIMIT 1");
ok($cluster->hear($canceled, qr/canceling statement/), 'a procedure can be canceled');
ok($cluster->wait_until('its key to go',
		sub { $cluster->sql(1, "SELECT quorum.count('deploy/', prefix => true)") == 5 }), 'and leaves the queue');

$cluster->send_to($holder, "SELECT 'unlocked=' || quorum.unlock('deploy');");
for my $waiter (@waiters)
{
	ok($cluster->hear($waiter, qr/^(?:NOTICE:  )?\d+$/m), 'a procedure returns the token');
	$cluster->send_to($waiter, "SELECT 'unlocked=' || quorum.unlock('deploy');");
	ok($cluster->hear($waiter, qr/unlocked=true/), 'of a lock that it holds');
}
is($cluster->sql(1, 'SELECT count(*) FROM pg_index WHERE NOT indisvalid'), 0, 'all indexes are valid');

$cluster->stop;
done_testing();
