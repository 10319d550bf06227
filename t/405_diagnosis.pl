# The diagnosis, in SQL and through the gateway: on a leader, followers, a learner, a joining and a
# removed member; with a broken link, without a quorum, at the quota; and who may see what.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/405_diagnosis.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use HTTP::Tiny;
use JSON::XS;
use List::Util 'all';
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('diagnosis', members => 4, founders => 3, gateway => 1, proxies => 1, conf => <<'CONF')->start;
pg_quorum.request_timeout = '25s'
pg_quorum.auth_token_ttl = '1h'
CONF
my $json = JSON::XS->new->canonical->utf8->allow_nonref;

sub diagnose { my ($i) = @_; return $json->decode($cluster->sql($i, 'SELECT quorum.diagnose()')) }

sub post
{
	my ($i, $path, $request, $token) = @_;
	my $answer = HTTP::Tiny->new(timeout => 60)->post('http://' . $cluster->endpoint($i) . "/v3$path",
		{ content => $json->encode($request), headers => { defined $token ? (Authorization => $token) : () } });
	return eval { $json->decode($answer->{content}) } // { message => $answer->{content} };
}

sub by_gateway { my ($i, $token) = @_; return post($i, '/pg_quorum/diagnose', {}, $token) }
sub finding    { my ($diagnosis, $id) = @_; return (grep { $_->{id} eq $id } @{ $diagnosis->{findings} })[0] }
sub member     { my ($diagnosis, $i) = @_; return (grep { $_->{name} eq "n$i" } @{ $diagnosis->{members} })[0] }

# Without what concerns this machine, and the tests' own settings
sub summary
{
	my ($diagnosis) = @_;
	return join(' ', (map { $json->encode($diagnosis->{$_}) } qw(works survives)),
		grep { !/^(?:one-machine|history|durability|slow-disk)$/ } map { $_->{id} } @{ $diagnosis->{findings} });
}

# Wait until a member says this, and until its diagnosis passes the test; returns it.
sub says
{
	my ($i, $expected, $what, $test) = @_;
	my $diagnosis;
	my $passed = $cluster->wait_until($what, sub { summary($diagnosis = diagnose($i)) eq $expected && (!$test || $test->($diagnosis)) }, 90);
	ok($passed, "n$i: $what") or diag($json->encode($diagnosis));
	return $diagnosis;
}

sub configure
{
	my ($setting, $value) = @_;
	$cluster->sql($_, "ALTER SYSTEM SET $setting = '$value'; SELECT pg_reload_conf()") for $cluster->running;
	return;
}

