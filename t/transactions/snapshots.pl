# REPEATABLE READ and SERIALIZABLE keep their promises for keys, and for keys and tables together, or the
# transaction fails.  The same cases on a member, in another of its databases and on a proxy.
#
# Tier: default
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/snapshots.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RowLocker;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly
local $ENV{PGQ_FAULTS} = 1;

my $conf = "pg_quorum.request_timeout = '60s'\nautovacuum = off\nmax_prepared_transactions = 1\n";
my $cluster = QuorumCluster->new('snapshots', members => 1, conf => $conf)->start;
my $member = $cluster->node(1);
my $proxy = $cluster->start_proxy($conf);
$cluster->sql(1, "CREATE DATABASE second; ALTER DATABASE second SET quorum.prefix = 'second/'");
$member->safe_psql('second', 'CREATE EXTENSION pg_quorum');

my ($node, $place, $point, $own, $other, $third);
my @levels = map { "BEGIN ISOLATION LEVEL $_;" } 'REPEATABLE READ', 'SERIALIZABLE';
my ($repeatable, $serializable) = @levels;

sub unseen { my ($call) = @_; return "SELECT FROM (SELECT $call) c WHERE c::text = '';" }
sub put { my ($key, $value) = @_; return unseen("quorum.put('$key', '$value')") }
sub get { my ($key) = @_; return "SELECT quorum.get('$key');" }

