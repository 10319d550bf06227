# A lock or lease that a transaction with pending writes gives up goes after those writes, on a
# member, on a proxy and in a member's other database.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/give_up.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RowLocker;
use Test::More;
use Timeout 'eventually';

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly
local $ENV{PGQ_FAULTS} = 1;

my $cluster =
  QuorumCluster->new('give_up', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $member = $cluster->node(1);
my $proxy = $cluster->start_proxy;
$member->safe_psql('postgres',
	"CREATE DATABASE other; ALTER DATABASE other SET quorum.prefix = 'other/'");
$member->safe_psql('other', 'CREATE EXTENSION pg_quorum');

# The fault point is between the commit of the keys and that of the rows
my @places = (
	[ 'member', $member, 'postgres', 'keys_committed' ],
	[ 'proxy', $proxy, 'postgres', 'member_committed' ],
	[ 'other database', $member, 'other', 'member_committed' ]);

# How the lock "l" is taken, with its token in :t, and how it is given up
my $acquire = "SELECT quorum.acquire('l', 'me', '1h') AS t \\gset\n";
my $lock = "SELECT quorum.lock('l') AS t \\gset\n";
my %ways = (
	unlock => [ $lock, "quorum.unlock('l')" ],
	resign => [ "SELECT quorum.campaign('l', 'me') AS t \\gset\n", "quorum.resign('l')" ],
	semaphore_release =>
	  [ "SELECT quorum.semaphore_acquire('l', 1) AS t \\gset\n", "quorum.semaphore_release('l')" ],
	release => [ $acquire, "quorum.release('l', :t)" ],
	lease_revoke => [
		"${acquire}SELECT lease FROM quorum.range('l/', prefix => true) \\gset\n",
		'quorum.lease_revoke(:lease)'
	],
	end_session_lease => [ $lock, 'quorum.end_session_lease()' ]);
my $put = "SELECT FROM quorum.put('k', 'new') \\g /dev/null\n";

for my $place (@places)
{
	my ($name, $node, $database, $point) = @$place;
	my $connect = sub { RowLocker->new($cluster, $node->connstr($database)) };
	my ($one, $two) = ($connect->(), $connect->());
	my $state = sub { $two->run("SELECT quorum.count('l/', prefix => true), quorum.get('k')") };
	my $reset = sub { $two->run("SELECT quorum.put('k', 'old')") };

	for my $way (sort keys %ways)
	{
		my ($take, $give) = @{ $ways{$way} };
		for ([ COMMIT => 'new' ], [ ROLLBACK => 'old' ])
		{
			my ($end, $value) = @$_;
			$reset->();
			is( $one->run(
					"$take BEGIN; SELECT quorum.assert_token('l', :t) = :t; $put SELECT $give"),
				't t',
				"$name: $way has its result");
			is($state->(), '1|old', "$name: but the lock stays");
			is($one->run($end), '', "$name: $end succeeds");

			# the lease of a session is always revoked in the background
			eventually('the lease ends', sub { $state->() =~ /^0/ }) if $way eq 'end_session_lease';
			is($state->(), "0|$value", "$name: and frees the lock");
		}
	}

	$one->run('CREATE TABLE guarded (n int)');
	for my $way (sort keys %ways)
	{
		my ($take, $give) = @{ $ways{$way} };
		is($one->run("$take BEGIN; INSERT INTO guarded VALUES (1); SELECT $give"),
			't', "$name: $way after a change of a table only");
		is($state->(), '1|old', "$name: leaves the lock too");
		is($one->run('COMMIT'), '', "$name: until the rows are visible");
		eventually('the lock goes', sub { $state->() eq '0|old' });
	}

	$reset->();
	is($one->run("BEGIN; $lock SELECT quorum.unlock('l'); $put"),
		't', "$name: unlock before any write");
	is($state->(), '0|old', "$name: frees the lock at once");
	$one->run('ROLLBACK');

	is( $one->run(
			"BEGIN; $lock $put SELECT quorum.unlock('l'), quorum.unlock('l'); SELECT quorum.lock('l') = :t; COMMIT"
		),
		't|f t',
		"$name: a lock is given up once, and can be taken again");
	is($state->(), '1|new', "$name: it then outlasts the transaction");

	$reset->();
	is($one->run("BEGIN; $put SAVEPOINT s; SELECT quorum.unlock('l'); ROLLBACK TO s"),
		't', "$name: unlock behind a savepoint");
	is($state->(), '1|old', "$name: the rollback to it frees nothing");
	$one->run('COMMIT');
	is($state->(), '0|new', "$name: and does not undo the unlock");

	is( $one->run(
				"SELECT quorum.lease_grant('1h') AS lease \\gset\n"
			  . "BEGIN; SELECT FROM quorum.put('leased', '', lease => :lease) \\g /dev/null\n $put"
			  . "SELECT quorum.lease_revoke(:lease); SAVEPOINT s; SELECT quorum.lease_revoke(:lease); ROLLBACK TO s;"
			  . "COMMIT; SELECT quorum.count('leased')"),
		't ' . $two->run('SELECT quorum.lease_revoke(1)') . ' 0',
		"$name: a pending key goes with its lease, which is revoked only once");

	is( $one->run(
			"$acquire BEGIN; $put SELECT quorum.release('l', :t), quorum.release('l', :t), quorum.renew('l', :t);"
			  . "SAVEPOINT s; SELECT quorum.lock('l'); ROLLBACK TO s; SELECT quorum.acquire('l', 'next'); ROLLBACK"
		),
		't|t| 55000 55000',
		"$name: a transaction does not wait for itself");
	is( $one->run(
			"$lock BEGIN; $put SELECT quorum.end_session_lease(); SELECT quorum.lock('m'); ROLLBACK"
		),
		't 55000',
		"$name: nor does it get a lock on a lease that ends");
	eventually("$name: the lease ends", sub { $state->() =~ /^0/ });

	$reset->();
	$one->run("$acquire BEGIN; $put SELECT quorum.release('l', :t)");
	$two->run("SELECT quorum.delete('l/', prefix => true)");
	is($one->run('COMMIT'), '40001', "$name: a lock that is lost before the commit prevents it");
	is($state->(), '0|old', "$name: so nothing is written");

	my $leaver = $connect->();
	$leaver->run("$acquire BEGIN; $put SELECT quorum.release('l', :t)");
	$cluster->close_session($leaver->{session});
	eventually("$name: the end of the session carries a release out",
		sub { $state->() eq '0|old' });

	# Each has unlocked the lock that the other wants
	my @crossed = ([ $one, 'a', 'b' ], [ $two, 'b', 'a' ]);
	$_->[0]->run("BEGIN; SELECT quorum.lock('$_->[1]'); $put SELECT quorum.unlock('$_->[1]')")
	  for @crossed;
	$_->[0]
	  ->start("SELECT quorum.lock('$_->[2]') > 0; ROLLBACK; SELECT FROM quorum.unlock('$_->[2]')")
	  for @crossed;
	like($one->result . $two->result, qr/40P01/, "$name: a deadlock is reported");

	$reset->();
	$node->safe_psql($database, "SELECT quorum.put('n', 0)");
	my $script = PostgreSQL::Test::Utils::tempdir() . '/count.sql';
	append_to_file($script, <<'SQL');
BEGIN;
SELECT quorum.lock('n');
SELECT quorum.get('n') AS n \gset
SELECT quorum.put('n', :n + 1);
SELECT quorum.unlock('n');
COMMIT;
SQL
	command_ok([ 'pgbench', '-n', '-c', 4, '-t', 25, '-f', $script, $node->connstr($database) ],
		"$name: four clients count under a lock");
	is($two->run("SELECT quorum.get('n')"), 100, "$name: and lose no update");

	next unless $ENV{FAULT_POINTS};
	my $pid = $one->run('CREATE TABLE t (n int); SELECT pg_backend_pid()');
	$one->run("BEGIN; $lock INSERT INTO t VALUES (1); $put SELECT quorum.unlock('l')");
	append_to_file($node->data_dir . "/fault.$point", 'stop');
	$one->start('COMMIT');
	$cluster->wait_until('the stop', sub { slurp_file("/proc/$pid/stat") =~ /\) T / });
	is($state->(), '1|new', "$name: the lock stays until the rows are visible");
	kill 'CONT', $pid;
	is($one->result . $state->(), '0|new', "$name: and no longer");
}

$proxy->stop;
$cluster->stop;
done_testing();
