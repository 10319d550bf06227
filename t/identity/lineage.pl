# Clusters that recoveries have made find each other: a copy, a successor beside a cluster that works,
# siblings, a chain, and old members that come back.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/lineage.pl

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

my $cluster = QuorumCluster->new('lineage', proxies => 1, plain => [ 1 .. 3 ])->start;

sub diagnosis
{
	my ($i) = @_;
	return decode_json($cluster->try_sql($i, 'SELECT quorum.diagnose()') // '{}');
}

sub of
{
	my ($i) = @_;
	return sub { diagnosis($i) }
}
sub uid { my ($i) = @_; return diagnosis($i)->{lineage}{uid} // '' }
sub relative { my ($i) = @_; return diagnosis($i)->{lineage}{relative} // { relation => 'none' } }
sub is_stopped { my ($i) = @_; return (diagnosis($i)->{role} // '') eq 'quarantined' }
sub soon { my ($what, $test) = @_; return ok($cluster->wait_until($what, $test), $what) }

sub isolate
{
	my ($i) = @_;
	return $cluster->set_links('cut', $cluster->links_between([$i], [ 1 .. 3 ]));
}

sub add
{
	my ($to, $i) = @_;
	return $cluster->change_members($to,
		"quorum.member_add('n$i', '" . $cluster->peer_conninfo($to, $i) . "')");
}

sub recover
{
	my ($i) = @_;
	$cluster->wait_until("the recovery of n$i",
		sub { !diagnosis($i)->{leader} && $cluster->try_sql($i, 'SELECT quorum.new_cluster()') })
	  or die "no recovery\n";
	return;
}

sub follow
{
	my ($finding) = @_;
	return $cluster->change_members($finding->{run_on} =~ s/n//r,
		$finding->{command} =~ s/SELECT //r);
}

sub are_one
{
	my ($what, $uid, @members) = @_;
	$cluster->await_vote($_) for @members;
	return soon(
		$what,
		sub {
			all { uid($_) eq $uid && relative($_)->{relation} eq 'none' } @members;
		});
}

# Until the member has had further answers of a cluster, and so has had the chance to stop
sub hears_again
{
	my ($i, $write) = @_;
	for (1 .. 3)
	{
		my $revision = $cluster->sql($write, "SELECT quorum.put('sign', 'of life')");
		$cluster->wait_until('an answer', sub { (relative($i)->{revision} // 0) >= $revision })
		  or die "no answer\n";
	}
	return;
}

my $first = uid(1);

# --- A copy for tests, while its original has no quorum

$cluster->node(3)->backup('base');
$cluster->node($_)->stop for 2, 3;
my $copy = QuorumNode->new('copy');
$copy->init_from_backup($cluster->node(3), 'base');
$copy->append_conf('postgresql.conf', "pg_quorum.request_timeout = '120s'");
isolate(3);
$copy->start;
$copy->poll_query_until('postgres', "SELECT role = 'quarantined' FROM quorum.status");
$copy->safe_psql('postgres',
	"SELECT quorum.new_cluster(); SELECT quorum.member_update('n3', 'host=127.0.0.1 port=${\ $copy->port}')"
);
$cluster->heal;
$copy->wait_for_log(qr/member "n1" belongs to the cluster from which/);
is( $copy->safe_psql(
		'postgres',
		"SELECT l #>> '{ancestors,0,uid}', l -> 'relative' FROM jsonb_extract_path(quorum.diagnose(), 'lineage') l"
	),
	"$first|null",
	'a copy knows its original, and has no quarrel with it');
$cluster->start_member($_) for 2, 3;
$cluster->sql($_, "SELECT quorum.put('k', 'first')") for 1 .. 3;
are_one('nor has the original', $first, 1 .. 3);
$copy->stop;

# --- A member that is only cut off

$cluster->sql(3, 'SELECT quorum.read_barrier()');
isolate(3);
recover(3);
$cluster->sql($cluster->leader(among => [ 1, 2 ]), "SELECT quorum.put('k', 'first')") for 1, 2;
my $token = $cluster->sql(3, "SELECT quorum.put('k', 'second')");

# As long as n3 cannot ask, it does not know that it must stop.
$cluster->set_links('pass', $cluster->links_from([1], [3]));
is(causes('two-clusters', of($_))->{run_on}, 'n3', "n$_ advises to give up the recovered member")
  for 1, 2;
is( join(' ', map { relative($_)->{relation} } 1, 2),
	'successor successor',
	'each knows the relation, also n2, which does not reach it');
hears_again(1, 3);
$cluster->node(2)->stop;
$cluster->node(1)->restart;
like(
	causes('left-behind', of(1))->{text},
	qr/lacks up to 2 of its revisions.*To keep those.*export/,
	'the old side is told what only it has');
$cluster->heal;
like(
	causes('member-left-behind', of(3))->{text},
	qr/"n[12]" is at \d+: the new cluster lacks up to 2 /,
	'and so is the new one');
hears_again(1, 3);
ok(!is_stopped(1), 'restarts do not stop a cluster that has worked beside its successor');
like(
	($cluster->sql_error(1, 'SELECT quorum.new_cluster()'))[1],
	qr/could run beside another.*"n3" belongs to a new cluster/s,
	'no third one is founded');
$cluster->start_member(2);
soon('the cluster with fewer voters stops when both work', sub { is_stopped(3) });
is($cluster->sql(3, "SELECT quorum.get('k', serializable => true)"), 'second', 'with its data');
soon('the cluster that goes on passes its revisions',
	sub { $cluster->sql(1, 'SELECT quorum.revision()') > $token });
like(
	causes('left-behind', of(3))->{text},
	qr/has stopped for it.*writes since the recovery.*To keep those/,
	'and says so');
$cluster->change_members($cluster->leader(among => [ 1, 2 ]), "quorum.member_remove('n3')");
$cluster->node($_)->restart for 1, 2;
add(1, 3);
follow(causes('left-behind', of(3)));
are_one('it joins the two, also after a removal', $first, 1 .. 3);
like(
	($cluster->sql_error(1, "SELECT quorum.join_cluster('host=127.0.0.1 port=${\ $copy->port}')"))
	[1],
	qr/found no second one/,
	'a working member stays');
is(($cluster->sql_error(1, "SELECT quorum.join_cluster('nonsense')"))[0],
	'22023', 'an address is checked');

# --- Two siblings, which do not list each other

$cluster->node(1)->stop;
isolate(3);
recover($_) for 2, 3;
$cluster->heal;
soon('one of two siblings stops', sub { is_stopped(2) || is_stopped(3) });
my ($stays, $yields) = is_stopped(2) ? (3, 2) : (2, 3);
causes('member-left-behind', of($stays));
ok( relative($yields)->{stays}
	  && !relative($stays)->{stays}
	  && relative(2)->{relation} eq 'sibling',
	'siblings agree on the one that stays');
my $second = uid($stays);
follow(causes('member-left-behind', of($stays)));
follow(causes('left-behind', of($yields)));
are_one('and become one', $second, 2, 3);

# --- A chain: the member that came later is recovered, with the same ids

$cluster->node($stays)->stop;
$cluster->node($yields)->append_conf('postgresql.conf', 'pg_quorum.force_new_cluster = on');
$cluster->node($yields)->restart;
$cluster->sql($yields, "SELECT quorum.put('k', 'third')");
is( join(' ', map { $_->{uid} } @{ diagnosis($yields)->{lineage}{ancestors} }),
	"$second $first",
	'the ancestry has reached it');
$cluster->start_member($_) for 1, $stays;
soon('members of both ancestors stop', sub { is_stopped(1) && is_stopped($stays) });
$cluster->node($yields)->append_conf('postgresql.conf', 'pg_quorum.force_new_cluster = off');
$cluster->node($yields)->restart;
like(causes('member-left-behind', of($yields))->{command},
	qr/member_add/, 'the new cluster finds them, though they have stopped');

$cluster->node($_)->stop for 2, 3;
$cluster->node(1)->restart;
like(
	causes('left-behind', of(1))->{text},
	qr/takes no part.*does not answer now/,
	'a member stays stopped');
follow(causes('lost-majority', of(1)));
is($cluster->sql(1, "SELECT quorum.get('k')"),
	'first', 'but can be recovered if the successor is lost');
$cluster->start_member($stays);
add(1, $stays);
$cluster->wait_until('the relative', sub { relative($stays)->{works} });
$cluster->sql($stays, 'SELECT quorum.rejoin()');
are_one('rejoin() finds the cluster that works', uid(1), 1, $stays);

# --- A member with another login, as a clone for staging gets it

$cluster->node(1)
  ->append_conf('postgresql.conf', "pg_quorum.peer_conninfo = 'user=staging sslmode=disable'");
$cluster->node(1)->restart;
causes('refuses', of(1));
is(($cluster->sql_error(1, "SELECT quorum.new_cluster($_)"))[0], '55000', "new_cluster($_) refuses")
  for '', '0', '0, force => false';
is($cluster->sql(1, 'SELECT quorum.new_cluster(-2, force => true)'), 't', 'it takes "force"');
ok($cluster->sql(1, "SELECT quorum.put('k', 'staging')"), 'and founds a cluster');

$cluster->stop;
done_testing();
