# Row locks on quorum.keys outlast a change of leader.  A transaction that loses them fails.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/lost_row_locks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use QuorumCluster;
use RowLocker;
use Test::More;
use Waits 'make_leader';

my $cluster = QuorumCluster->new(
	'lost_rows',
	proxies => 1,
	conf => "pg_quorum.request_timeout = '60s'\npg_quorum.election_timeout = '2s'")->start;
my $proxy = $cluster->start_proxy;
my $keys = 'quorum.keys';
$cluster->sql(1, "SELECT quorum.put('$_', 'old')") for 'a' .. 'f';
$cluster->sql(1,
	"INSERT INTO $keys (key, value) SELECT 'many/' || i, '' FROM generate_series(1, 3000) i");
$cluster->sql($_, 'CREATE TABLE notes (n int)') for $cluster->members;
$proxy->safe_psql('postgres', 'CREATE TABLE notes (n int)');

sub on_member { my ($i) = @_; return RowLocker->new($cluster, $cluster->conninfo($i)) }
sub on_proxy { return RowLocker->new($cluster, $proxy->connstr('postgres')) }

my $on_commit = 'SET LOCAL pg_quorum.commit_mode = on_commit';
my $commit = 'INSERT INTO notes VALUES (1); COMMIT';

# The leader crashes.  The proxy uses n1.
$cluster->agreed;
make_leader($cluster, 3);
my %holder = (
	a => on_member(1)->lock_row('a'),
	b => on_member(2)->lock_row('b'),
	c => on_proxy()->lock_row('c'),
	d => on_member(3)->lock_row('d'));
my $probe = on_member(2);
$cluster->stop_immediately(3);
is($probe->probe($_), 'locked', "row $_ stays locked after a crash of the leader") for qw(a b c);
ok($probe->await_free('d'), 'the lock of its own session ends');
is($holder{$_}->run($commit), '', "the holder of $_ commits") for qw(a b c);
$cluster->start_member(3);
make_leader($cluster, 2);

# More keys than one message holds
my $bulk = on_member(3);
my $third = "key ^@ 'many/' AND substr(key, 6)::int % 3 =";
$bulk->run("BEGIN; $on_commit; UPDATE $keys SET value = 'x' WHERE $third 1");
$bulk->run("SELECT FROM $keys WHERE $third 2 FOR UPDATE");
make_leader($cluster, $_) for 1, 2;
is($probe->probe("many/$_"), $_ % 3 ? 'locked' : 'free', "many/$_ after two new leaders")
  for 1 .. 3, 997, 998;
is($bulk->run('COMMIT'), '', 'the large transaction commits');

# A backend ends
for my $session (on_member(1), on_proxy())
{
	$session->lock_row('a')->start('SELECT pg_terminate_backend(pg_backend_pid())');
	ok($probe->await_free('a'), 'a lock ends with its backend');
}

# The member's session of a proxy ends, and the proxy connects again
my $end_sessions =
  "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy'";
for my $case (
	[ 'COMMIT', '40001' ],
	[ "SELECT quorum.get('a'); $commit", 'old 40001' ],
	[ "DELETE FROM $keys WHERE key = 'a'; ROLLBACK", '40001' ],
	[ "SELECT FROM $keys WHERE key = 'b' FOR SHARE; ROLLBACK", '40001' ])
{
	my ($rest, $expected) = @$case;
	my $session = on_proxy()->lock_row('a');
	$cluster->sql($_, $end_sessions) for $cluster->members;
	is($session->run($rest), $expected, "after a proxy has lost its connection: $rest");
	is($session->lock_row('a')->run('COMMIT'), '', 'its next transaction works');
}

# Each of these transactions on n1 loses its lock, and goes on when n1 is back.
my %rest = (
	a => [ 'COMMIT', '40001' ],
	b => [ $commit, '40001' ],
	c => [ "DELETE FROM $keys WHERE key = 'c'; ROLLBACK", '40001' ],
	d => [ "$on_commit; SELECT FROM quorum.put('d', 'new'); COMMIT", '40001' ],
	e => [ "ROLLBACK TO s; SELECT key FROM $keys WHERE key = 'e' FOR UPDATE; COMMIT", 'e' ],
	f => [ $commit, '40001' ]);

sub lose_locks
{
	my ($how, $leader, $moves) = @_;
	make_leader($cluster, $leader);
	%holder = map { $_ => on_member(1)->lock_row($_) } 'a' .. 'd';
	$holder{e} = on_member(1);
	$holder{e}->run("BEGIN; SAVEPOINT s; SELECT FROM $keys WHERE key = 'e' FOR UPDATE");
	$holder{f} = on_proxy()->lock_row('f');
	$cluster->set_links('cut', $cluster->links_between([1], [ 2, 3 ]));
	$cluster->leader(among => [ 2, 3 ]);
	ok($probe->await_free($_), "$how: the lock on $_ ends") for sort keys %rest;

	# The next leader has granted nothing yet when n1 reclaims its locks.
	my $next = 5 - $cluster->leader(among => [ 2, 3 ]);
	$cluster->sql($next, "SELECT quorum.move_leader('n$next')") if $moves;
	$cluster->heal;
	$cluster->sql(1, 'SELECT quorum.read_barrier(); SELECT pg_sleep(1)');
	is($holder{$_}->run($rest{$_}[0]), $rest{$_}[1], "$how: $rest{$_}[0]") for sort keys %rest;
	return;
}

lose_locks('the leader is cut off', 1, 0);
lose_locks('and its successor is replaced', 1, 1);
lose_locks('a follower is cut off, and the leader replaced', 2, 1);

is($cluster->current_sql(1, "SELECT count(*) FROM $keys WHERE value = 'old'"),
	6, 'no key has changed');
is( $cluster->sql(1, 'SELECT count(*) FROM notes')
	  . $proxy->safe_psql('postgres', 'SELECT count(*) FROM notes'),
	'11',
	'and only those that kept their locks have written to tables');

$proxy->stop;
$cluster->stop;
done_testing();