sub knows_all
{
	my ($diagnosis) = @_;
	return all { $_->{reachable} && ($_->{lag} // 1) == 0 && $_->{size} && $_->{disk_free} && $_->{version} && ($_->{is_self} || $_->{round_trip_ms}) }
	  @{ $diagnosis->{members} };
}

# ---------------------------------------------------------------------------
# A healthy cluster
# ---------------------------------------------------------------------------

my $diagnosis;
$diagnosis = says($_, 'true 1', 'knows lag, round trip, version and disk of all', \&knows_all) for 1 .. 3;
is($diagnosis->{sentence}, 'The cluster works, and survives the failure of 1 more member.', 'the sentence');
is(join(' ', sort map { $_->{role} } @{ $diagnosis->{members} }), 'follower follower leader', 'the roles');
like(member($diagnosis, 1)->{address}, qr/\Ahost=127\.0\.0\.1 port=\d+\z/, 'an address');
is($diagnosis->{leader_changes}[-1]{leader}, $diagnosis->{leader}, 'the last change of leader');
is($cluster->sql(3, "SELECT (quorum.diagnose() #>> '{leader_changes,0,time}')::timestamptz BETWEEN pg_postmaster_start_time() AND clock_timestamp()"),
	't', 'and the time of the first');
ok(finding($diagnosis, 'one-machine'), 'all members are on one machine');
is_deeply([ sort keys %{ by_gateway(3) } ], [ sort keys %$diagnosis ], 'the gateway has the same document');

$cluster->sql(3, finding($diagnosis, 'history')->{command});
says(3, 'true 1', 'the advice about history helps', sub { !finding($_[0], 'history') });
$cluster->sql(3, "SELECT quorum.set_retention('all')");

# The two followers need each other when the leader fails.
$cluster->set_links('cut', $cluster->links_between([2], [3]));
for my $i (1 .. 3)
{
	ok( $cluster->wait_until('a broken link', sub {
				$cluster->try_sql(1, "SELECT quorum.move_leader('n1') FROM quorum.status WHERE leader <> 'n1'");
				summary($diagnosis = diagnose($i)) eq 'true 0 link' && finding($diagnosis, 'link')->{text} =~ /"n2" and "n3"/;
			}, 90), "n$i: a broken link between the followers") or diag($json->encode($diagnosis));
}
$cluster->heal;
says(1, 'true 1', 'the link is back');

# ---------------------------------------------------------------------------
# The quota
# ---------------------------------------------------------------------------

$cluster->sql(1, "SELECT count(quorum.put('large', repeat(i::text, 300000))) FROM generate_series(1, 9) i");
my $size = $cluster->sql(1, 'SELECT size_in_use FROM quorum.status');
configure('pg_quorum.quota_bytes', int($size * 1.15));
says(1, 'true 1 quota', 'the store is near its quota');
configure('pg_quorum.quota_bytes', int($size * 0.7));
$diagnosis = says(1, 'false 1 no-space', 'and above it');
is_deeply($diagnosis->{alarms}, ['NOSPACE'], 'the alarm');
configure('pg_quorum.quota_bytes', 0);
$diagnosis = says(1, 'false 1 no-space', 'the alarm outlasts its cause', sub { finding($_[0], 'no-space')->{text} =~ /below/ });
ok( $cluster->wait_until('writes', sub {
			$cluster->sql(1, finding($diagnosis, 'no-space')->{command});
			all { defined $cluster->try_sql($_, "SELECT quorum.put('small', '1')") } 1 .. 3;
		}), 'it is disarmed as advised');

# ---------------------------------------------------------------------------
# A member comes and goes
# ---------------------------------------------------------------------------

$cluster->make_member(4, "pg_quorum.initial_cluster_state = existing\n");
$diagnosis = says(4, 'null null joining', 'a joining member cannot tell', sub { finding($_[0], 'joining')->{text} =~ /has no member "n4"/ });
is($diagnosis->{sentence}, 'This member has not joined yet, and cannot tell whether the cluster works.', 'and says so');
is_deeply([ @$diagnosis{qw(revision members)} ], [ undef, [] ], 'it knows no revision and no member');
$cluster->node(4)->stop;
$cluster->change_members(1, "quorum.member_add('n4', '" . $cluster->peer_conninfo(1, 4) . "', learner => true)");
says(2, 'true 1 awaited', 'a member that has not come');
$cluster->start_member(4);
$diagnosis = says(4, 'true 1', 'a learner knows as much, and does not count', \&knows_all);
ok($cluster->wait_until('its gateway', sub { (by_gateway(4)->{role} // '') eq 'learner' }), 'its gateway answers');
$cluster->change_members(1, "quorum.member_promote('n4')");
says(4, 'true 1 even-voters', 'four voters survive no more than three');
$cluster->change_members(1, "quorum.member_remove('n4')");
$diagnosis = says(4, 'null null removed', 'a removed member cannot tell');
is(member($diagnosis, 1)->{reachable}, undef, 'nor whether the others run');
$cluster->node(4)->stop;

# ---------------------------------------------------------------------------
# Who may see what
# ---------------------------------------------------------------------------

$cluster->sql(1, 'CREATE ROLE stranger; CREATE ROLE watcher IN ROLE pg_monitor');
is(($cluster->sql_error(1, 'SET ROLE stranger; SELECT quorum.diagnose()'))[0], '42501', 'the function is not public');
is($cluster->sql(1, "SET ROLE watcher; SELECT quorum.diagnose() ->> 'member'"), 'n1', 'pg_monitor may call it');

$cluster->sql(1, "SELECT quorum.user_add('root', 'secret'), quorum.user_add('app', 'secret'), quorum.user_grant_role('root', 'root'), quorum.auth_enable()");
like(by_gateway(1)->{message}, qr/user name is empty/, 'the gateway wants a login');
like(by_gateway(1, 'forged.1')->{message}, qr/invalid auth token/, 'and a true one');
my %token;
for my $user (qw(root app))
{
	$token{$user} = $cluster->wait_until('a token', sub { post(1, '/auth/authenticate', { name => $user, password => 'secret' })->{token} });
}
ok($cluster->wait_until('the findings', sub { finding(by_gateway(1, $token{root}), 'history') }), 'root sees findings about settings');
$diagnosis = by_gateway(1, $token{app});
ok($diagnosis->{sentence} && !finding($diagnosis, 'history'), 'another user sees the cluster, but not these');

# ---------------------------------------------------------------------------
# Members fail
# ---------------------------------------------------------------------------

# Their connections stay open.
$cluster->set_links('freeze', $cluster->links_between([3], [ 1, 2 ]));
for my $i (1, 2)
{
	$diagnosis = says($i, 'true 0 unreachable lost-member', 'a silent member', sub { !member($_[0], 3)->{reachable} });
	is_deeply([ @{ member($diagnosis, 3) }{qw(lag round_trip_ms size)} ], [ undef, undef, undef ], 'nothing is known about it');
}
is($diagnosis->{sentence}, 'The cluster works, but does not survive another failure.', 'the sentence');

$cluster->node(2)->stop('immediate');
$diagnosis = says(1, 'false null no-quorum unreachable unreachable lost-majority', 'no quorum');
like($diagnosis->{sentence}, qr/^The cluster does not work, or this member is cut off from it: it finds 1 of 3 voters working, and 2 are needed/, 'the sentence');
is(finding($diagnosis, 'lost-majority')->{command}, 'SELECT quorum.new_cluster()', 'the way out is named');
unlike($json->encode($diagnosis), qr/remove/, 'and no removal, which would need a quorum');
is(by_gateway(1, $token{app})->{sentence}, $diagnosis->{sentence}, 'the gateway answers without a quorum');

my $session = $cluster->session(1);
$cluster->send_to($session, "BEGIN; LOCK TABLE quorum.mvcc; SELECT 'locked';");
$cluster->hear($session, qr/locked/);
says(1, 'null null trouble', 'a locked store delays no diagnosis', sub { finding($_[0], 'trouble')->{text} =~ /lock/ });
$cluster->close_session($session);

$cluster->stop('immediate');
done_testing();
