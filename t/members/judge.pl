# The judge: its rulings beside an oracle's; quorum.assess() on each member; removals beside a
# member that is down, frozen or just restarted; mistyped addresses.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/members/judge.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use FaultSeed 'fault_seed';
use Findings 'causes';
use HTTP::Tiny;
use JSON::PP;
use PostgreSQL::Test::Utils;
use Psql;
use SteadyCluster;
use Test::More;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

command_like(
	[ "$FindBin::RealBin/../../test/build/rulings", fault_seed(), 3000 ],
	qr/\A(?:[1-9]\d* )+agree$/,
	'the judge agrees with the oracle, for every reason');

Psql::keep_all_sessions();
my $cluster = SteadyCluster->new(
	'judge',
	gateway => 1,
	proxies => 1,
	conf => "pg_quorum.request_timeout = '60s'")->start;

sub now { return clock_gettime(CLOCK_MONOTONIC) }

sub assess
{
	my ($i, @arguments) = @_;
	return decode_json(
		$cluster->sql($i, 'SELECT quorum.assess(' . join(', ', map { "'$_'" } @arguments) . ')'));
}

sub diagnosis
{
	my ($i) = @_;
	return sub { $cluster->try_sql($i, 'SELECT quorum.diagnose()') }
}

sub writes
{
	my ($i, $what) = @_;
	return ok(
		$cluster->wait_until($what, sub { $cluster->try_sql($i, "SELECT quorum.put('a', 'b')") }),
		$what);
}

sub rules
{
	my ($i, $reason, @arguments) = @_;
	my $ruling;
	ok( $cluster->wait_until(
			$reason, sub { ($ruling = assess($i, @arguments))->{reason} eq $reason }),
		"n$i: @arguments: $reason") or diag(explain($ruling));
	return $ruling;
}

sub etcd
{
	my ($path, %request) = @_;
	return decode_json(
		HTTP::Tiny->new->post('http://' . $cluster->endpoint(1) . "/v3/cluster/member/$path",
			{ content => encode_json(\%request) })->{content});
}

