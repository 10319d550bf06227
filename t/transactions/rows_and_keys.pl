# With on_commit, watchers hear of a key only when the rows are visible, and the rows are as
# durable as the keys.  Waiting procedures and workers hold up no maintenance of tables.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/rows_and_keys.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Watchers;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGQ_FAULTS} = 1;

my $cluster =
  QuorumCluster->new('rows', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $member = $cluster->node(1);
my $proxy =
  $cluster->start_proxy("restart_after_crash = on\nautovacuum = off\nbgwriter_lru_maxpages = 0\n");
$member->safe_psql('postgres',
	"CREATE DATABASE other; ALTER DATABASE other SET quorum.prefix = 'other/'");
$member->safe_psql('other', 'CREATE EXTENSION pg_quorum');

# The fault point is between the commit of the keys and that of the rows
my @places = (
	[ 'member', $member, 'postgres', 'keys_committed' ],
	[ 'proxy', $proxy, 'postgres', 'member_committed' ],
	[ 'other database', $member, 'other', 'member_committed' ]);

sub session
{
	my ($node, $database, $sql) = @_;
	my $session = $cluster->session_on($node->connstr($database));
	$cluster->send_to($session, "SELECT pg_backend_pid();\n$sql");
	$cluster->hear($session, qr/^\d+\n/);
	($session->{pid}) = $session->{out} =~ /^(\d+)/;
	return $session;
}

sub stop_of
{
	my ($pid) = @_;
	return $cluster->wait_until("the stop of $pid",
		sub { slurp_file("/proc/$pid/stat") =~ /\) T / });
}

for my $place (@places)
{
	my ($name, $node, $database, $point) = @$place;
	my $conninfo = $node->connstr($database);
	my $named = $database eq 'postgres';
	$node->safe_psql($database, 'CREATE TABLE flag (state text)');
	my $since = $node->safe_psql($database, 'SELECT quorum.revision()');
	my $stream = "CALL quorum.watch_stream('flag', start_revision => $since + 1)";
	my %watchers = (
		watch_stream => Watchers->new($conninfo, 1, $stream),
		watch => Watchers->new($conninfo, 1, "SELECT quorum.watch('flag')"));
	if ($named)
	{
		$node->safe_psql($database, "SELECT quorum.create_watch('named', 'flag')");
		$watchers{create_watch} = Watchers->new($conninfo, 1, 'LISTEN named');
	}

	append_to_file($node->data_dir . "/fault.$point", 'stop');
	my $writer = session($node, $database,
		"BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; INSERT INTO flag VALUES ('new'); SELECT quorum.put('flag', 'new'); COMMIT;"
	);
	stop_of($writer->{pid});
	is($node->safe_psql($database, "SELECT quorum.get('flag'), count(*) FROM flag"),
		'new|0', "$name: the key is there, and the row is not");

	my %readers = (
		wait => session(
			$node, $database,
			"SELECT type FROM quorum.wait('flag', since => $since);\nTABLE flag;\n\\echo END"),
		changes => session(
			$node,
			$database,
			"SET lock_timeout = 1;\nSELECT type FROM quorum.changes($since, 'flag');\nRESET lock_timeout;\nTABLE flag;\n\\echo END"
		));
	ok( $cluster->wait_until(
			'the waits',
			sub {
				$node->safe_psql($database,
					"SELECT count(*) FROM pg_stat_activity WHERE query !~ 'watch_stream' AND $writer->{pid} = ANY (pg_blocking_pids(pid))"
				) == 2;
			}),
		"$name: the calls that have the event wait for the transaction");

	# When this one has its event, the others have been woken for theirs.
	my $witness = Watchers->new($conninfo, 1, "SELECT quorum.watch('later')");
	$node->safe_psql($database, "SELECT quorum.put('later', 'x')");
	is($witness->settles_at(1), 1, "$name: a watch of another key does not wait");
	$witness->finish;
	is(join(' ', grep { $watchers{$_}->payloads } sort keys %watchers),
		'', "$name: no watcher has heard of it");
	is($node->safe_psql($database, "SELECT count(*) FROM quorum.changes($since, 'unrelated')"),
		0, "$name: a call without events does not wait");

	kill('CONT', $writer->{pid});
	for my $kind (sort keys %readers)
	{
		$cluster->hear($readers{$kind}, qr/END/);
		like($readers{$kind}{out}, qr/PUT\nnew\nEND/, "$name: after $kind, the row is visible");
	}
	ok($watchers{$_}->heard_until(sub { $watchers{$_}->payloads == 1 }),
		"$name: $_ hears of it afterwards")
	  for sort keys %watchers;

	# pg_repack waits until the transactions that pg_locks has shown are gone
	my $holder =
	  session($node, $database, "SELECT quorum.session_lease('1h'), quorum.lock('l') > 0 AS held;");
	$cluster->hear($holder, qr/\|t$/m);
	my $waiter = session($node, $database, <<'SQL');
SELECT quorum.session_lease('1h');
DO $$ DECLARE t bigint; BEGIN
	CALL quorum.wait_lock('l', NULL, t);
	RAISE NOTICE 'transactions: %', (SELECT count(*) FROM pg_locks WHERE locktype = 'virtualxid' AND pid = pg_backend_pid());
END $$;
SQL
	$cluster->wait_until(
		'the waiter',
		sub {
			$node->safe_psql($database, "SELECT waiters FROM quorum.locks WHERE name = 'l'") eq '1';
		});
	my $running = "FROM pg_locks WHERE locktype = 'virtualxid' AND pid <> pg_backend_pid()";
	my $seen =
	  $node->safe_psql($database, "SELECT coalesce(array_agg(virtualtransaction), '{}') $running");
	ok( $cluster->wait_until(
			'their end',
			sub {
				$node->safe_psql($database,
					"SELECT count(*) $running AND virtualtransaction = ANY ('$seen')") == 0;
			}),
		"$name: no transaction lasts while procedures wait");
	is($node->psql($database, 'CREATE INDEX CONCURRENTLY ON flag (state)', timeout => 120),
		0, "$name: CREATE INDEX CONCURRENTLY ends");
	$cluster->send_to($holder, "SELECT quorum.unlock('l');");
	$cluster->hear($waiter, qr/transactions: \d/);
	like(
		$waiter->{out},
		qr/transactions: 1/,
		"$name: what follows the wait is in a transaction that others can wait for");

	$cluster->send_to($waiter, "SELECT quorum.unlock('l');\n\\echo END");
	$cluster->hear($waiter, qr/END/);
	$node->safe_psql($database, "SELECT quorum.drop_watch('named')") if $named;
	$_->finish for values %watchers;
	$cluster->close_session($_) for $writer, $holder, $waiter, values %readers;
}

