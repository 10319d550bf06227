# The diagnosis, in SQL and through the gateway: on a leader, followers, a learner, a joining and a
# removed member; with a broken link or a full disk, without a quorum, at the quota; and who may see what.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/diagnosis.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib", "$FindBin::RealBin/../../cli";
use Findings 'causes';
use HTTP::Tiny;
use JSON::XS;
use List::Util 'all';
use PgQuorum::Command::Doctor;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new(
	'diagnosis',
	members => 4,
	founders => 3,
	gateway => 1,
	proxies => 1,
	conf => <<'CONF')->start;
pg_quorum.request_timeout = '25s'
pg_quorum.auth_token_ttl = '1h'
CONF
my $json = JSON::XS->new->canonical->utf8->allow_nonref;

sub diagnose { my ($i) = @_; return $json->decode($cluster->sql($i, 'SELECT quorum.diagnose()')) }

sub post
{
	my ($i, $path, $request, $token) = @_;
	my $answer = HTTP::Tiny->new(timeout => 60)->post(
		'http://' . $cluster->endpoint($i) . "/v3$path",
		{
			content => $json->encode($request),
			headers => { defined $token ? (Authorization => $token) : () }
		});
	return eval { $json->decode($answer->{content}) } // { message => $answer->{content} };
}

sub by_gateway { my ($i, $token) = @_; return post($i, '/pg_quorum/diagnose', {}, $token) }

sub finding
{
	my ($diagnosis, $id) = @_;
	return (grep { $_->{id} eq $id } @{ $diagnosis->{findings} })[0];
}

sub member
{
	my ($diagnosis, $i) = @_;
	return (grep { $_->{name} eq "n$i" } @{ $diagnosis->{members} })[0];
}

# Without what concerns this machine, and the tests' own settings.  fills-store depends on how
# lately the store has grown; usage.pl tests it.
sub summary
{
	my ($diagnosis) = @_;
	return join(' ',
		(map { $json->encode($diagnosis->{$_}) } qw(works survives)),
		grep { !/^(?:one-machine|history|durability|slow-disk|fills-store)$/ }
		  map { $_->{id} } @{ $diagnosis->{findings} });
}

# Wait until a member says this, and until its diagnosis passes the test; returns it.
sub says
{
	my ($i, $expected, $what, $test) = @_;
	my $diagnosis;
	my $passed = $cluster->wait_until($what,
		sub { summary($diagnosis = diagnose($i)) eq $expected && (!$test || $test->($diagnosis)) });
	ok($passed, "n$i: $what") or diag($json->encode($diagnosis));
	return $diagnosis;
}

sub configure
{
	my ($setting, $value, @members) = @_;
	$cluster->sql($_, "ALTER SYSTEM SET $setting = '$value'; SELECT pg_reload_conf()")
	  for @members ? @members : $cluster->running;
	return;
}

