# The sessions of a proxy share what they learn about a silent member, and a poll leaves such a
# member early.  No session moves while all members are silent.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_silence.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections qw(prevent_elections);
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Timeout qw(eventually wait_until);

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $cluster = QuorumCluster->new(
	'silence',
	proxies => 1,
	plain => [ 1 .. 3 ],
	conf => "pg_quorum.request_timeout = '120s'")->start;

# So no member notices by itself that it is cut off, and the clock can be advanced.
prevent_elections($cluster, leader => 3, timeout => '50s');

# The proxy reaches member N by the link ">N".  As by default, it asks for TLS first.
my $members = join('; ',
	map { "host=127.0.0.1 port=$cluster->{address}{$_} dbname=postgres sslmode=prefer" }
	  $cluster->members);
my $proxy = $cluster->start_proxy("pg_quorum.proxy_for = '$members'");

sub ask
{
	my ($session, $sql) = @_;
	$session->{out} = '';
	$cluster->send_to($session, "$sql;\n\\echo END");
	$cluster->hear($session, qr/^END$/m);
	return $session->{out} =~ s/\n?^END\n//mr;
}

sub member_of { my ($session) = @_; return ask($session, 'SELECT name FROM quorum.status') }

sub is_served
{
	my ($session) = @_;
	return ask($session, q{SELECT quorum.poll('{}')::jsonb ? 'revision'}) eq 't';
}
sub write_by { my ($session) = @_; return ask($session, "SELECT quorum.put('k', 'v') > 0") }

sub verdicts
{
	return scalar(() = slurp_file($proxy->logfile) =~ /does not answer while another does/g);
}
sub first_member { return $proxy->safe_psql('postgres', 'SELECT name FROM quorum.status') }

# Sessions on n1 that have prepared their statements
sub pool
{
	my ($size) = @_;
	my @sessions = map { $cluster->session_on($proxy) } 1 .. $size;
	write_by($_) for @sessions;
	is( join(' ', map { member_of($_) } @sessions),
		join(' ', ('n1') x $size),
		'the sessions begin with n1');
	return @sessions;
}

sub bring_back
{
	$cluster->heal;
	$cluster->set_links('pass', '>1');
	$cluster->current_sql(1, 'SELECT');
	isnt(first_member(), 'n1', 'a new session avoids the member for a while');
	$cluster->advance_clock(30);
	is(first_member(), 'n1', 'then one tries it again');
	is(first_member(), 'n1', 'and the next ones follow');
	return;
}

# A write that was sent to the silent member would fail with 08007.
subtest 'a read finds a dead member' => sub {
	my ($reader, @others) = pool(3);
	$cluster->set_links('freeze', '>1');
	is(ask($reader, "SELECT quorum.get('k')"), 'v', 'it moves on');
	is(write_by($_), 't', 'another session does not try that member') for @others;
	bring_back();
};

for my $case ([ dead => '>1' ], [ 'cut-off' => $cluster->links_between([1], [ 2, 3 ]) ])
{
	my ($name, @links) = @$case;
	subtest "a poll finds a $name member" => sub {
		my ($poller, $holder, @others) = pool(4);
		ask($holder, "SELECT quorum.session_lease('1h'), quorum.lock('$name')");
		my $before = verdicts();
		$cluster->set_links('freeze', @links);
		eventually('it is served', sub { is_served($poller) }, 30);
		cmp_ok(verdicts(), '>', $before, 'because another member was quicker');
		is(write_by($_), 't', 'another session does not try that member') for @others;

		$cluster->heal;
		$cluster->set_links('pass', '>1');
		is(ask($holder, "SELECT quorum.unlock('$name')"), 't', 'a session with a lock has stayed');
		bring_back();
	};
}

subtest 'a member that is still cut off when it is tried again' => sub {
	my ($poller) = pool(1);
	$cluster->set_links('freeze', $cluster->links_between([1], [ 2, 3 ]));
	eventually('a poll leaves it', sub { is_served($poller) }, 30);
	$cluster->advance_clock(30);
	is($cluster->sql(1, 'SELECT leader FROM quorum.status'), 'n3', 'it still names a leader');
	isnt(first_member(), 'n1', 'but no session returns to it');
	bring_back();
};

# The verdict must not cost a login of its own, or a short lock would end on a busy machine.
subtest 'a poll finds a dead member while logins are slow' => sub {
	my ($poller) = pool(1);
	my @blockers = map { $cluster->session($_) } 2, 3;
	ask($_, 'BEGIN; LOCK pg_db_role_setting') for @blockers;
	my $before = verdicts();
	$cluster->set_links('freeze', '>1');
	$cluster->send_to($poller, "SELECT quorum.poll('{}');");
	eventually('before any login has ended', sub { verdicts() > $before }, 30);
	ask($_, 'COMMIT') for @blockers;
	eventually('then it is served', sub { is_served($poller) }, 30);
	bring_back();
};

subtest 'no member hears the leader' => sub {
	my ($poller) = pool(1);
	my $sessions =
	  "SELECT max(backend_start) FROM pg_stat_activity WHERE application_name ~ '^pg_quorum proxy'";
	my @before = map { $cluster->sql($_, $sessions) } $cluster->members;
	$cluster->set_links('freeze', $cluster->links_between([3], [ 1, 2 ]));
	ok(!is_served($poller), 'a poll is not served') for 1, 2;
	is_deeply([ map { $cluster->sql($_, $sessions) } $cluster->members ],
		\@before, 'and its session does not move');
	$cluster->heal;
	eventually('afterwards it is served', sub { is_served($poller) });
};

subtest 'all members are dead' => sub {
	my ($first, $idle) = map { $cluster->session_on($proxy) } 1, 2;
	my $member = member_of($idle);
	$cluster->set_links('freeze', map { ">$_" } $cluster->members);
	like(
		ask($first, "SELECT quorum.poll('{}')"),
		qr/could not connect to any member/,
		'a new session tries them all');
	$cluster->set_links('pass', map { ">$_" } $cluster->members);
	is(member_of($idle), $member, 'an idle one stays where it is');
	is(write_by($cluster->session_on($proxy)),
		't', 'and when they are back, new ones are served at once');
};

$proxy->stop;
$cluster->stop;
done_testing();