SKIP:
{
	skip('needs postgres_fdw', 2)
	  unless $member->safe_psql('other',
		"SELECT count(*) FROM pg_available_extensions WHERE name = 'postgres_fdw'");
	$member->safe_psql('other', sprintf(<<'SQL', $member->host, $member->port));
CREATE EXTENSION postgres_fdw;
CREATE SERVER own FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '%s', port '%d', dbname 'other');
CREATE USER MAPPING FOR CURRENT_USER SERVER own;
CREATE TABLE once (n int UNIQUE INITIALLY DEFERRED);
CREATE FOREIGN TABLE remote (n int) SERVER own OPTIONS (table_name 'once');
SQL
	my (undef, undef, $error) = $member->psql('other',
		"BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; INSERT INTO remote VALUES (1), (1); SELECT quorum.put('remote', 'v'); COMMIT"
	);
	like($error, qr/duplicate key/, 'other database: the commit of a foreign table fails');
	is($member->safe_psql('other', "SELECT quorum.count('remote')"), 0, 'before the keys are sent');
}

# Only the WAL writer would write an asynchronous commit.  Its death is a crash of the server.
my $wal_writer = "FROM pg_stat_activity WHERE backend_type = 'walwriter'";
my $pid = $proxy->safe_psql('postgres', "SELECT pid $wal_writer");
$cluster->wait_until(
	'the sleep of the WAL writer',
	sub {
		kill('STOP', $pid);
		stop_of($pid);
		return $proxy->safe_psql('postgres', "SELECT wait_event $wal_writer") eq 'WalWriterMain'
		  || !kill('CONT', $pid);
	});
$proxy->safe_psql(
	'postgres', q{SET synchronous_commit = off; SET pg_quorum.commit_mode = on_commit;
	BEGIN; INSERT INTO flag VALUES ('durable'); SELECT quorum.put('flag', 'durable'); COMMIT});
kill('KILL', $pid);
ok($proxy->poll_query_until('postgres', "SELECT pid <> $pid $wal_writer"),
	'the proxy recovers from a crash');
is($proxy->safe_psql('postgres', "SELECT state FROM flag WHERE state = quorum.get('flag')"),
	'durable', 'it has the row that belongs to the key');

done_testing();