sub has_one_address_each
{
	my ($what) = @_;
	return ok($cluster->wait_until($what, sub { diagnosis(1)->() !~ /"former_address": "/ }),
		$what);
}

$cluster->await_gateways;
my %id = map { @$_{qw(name ID)} } @{ etcd('list')->{members} };
$cluster->sql(1, "SELECT quorum.put('a', 'b'), quorum.lease_grant(3600), quorum.role_add('r')");
for my $i (1, 2)
{
	rules($i, 'ok', $_, 'n3') for qw(stop move remove transfer add);
	rules($i, 'member_works', $_) for qw(replace rejoin destroy);
	rules($i, 'has_leader', 'new_cluster');
}
is(join(' ', @{ assess(1, 'import')->{discards} }{qw(revision keys leases users roles)}),
	'2 1 1 0 1', 'it counts what an import discards');
is(assess(1, 'stop')->{discards}, undef, 'a stop discards nothing');
is(($cluster->sql_error(1, "SELECT quorum.assess('halt')"))[0], '22023', 'an unknown step');
is(($cluster->sql_error(1, "SELECT quorum.assess('stop', 'n9')"))[0], '42704', 'an unknown member');

# The member dies without the leader's notice, just before the request.
my $frozen = $cluster->worker_pid(3, 'pg_quorum raft');
$cluster->stop_asleep(3, $frozen);
my $session = $cluster->session(1);
$cluster->send_to($session, "SELECT quorum.member_remove('n2');");
$cluster->wait_until(
	'the request',
	sub {
		$cluster->sql(1,
			"SELECT count(*) FROM pg_stat_activity WHERE query ~ '^SELECT quorum.member_remove'");
	});
writes(1, 'a removal waits for a sign of life');
kill('KILL', $frozen);
$cluster->stop_immediately(3);
ok($cluster->hear($session, qr/running quorum.*"n3"/s), 'and is then refused with the cause');
$cluster->close_session($session);

for my $i (1, 2)
{
	like(rules($i, 'costs_majority', $_, 'n2')->{cause},
		qr/"n3"/, 'the cause names the member that is down')
	  for qw(stop move remove add);
	rules($i, 'ok', $_, 'n3') for qw(stop remove replace);
	rules($i, 'member_fails', 'transfer', 'n3');
}
like(($cluster->sql_error(2, 'SELECT quorum.leave()'))[1], qr/running quorum/, 'no member leaves');
is( etcd('remove', ID => $id{n2})->{message},
	'etcdserver: unhealthy cluster',
	"etcd's API refuses as etcd does");

# Both members that are left get wrong addresses: nobody is at one, and another member at the other.
$cluster->sql(1, "SELECT quorum.member_update('n2', 'host=127.0.0.1 port=$_')") for 1, 2;
ok( etcd('update', ID => $id{n1}, peerURLs => [ 'https://127.0.0.1:' . $cluster->port(2) ])
	  ->{members},
	'an address is accepted before the member is there');
writes($_, "n$_ writes in spite of wrong addresses") for 1, 2;
$cluster->node(2)->restart;
writes(2, 'also after a restart');
like(
	causes('moving', diagnosis(2))->{command},
	qr/member_update\('n1', 'host=127.0.0.1 port=/,
	'the way back is named');
$cluster->sql(1,
	"SELECT quorum.member_update('n1', 'host=127.0.0.1 port=" . $cluster->port(1) . "')");
$cluster->sql(1,
	"SELECT quorum.member_update('n2', 'host=127.0.0.1 port=" . $cluster->port(2) . "')");
has_one_address_each('the former addresses go when the leader and a follower answer at new ones');
writes(2, 'and they work there');

# What holds for five seconds is tried again if the machine was too slow.
sub just_restarted
{
	my ($look) = @_;
	return $cluster->wait_until(
		'a fresh member',
		sub {
			$cluster->node(3)->stop if $cluster->is_running(3);
			$cluster->start_member(3);
			$cluster->wait_until('its link', sub { assess(1, 'transfer', 'n3')->{safe} });
			return $look->();
		});
}
$cluster->set_links('cut', '2>3');
causes('connecting',
	just_restarted(sub { my $text = diagnosis(1)->(); $text =~ /"connecting"/ && $text }));
causes('link', diagnosis(1));
rules(1, 'costs_majority', 'stop');
$cluster->heal;

my $restarted;
my $answer = just_restarted(
	sub {
		$restarted = now();
		assess(1, 'remove', 'n2')->{reason} eq 'unsettled' && etcd('remove', ID => $id{n2});
	});
SKIP:
{
	skip('the member had the time to settle', 3) if $answer->{members} && now() - $restarted > 2;
	is( $answer->{message},
		'etcdserver: unhealthy cluster',
		"etcd's API relies on no member that has just connected");
	is($cluster->sql(2, 'SELECT quorum.leave()'), 't', 'SQL waits');
	is(assess(1, 'stop', 'n3')->{standing}, 'works', 'until it has settled');
}
rules(1, 'too_few_voters', 'stop');
like(
	$cluster->sql(1, "SELECT quorum.assess('destroy') ->> 'cause'"),
	qr/would have no majority/,
	'to destroy one of two names that too');

# n3 refuses the login of n1, which has no leader then.
$cluster->sql(3, 'ALTER ROLE quorum_peer NOLOGIN');
$cluster->node(1)->restart;
like(rules(1, 'others_answer', 'new_cluster')->{cause},
	qr/"n3"/, 'a member that refuses is not lost');
causes('refuses', diagnosis(1));
unlike(
	diagnosis(1)->(),
	qr/"unreachable"|"lost-majority"/,
	'nor unreachable, and no recovery is advised');
rules(1, 'no_leader', 'remove', 'n3');
rules(1, 'ok', 'stop');
$cluster->node(3)->stop;
rules(1, 'ok', 'new_cluster');

$cluster->stop;
done_testing();