sub start_anew
{
	$_->run('ROLLBACK') for $own, $other, $third;
	my $errors = $other->run(
		"BEGIN; DELETE FROM quorum.keys; UPDATE account SET amount = 100;
		INSERT INTO quorum.keys (key, value) VALUES ('a', '1'), ('b', '2'), ('c', '3'); COMMIT");
	die $errors if $errors ne '';
	return;
}

# The two sessions take turns.  Expect the rows and SQLSTATEs of both, and no warning.
sub check
{
	my ($name, $expected, @steps) = @_;
	my @got;
	start_anew();
	for my $i (0 .. $#steps)
	{
		my $session = $i % 2 ? $other : $own;
		push(@got, $session->run($steps[$i]), ('WARNING') x $session->{warnings});
	}
	is(join(' ', grep { $_ ne '' } @got), $expected, "$place: $name");
	return;
}

# Each returns the value of b
my %reads = (
	table => "SELECT value FROM quorum.keys WHERE key = 'b';",
	get => get('b'),
	get_kv => "SELECT value FROM quorum.get_kv('b');",
	range => "SELECT value FROM quorum.range('a', 'bz', descending => true, max_rows => 1);",
	count => "SELECT quorum.count('a', 'c');",
	scan_keys => "SELECT quorum.as_text(value) FROM quorum.scan_keys() WHERE key = 'b';",
	txn => "SELECT responses #>> '{0,range,kvs,0,value}'
		FROM quorum.txn(ARRAY[quorum.if_value('b', '=', '2')], ARRAY[quorum.op_range('b')]);");
my $all_reads = join('', @reads{ sort keys %reads });
my $all_old = join(' ', (2) x keys %reads);
my $change = put('b', 'new') . put('bb', 'new');

sub one_snapshot
{
	for my $begin (@levels)
	{
		check("$begin begun by $_", "2 $all_old", "$begin $reads{$_}", $change, "$all_reads COMMIT")
		  for sort keys %reads;
		check(
			"$begin with its own writes on top",
			"$all_old own 3",
			$begin . put('z', 'own'),
			$change, $all_reads . get('z') . "SELECT quorum.count('b', 'zz'); ROLLBACK");
	}
	check(
		'revision() is that of the snapshot',
		'2 2', $repeatable . get('b'),
		$change, "SELECT quorum.get('b', revision => quorum.revision());");
	check('READ COMMITTED has none', '2 new', 'BEGIN;' . get('b'), $change, get('b'));
	check(
		'immediate has one too',
		"2 $all_old", "$repeatable SET LOCAL pg_quorum.commit_mode = immediate;" . get('b'),
		$change, $all_reads);
	check(
		'a lock keeps it',
		'2 2', $repeatable . get('b'),
		$change, unseen("quorum.acquire('job', 'me', ttl => '1h')") . get('b'));
	check(
		'read_barrier() ends it',
		'2 new', $repeatable . get('b'),
		$change, unseen('quorum.read_barrier()') . get('b'));
	check(
		"a compaction: $_",
		'1 40001',
		$repeatable . get('a'),
		$change . unseen('quorum.compact(quorum.revision())'),
		$reads{$_}) for qw(table get range txn);
	check(
		'a compaction below own writes: ' . $_,
		'40001',
		$repeatable . put('z', 'own'),
		$change . unseen('quorum.compact(quorum.revision())'),
		$reads{$_}) for qw(get txn);
	return;
}

sub concurrent_updates
{
	my %writes = (
		UPDATE => "UPDATE quorum.keys SET value = '5' WHERE key = 'b';",
		DELETE => "DELETE FROM quorum.keys WHERE key = 'b';",
		upsert =>
		  "INSERT INTO quorum.keys (key, value) VALUES ('b', '5') ON CONFLICT (key) DO UPDATE SET value = '5';",
		put => put('b', '5'),
		increment => unseen("quorum.increment('b')"),
		delete => unseen("quorum.delete('b', prefix => true)"),
		put_if_absent => unseen("quorum.put_if_absent('b', '5')"));
	for my $write (sort keys %writes)
	{
		my @turns = ($repeatable . get('a'), undef, $writes{$write});
		check("$write after $_", '1 40001', $turns[0], unseen("quorum.$_"), $turns[2])
		  for "put('b', '7')", "delete('b')";
		check(
			"$write after a change of another key",
			'1', $turns[0],
			put('c', '7'),
			"$turns[2] COMMIT");
	}
	check(
		'DO NOTHING for a row that the snapshot lacks',
		'1 40001',
		$repeatable . get('a'),
		put('d', '7'),
		"INSERT INTO quorum.keys (key, value) VALUES ('d', '5') ON CONFLICT DO NOTHING");
	check(
		'a change does not find that row',
		'1 7',
		$repeatable . get('a'),
		put('d', '7'),
		"DELETE FROM quorum.keys WHERE key = 'd' RETURNING key; COMMIT;" . get('d'));
	return;
}

my $transfer =
  'BEGIN; UPDATE account SET amount = amount - 1;' . unseen("quorum.increment('b')") . 'COMMIT';

sub whole_transactions
{
	for my $begin (@levels, 'BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY;')
	{
		check(
			"$begin a row, then $_",
			'100 2', "$begin TABLE account",
			$transfer, "$reads{$_} COMMIT") for qw(table get txn);
		check(
			"$begin a key, then a row",
			'2 100', $begin . get('b'),
			$transfer, 'TABLE account; COMMIT');
		check(
			"$begin the key is too new for $_",
			'1 3 40001', "$begin SELECT 1",
			$transfer, get('b') . $_) for 'TABLE account', 'COPY account TO STDOUT';
		check(
			"$begin but another key is not",
			'1 1 100', "$begin SELECT 1",
			$transfer, get('a') . 'TABLE account');
	}
	return;
}

# Send the statements, and return when they have stopped at this fault point
sub stop_at
{
	my ($session, $where, $statements) = @_;
	my $pid = $session->run('SELECT pg_backend_pid()');
	append_to_file($node->data_dir . "/fault.$where", 'stop');
	$session->start($statements);
	$cluster->wait_until("the stop of $pid", sub { slurp_file("/proc/$pid/stat") =~ /\) T / });
	return $pid;
}

sub open_commits
{
	start_anew();
	my $pid = stop_at($other, $point, $transfer);
	$third->run(put('c', 'later'));
	is($own->run("$repeatable TABLE account; $reads{$_} ROLLBACK"),
		'100 40001', "$place: $_ while the rows are not visible yet")
	  for sort keys %reads;
	is($own->run("$repeatable TABLE account;" . get('c')),
		'100 later', "$place: other keys are current");
	kill('CONT', $pid);
	$other->result;
	is($own->run(get('b') . 'ROLLBACK'), '40001', "$place: the rows stay invisible");
	is($own->run("$repeatable TABLE account;" . get('b')),
		'99 3', "$place: but not for the next attempt");
	return;
}

sub cycles
{
	my $writes_row = $serializable . get('b') . 'UPDATE account SET amount = 0; COMMIT';
	my $reads_row = "$serializable TABLE account;";
	check("write skew: $_", '100 2 40001 2', $reads_row, $writes_row, "$_ COMMIT;" . get('b'))
	  for put('b', '0'), "UPDATE quorum.keys SET value = '0' WHERE key = 'b';";
	check(
		'write skew in the other order',
		'2 100 40001 100',
		$serializable . get('b'),
		$reads_row . put('b', '0') . 'COMMIT',
		'UPDATE account SET amount = 0; COMMIT; TABLE account');
	check(
		'an immediate write fails before it is made',
		'100 2 40001 2',
		$reads_row, $writes_row,
		'SET LOCAL pg_quorum.commit_mode = immediate;' . put('b', '0') . 'COMMIT;' . get('b'));
	check(
		'REPEATABLE READ allows it',
		'100 2 0', "$repeatable TABLE account",
		$writes_row, put('b', '0') . 'COMMIT;' . get('b'));
	for my $mode ('READ WRITE', 'READ ONLY')
	{
		my $begin = "BEGIN ISOLATION LEVEL SERIALIZABLE $mode; TABLE account";
		my $row = "$serializable UPDATE account SET amount = 0; COMMIT;";
		check(
			"$mode: an old row and a later key",
			'100 0 40001', $begin,
			$row . put('b', '0'),
			get('b') . $_) for 'COMMIT', "PREPARE TRANSACTION 'p'";
		check(
			"$mode: an old row and an old key",
			'100 1', $begin,
			$row . put('b', '0'),
			get('a') . 'COMMIT');
	}
	check('PREPARE of rows that depend on keys',
		'2 0A000',
		$serializable . get('b') . "UPDATE account SET amount = 0; PREPARE TRANSACTION 'p'");
	return;
}

# The row changes when it is too late for the writer of the key to fail.
sub late_conflict
{
	start_anew();
	$own->run($serializable . get('b') . 'SELECT FROM account');
	my $pid =
	  stop_at($other, 'keys_checked', "$serializable TABLE account;" . put('b', '0') . 'COMMIT');
	$own->start('UPDATE account SET amount = 0; COMMIT');
	$cluster->wait_until('its wait',
		sub { $own->is_done || $third->run('SELECT count(*) FROM pg_locks WHERE NOT granted') });
	kill('CONT', $pid);
	is($other->result . ', ' . $own->result,
		'100, 40001', "$place: write skew while the keys are on their way");
	return;
}

for my $where (
	[ $member, 'postgres', 'member', 'keys_committed' ],
	[ $member, 'second', 'other database', 'member_committed' ],
	[ $proxy, 'postgres', 'proxy', 'member_committed' ])
{
	($node, my $database, $place, $point) = @$where;
	$node->safe_psql($database, 'CREATE TABLE account AS SELECT 100 AS amount');
	($own, $other, $third) = map { RowLocker->new($cluster, $node->connstr($database)) } 1 .. 3;
	one_snapshot();
	concurrent_updates();
	whole_transactions();
	cycles();
	open_commits() if $ENV{FAULT_POINTS};
	late_conflict() if $ENV{FAULT_POINTS};
	start_anew();
}

# This set of reads names the snapshot of revision 1, which has no keys.
my $imitation = "BEGIN; SET LOCAL pg_quorum.read_set = 'x30013801';";
$own = RowLocker->new($cluster, $member->connstr('postgres'));
$own->run(
	"CREATE VIEW shown AS SELECT quorum.get('b');
	CREATE FUNCTION looked_up() RETURNS text LANGUAGE plpgsql AS \$\$ BEGIN RETURN quorum.get('b'); END \$\$"
);
is($own->run($imitation . get('b') . 'ROLLBACK'),
	'40001', 'a call reads the snapshot that a proxy names');
is($own->run("$imitation TABLE shown; SELECT looked_up(); ROLLBACK"),
	'2 2', 'a view or function does not');

$proxy->stop;
done_testing();