sub knows_all
{
	my ($diagnosis) = @_;
	return all
	{
			 $_->{reachable}
		  && ($_->{lag} // 1) == 0
		  && $_->{size}
		  && $_->{disk_free}
		  && $_->{version}
		  && ($_->{is_self} || $_->{round_trip_ms})
	} @{ $diagnosis->{members} };
}

# ---------------------------------------------------------------------------
# A healthy cluster
# ---------------------------------------------------------------------------

my $diagnosis;
$diagnosis = says($_, 'true 1', 'knows lag, round trip, version and disk of all', \&knows_all)
  for 1 .. 3;
is( $diagnosis->{sentence},
	'The cluster works, and survives the failure of 1 more member.',
	'the sentence');
is( join(' ', sort map { $_->{role} } @{ $diagnosis->{members} }),
	'follower follower leader',
	'the roles');
like(member($diagnosis, 1)->{address}, qr/\Ahost=127\.0\.0\.1 port=\d+\z/, 'an address');
is($diagnosis->{leader_changes}[-1]{leader}, $diagnosis->{leader}, 'the last change of leader');
is( $cluster->sql(
		3,
		"SELECT (quorum.diagnose() #>> '{leader_changes,0,time}')::timestamptz BETWEEN pg_postmaster_start_time() AND clock_timestamp()"
	),
	't',
	'and the time of the first');
causes('one-machine', $diagnosis);
is_deeply(
	[ sort keys %{ by_gateway(3) } ],
	[ sort keys %$diagnosis ],
	'the gateway has the same document');

causes('history', sub { diagnose(3) });
$cluster->sql(
	3,
	$cluster->wait_until(
		'the advice about history',
		sub { (finding(diagnose(3), 'history') // {})->{command} }));
says(3, 'true 1', 'the advice about history helps', sub { !finding($_[0], 'history') });
$cluster->sql(3, "SELECT quorum.set_retention('all')");

# The two followers need each other when the leader fails.
$cluster->set_links('cut', $cluster->links_between([2], [3]));
for my $i (1 .. 3)
{
	ok( $cluster->wait_until(
			'a broken link',
			sub {
				$cluster->try_sql(1,
					"SELECT quorum.move_leader('n1') FROM quorum.status WHERE leader <> 'n1'");
				summary($diagnosis = diagnose($i)) eq 'true 0 link'
				  && finding($diagnosis, 'link')->{text} =~ /"n2" and "n3"/;
			}),
		"n$i: a broken link between the followers") or diag($json->encode($diagnosis));
}
causes('link', $diagnosis);
$cluster->heal;
says(1, 'true 1', 'the link is back');

$cluster->set_links('cut', $cluster->links_from([2], [1]));
ok( $cluster->wait_until(
		'a link that is broken one way',
		sub {
			# n2 could not hand the leadership to n1.
			$cluster->try_sql(3,
				"SELECT quorum.move_leader(CASE leader WHEN 'n2' THEN 'n3' ELSE 'n1' END) FROM quorum.status WHERE leader <> 'n1'"
			);
			finding($diagnosis = diagnose(2), 'leader-unreachable');
		}),
	'n2 hears a leader that it cannot reach') or diag($json->encode($diagnosis));
causes('leader-unreachable', $diagnosis);
{
	my $table = '';
	no warnings qw(once redefine);    ## no critic (ProhibitNoWarnings)
	local *PgQuorum::Command::Doctor::say_line = sub { $table .= "@_\n" };
	PgQuorum::Command::Doctor::print_cluster($diagnosis);
	like($table, qr/\| leader +\| unreachable /, '"pg_quorum status" does not call it connected');
}
$cluster->heal;
says(2, 'true 1', 'it reaches the leader again');

# ---------------------------------------------------------------------------
# Troubles of one machine
# ---------------------------------------------------------------------------

configure('pg_quorum.disk_reserve', '1000TB', 3);
says(3, 'null null disk', 'its disk is full');
like(causes('disk', sub { diagnose(3) })->{text}, qr/Enlarge the volume/, 'with a remedy');
says(
	1, 'true 0 disk',
	'the disk of another member is full',
	sub { finding($_[0], 'disk')->{text} =~ /"n3".*takes no part/ });
configure('pg_quorum.disk_reserve', 0, 3);
says(3, 'true 1', 'room on the disk helps');

configure('full_page_writes', 'off', 3);
$diagnosis =
  says(3, 'null null unsafe-setting', 'a setting is unsafe', sub { finding($_[0], 'durability') });
causes('unsafe-setting', $diagnosis);
causes('durability', $diagnosis);
$cluster->sql(3, finding($diagnosis, 'durability')->{command});
says(3, 'true 1', 'the advised one helps', sub { !finding($_[0], 'durability') });

my $worker = $cluster->worker_pid(3, 'pg_quorum raft');
$cluster->stop_asleep(3, $worker);
says(3, 'null null worker-hangs', 'its raft worker hangs');
causes('worker-hangs', sub { diagnose(3) });
kill('CONT', $worker);
says(3, 'true 1', 'and goes on');

configure('pg_quorum.stall_timeout', 0, 3);
$worker = $cluster->worker_pid(3, 'pg_quorum gateway');
$cluster->stop_asleep(3, $worker);
says(
	$_,
	'true 1 worker-hangs',
	'the gateway of another member hangs',
	sub { finding($_[0], 'worker-hangs')->{run_on} eq 'n3' }) for 1, 2;
kill('CONT', $worker);
says(1, 'true 1', 'and goes on');

my $folder = PostgreSQL::Test::Utils::tempdir();
QuorumCluster::make_certificate($folder, 'gateway');
configure('pg_quorum.cert_file', "$folder/cert.pem", 3);
says(3, 'true 1 gateway-certificate', 'its certificate for clients expires soon');
causes('gateway-certificate', sub { diagnose(3) });
configure('pg_quorum.cert_file', '', 3);
says(3, 'true 1', 'until it is taken away');

# ---------------------------------------------------------------------------
# The quota
# ---------------------------------------------------------------------------

$cluster->sql(
	1,
	"SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('large', repeat(i::text, 300000))) FROM generate_series(1, 9) i");
my $size = $cluster->sql(1, 'SELECT size_in_use FROM quorum.status');
configure('pg_quorum.quota_bytes', int($size * 1.15));
$diagnosis = says(1, 'true 1 quota', 'the store is near its quota');
causes('quota', $diagnosis);
like(
	finding($diagnosis, 'quota')->{text},
	qr/The largest part, .* begin with "large"/,
	'and who has most');
unlike(finding($diagnosis, 'quota')->{command}, qr/compact/, 'the command discards nothing');
my ($compact) = finding($diagnosis, 'quota')->{text} =~ /: (SELECT .*)/;
configure('pg_quorum.quota_bytes', int($size * 0.7));
$diagnosis = says(1, 'false 1 no-space', 'and above it');
causes('no-space', $diagnosis);
is_deeply($diagnosis->{alarms}, ['NOSPACE'], 'the alarm');
configure('pg_quorum.quota_bytes', 0);
$diagnosis = says(
	1,
	'false 1 no-space',
	'the alarm outlasts its cause',
	sub { finding($_[0], 'no-space')->{text} =~ /below/ });
ok( $cluster->wait_until(
		'writes',
		sub {
			$cluster->sql(1, finding($diagnosis, 'no-space')->{command});
			all { defined $cluster->try_sql($_, "SELECT quorum.put('small', '1')") } 1 .. 3;
		}),
	'it is disarmed as advised');
configure('pg_quorum.quota_bytes', int($size * 1.15), 1);
says(1, 'true 1 quota', 'the store is still near its former quota');
$cluster->sql(1, $compact);
says(1, 'true 1', 'the advised compaction helps');
configure('pg_quorum.quota_bytes', 0, 1);

# ---------------------------------------------------------------------------
# A member comes and goes
# ---------------------------------------------------------------------------

$cluster->make_member(4, "pg_quorum.initial_cluster_state = existing\nmax_worker_processes = 4\n");
$diagnosis = says(
	4,
	'null null joining workers',
	'a joining member cannot tell, and lacks a worker',
	sub { finding($_[0], 'joining')->{text} =~ /has no member "n4"/ });
causes('joining', $diagnosis);
causes('workers', $diagnosis);
is( $diagnosis->{sentence},
	'This member has not joined yet, and cannot tell whether the cluster works.',
	'and says so');
is_deeply(
	[ @$diagnosis{qw(revision members)} ],
	[ undef, [] ],
	'it knows no revision and no member');
$cluster->sql(4, finding($diagnosis, 'workers')->{command});
$cluster->node(4)->stop;
$cluster->change_members(1,
	"quorum.member_add('n4', '" . $cluster->peer_conninfo(1, 4) . "', learner => true)");
$diagnosis = says(2, 'true 1 awaited', 'a member that has not come');
causes('awaited', $diagnosis);
$cluster->sql(2, finding($diagnosis, 'awaited')->{command});
says(2, 'true 1', 'it is removed as advised');
$cluster->change_members(1,
	"quorum.member_add('n4', '" . $cluster->peer_conninfo(1, 4) . "', learner => true)");
$cluster->start_member(4);
$diagnosis = says(4, 'true 1', 'a learner knows as much, and does not count', \&knows_all);
ok($cluster->wait_until('its gateway', sub { (by_gateway(4)->{role} // '') eq 'learner' }),
	'its gateway answers');
is( $cluster->sql(
		4,
		q{SELECT current_setting('max_worker_processes')::int - count(*) >= 3 FROM pg_stat_activity
	WHERE backend_type ~ '^pg_quorum (raft|flusher|notifier|gateway)|^logical'}),
	't',
	'the advice leaves room for the watchdog and the workers that run at times');
$cluster->change_members(1, "quorum.member_promote('n4')");
says(4, 'true 1 even-voters', 'four voters survive no more than three');
causes('even-voters', sub { diagnose(4) });
$cluster->change_members(1, "quorum.member_remove('n4')");
$diagnosis = says(4, 'null null removed', 'a removed member cannot tell');
causes('removed', $diagnosis);
is(member($diagnosis, 1)->{reachable}, undef, 'nor whether the others run');
$cluster->node(4)->stop;

# ---------------------------------------------------------------------------
# Who may see what
# ---------------------------------------------------------------------------

$cluster->sql(1, 'CREATE ROLE stranger; CREATE ROLE watcher IN ROLE pg_monitor');
is(($cluster->sql_error(1, 'SET ROLE stranger; SELECT quorum.diagnose()'))[0],
	'42501', 'the function is not public');
is($cluster->sql(1, "SET ROLE watcher; SELECT quorum.diagnose() ->> 'member'"),
	'n1', 'pg_monitor may call it');

$cluster->sql(1,
	"SELECT quorum.user_add('root', 'secret'), quorum.user_add('app', 'secret'), quorum.user_grant_role('root', 'root'), quorum.auth_enable()"
);
like(by_gateway(1)->{message}, qr/user name is empty/, 'the gateway wants a login');
like(by_gateway(1, 'forged.1')->{message}, qr/invalid auth token/, 'and a true one');
my %token;
for my $user (qw(root app))
{
	$token{$user} = $cluster->wait_until('a token',
		sub { post(1, '/auth/authenticate', { name => $user, password => 'secret' })->{token} });
}
my $patroni = $cluster->node(1)->data_dir . '/patroni.dynamic.json';
append_to_file($patroni, '{}');
ok($cluster->wait_until('the findings', sub { finding(by_gateway(1, $token{root}), 'manager') }),
	'root sees findings about the setup');
causes('manager', sub { diagnose(1) });
$diagnosis = by_gateway(1, $token{app});
ok( $diagnosis->{sentence} && !finding($diagnosis, 'manager'),
	'another user sees the cluster, but not these');
unlink($patroni) or die "could not remove $patroni: $!\n";

# ---------------------------------------------------------------------------
# Members fail
# ---------------------------------------------------------------------------

# Their connections stay open.
$cluster->set_links('freeze', $cluster->links_between([3], [ 1, 2 ]));
for my $i (1, 2)
{
	$diagnosis = says(
		$i,
		'true 0 unreachable lost-member',
		'a silent member',
		sub { !member($_[0], 3)->{reachable} });
	causes('unreachable', $diagnosis);
	causes('lost-member', $diagnosis);
	is_deeply(
		[ @{ member($diagnosis, 3) }{qw(lag round_trip_ms size)} ],
		[ undef, undef, undef ],
		'nothing is known about it');
}
is( $diagnosis->{sentence},
	'The cluster works, but does not survive another failure.',
	'the sentence');

$cluster->node(2)->stop('immediate');
$diagnosis = says(1, 'false null no-quorum unreachable unreachable lost-majority', 'no quorum');
causes('no-quorum', $diagnosis);
causes('lost-majority', $diagnosis);
like(
	$diagnosis->{sentence},
	qr/^The cluster does not work, or this member is cut off from it: it finds 1 of 3 voters working, and 2 are needed/,
	'the sentence');
is( finding($diagnosis, 'lost-majority')->{command},
	'SELECT quorum.new_cluster(skip_revisions => -2)',
	'the way out is named');
unlike($json->encode($diagnosis), qr/remove/, 'and no removal, which would need a quorum');
is( by_gateway(1, $token{app})->{sentence},
	$diagnosis->{sentence},
	'the gateway answers without a quorum');

my $session = $cluster->session(1);
$cluster->send_to($session, "BEGIN; LOCK TABLE quorum.mvcc; SELECT 'locked';");
$cluster->hear($session, qr/locked/);
says(
	1,
	'null null trouble',
	'a locked store delays no diagnosis',
	sub { finding($_[0], 'trouble')->{text} =~ /lock/ });
causes('trouble', sub { diagnose(1) });
$cluster->close_session($session);

$cluster->stop('immediate');
done_testing();
