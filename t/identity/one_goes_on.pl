# Of two related clusters that both work, all members of one stop, also if only one of them reaches
# the other cluster.  An old member that merely believes in its quorum stops nobody.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/one_goes_on.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use JSON::PP;
use List::Util 'all';
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new(
	'one',
	members => 5,
	founders => 3,
	proxies => 1,
	plain => [ 1 .. 5 ])->start;

sub diagnosis
{
	my ($i) = @_;
	return decode_json($cluster->try_sql($i, 'SELECT quorum.diagnose()') // '{}');
}
sub is_stopped { my ($i) = @_; return (diagnosis($i)->{role} // '') eq 'quarantined' }
sub soon { my ($what, $test) = @_; return ok($cluster->wait_until($what, $test), $what) }

sub recover
{
	my ($i) = @_;
	$cluster->wait_until("the recovery of n$i",
		sub { !diagnosis($i)->{leader} && $cluster->try_sql($i, 'SELECT quorum.new_cluster()') })
	  or die "no recovery\n";
	return;
}

sub acquire
{
	my ($i, $lock) = @_;
	return $cluster->try_sql($i, "SELECT quorum.acquire('$lock', 'n$i', ttl => '10 min')");
}

# --- Three old voters and as many new ones

$cluster->sql(3, 'SELECT quorum.read_barrier()');
$cluster->set_links('cut', $cluster->links_between([ 1, 2 ], [ 3 .. 5 ]));
recover(3);
my $old = $cluster->leader(among => [ 1, 2 ]);
$cluster->sql($old, "SELECT quorum.put('k', 'old')");
$cluster->sql($_, 'SELECT quorum.read_barrier()') for 1, 2;
for my $i (4, 5)
{
	$cluster->change_members(3, "quorum.member_add('n$i', '${\ $cluster->peer_conninfo(3, $i)}')");
	$cluster->make_member($i,
			"pg_quorum.initial_cluster_state = existing\n"
		  . "pg_quorum.initial_cluster = 'n3=${\ $cluster->peer_conninfo($i, 3)}'");
	$cluster->await_vote($i);
}
ok(acquire($old, 'apart') && acquire(3, 'apart'), 'while they are apart, both grant a lock');

my $follower = 3 - $old;
$cluster->set_links('pass', $cluster->links_from([$follower], [3]));
soon(
	'all old members stop, though only a follower reaches the new cluster',
	sub {
		all { is_stopped($_) } 1, 2;
	});
ok(!acquire($_, 'met'), "n$_ grants no lock") for 1, 2;
$cluster->heal;
ok(acquire(3, 'met'), 'the new cluster does');
$cluster->node($old)->restart;
my $advice = causes('left-behind', sub { diagnosis($old) });
ok(is_stopped($old), 'a restart does not end the stop');
is($advice->{command}, 'SELECT quorum.rejoin()', 'the member names the next step');
is($cluster->sql($old, "SELECT quorum.get('k', serializable => true)"),
	'old', 'and has kept its data');
$cluster->node($_)->stop for 1, 2;

# --- A leader of three voters that was frozen during a recovery

my $frozen = $cluster->leader(among => [ 3 .. 5 ]);
my ($survivor, $lost) = grep { $_ != $frozen } 3 .. 5;
my $worker = $cluster->worker_pid($frozen, 'pg_quorum raft');
$cluster->node($lost)->stop;
kill('STOP', $worker);
$cluster->set_links('cut', $cluster->links_between([$frozen], [$survivor]));
recover($survivor);
$cluster->heal;
kill('CONT', $worker);
soon('a stray old leader stops', sub { is_stopped($frozen) });
soon(
	'the recovered member finds that one',
	sub {
		my $relative = diagnosis($survivor)->{lineage}{relative};
		return $relative && !$relative->{works};
	});
ok(acquire($survivor, 'alone'), 'and goes on, although it has fewer voters');

$cluster->stop;
done_testing();
