# Leases stay while the raft worker of their member hangs, as it does on a stalled disk.  If no member
# can renew them, the clients are told.  The lease of a client that waits for that member ends.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/courier.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdConsole;
use Grpc;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

use constant TTL => $ENV{FAULT_POINTS} ? 600 : 30;

my $cluster = QuorumCluster->new(
	'courier',
	gateway => 1,
	proxies => 1,
	plain => [3],
	conf => "pg_quorum.request_timeout = '1h'\npg_quorum.stall_timeout = 0")->start;
my %worker = map { ($_ => $cluster->worker_pid($_, 'pg_quorum raft')) } $cluster->members;
my $lease = $cluster->sql(1, "SELECT quorum.lease_grant('1000h')");
my $console = EtcdConsole->new;

sub freeze
{
	my (@members) = @_;
	$cluster->stop_asleep($_, $worker{$_}) for @members;
	for my $i (@members)
	{
		$cluster->wait_until("n$i to report its worker",
			sub { $cluster->sql($i, 'SELECT role FROM quorum.status') eq 'suspended' });
	}
	return;
}

# The sessions that serve couriers, on all members
sub detours
{
	my $query = "SELECT count(*) FROM pg_stat_activity WHERE query ~ '^CALL.*courier'";
	my $sum = 0;
	$sum += $cluster->sql($_, $query) for $cluster->members;
	return $sum;
}

sub thaw
{
	my (@members) = @_;
	kill('CONT', @worker{@members});
	ok($cluster->agreed, 'the members agree on a leader again');
	ok($cluster->wait_until('no courier', sub { detours() == 0 }), 'the couriers end');
	return;
}

# The number of renewals that a stream with "hasleader" has had answered; 0 if it has failed
sub renew_by_grpc
{
	my ($i, $count) = @_;
	my $answer = Grpc->new($cluster->endpoint($i))
	  ->call('Lease/LeaseKeepAlive', [ ({ ID => $lease }) x $count ], hasleader => 1);
	return scalar grep { $_->{TTL} } @{ $answer->{responses} };
}

sub hang_one
{
	my ($name, $member) = @_;
	my ($other) = grep { $_ != $member } $cluster->members;
	my $holder = $cluster->session($member);
	$cluster->send_to($holder,
			"SELECT 'lease=' || quorum.session_lease('"
		  . TTL
		  . "s'), 'token=' || quorum.lock('$name');");
	$cluster->hear($holder, qr/token=\d/) or die "no lock\n";
	my ($held) = $holder->{out} =~ /lease=(-?\d+)/;

	freeze($member);
	is($cluster->sql($member, "SELECT quorum.lease_keepalive($lease)"),
		'1000:00:00', "$name: a renewal in SQL is answered");
	like($cluster->sql_error($member, 'SELECT quorum.lease_keepalive(12345)'),
		qr/42704/, "$name: one of a lease that does not exist fails");

	# More than a TTL passes
	my $renewals = 0;
	for (1 .. 3)
	{
		$cluster->advance_clock(TTL / 2);
		my $query = "SELECT remaining > 0.6 * granted FROM quorum.lease_ttl($held)";
		$renewals++
		  if $cluster->wait_until('a renewal', sub { $cluster->sql($other, $query) eq 't' });
	}
	is($renewals, 3, "$name: the lease of a session is renewed");
	ok($cluster->wait_until('renewals by gRPC', sub { renew_by_grpc($member, 1000) == 1000 }),
		"$name: so are those of a stream that requires a leader");

	thaw($member);
	$cluster->send_to($holder, "SELECT 'unlocked=' || quorum.unlock('$name');");
	ok($cluster->hear($holder, qr/unlocked=true/), "$name: the session has kept its lock");
	$cluster->close_session($holder);
	return;
}

hang_one('follower', ($cluster->followers)[0]);
hang_one('leader', $cluster->leader);

# Waiters could not be told of their turn, and a backend that stands still may have lost its client.
sub hang_with_waiters
{
	my ($member) = @_;
	my ($other) = grep { $_ != $member } $cluster->members;
	my $places = sub { $cluster->sql($other, "SELECT quorum.count('$_[0]/', prefix => true)") };
	$cluster->sql($other, "SELECT quorum.acquire('awaited', 'first', '1000h')");
	my %session = map { ($_ => $cluster->session($member)) } qw(awaited stopped);
	my $short = "SELECT 'pid=' || pg_backend_pid() FROM quorum.session_lease('5s');";
	$cluster->send_to($session{$_}, "$short SELECT quorum.lock('$_');") for keys %session;
	$cluster->wait_until('the places', sub { $places->('awaited') + $places->('stopped') == 3 });
	$cluster->hear($session{stopped}, qr/pid=\d+\n\d+/) or die "no lock\n";
	my ($backend) = $session{stopped}{out} =~ /pid=(\d+)/;
	my $client = Grpc->new($cluster->endpoint($member));
	$client->send_call('Watch/Watch', [ { create_request => Grpc::key_of('quiet') } ]);

	$cluster->stop_asleep($member, $backend);
	freeze($member);
	is($client->answer->{code}, 14, 'a watch ends when the others go on without the member');
	is($client->call('Lease/LeaseKeepAlive', [ { ID => $lease } ])->{code},
		14, '... and its client gets no renewal there');
	is(renew_by_grpc($member, 1), 1, '... but another client does');
	ok($cluster->wait_until('one place', sub { $places->('awaited') == 1 }),
		'a session that waits loses its place');
	ok($cluster->wait_until('no place', sub { $places->('stopped') == 0 }),
		'a session that stands still loses its lock');

	kill('CONT', $backend);
	thaw($member);
	ok($cluster->hear($session{awaited}, qr/has been lost/), 'the waiter is told afterwards');
	$cluster->close_session($_) for values %session;
	return;
}

hang_with_waiters(($cluster->followers)[0]);

# All hang, twice: nobody confirms a lease, and the couriers do not multiply.
for my $round (1, 2)
{
	my @logged = map { -s $cluster->node($_)->logfile } $cluster->members;
	my $short = $cluster->sql(1, "SELECT quorum.lease_grant('" . TTL . "s')");
	freeze($cluster->members);
	$cluster->advance_clock(TTL);
	my $waiter = $cluster->session(1);
	$cluster->send_to($waiter, "SELECT 'ttl=' || quorum.lease_keepalive($lease);");
	my $stream = $console->open($cluster->endpoint(2), 'Lease/LeaseKeepAlive');
	$stream->send({ ID => $lease });
	is($stream->end(120)->{code},
		14, "all hang ($round): a stream ends before the request's timeout");
	is(scalar @{ $stream->{responses} }, 0, '... without an answer');
	ok($cluster->wait_until('one connection to each peer', sub { detours() == 6 }),
		'each courier has one connection to each other member');
	$waiter->{run}->pump_nb;
	unlike($waiter->{out}, qr/ttl=/, 'a renewal in SQL waits');
	my @logs = map { slurp_file($cluster->node($_)->logfile, $logged[ $_ - 1 ]) } $cluster->members;
	unlike("@logs", qr/STATEMENT.*courier/, 'the couriers cause no errors');

	thaw($cluster->members);
	ok($cluster->hear($waiter, qr/ttl=1000/), 'the renewal is answered afterwards');
	cmp_ok($cluster->sql(1, "SELECT extract(epoch FROM remaining) FROM quorum.lease_ttl($short)"),
		'>', 0, 'the time in which nobody could renew a lease does not count against it');
	$cluster->close_session($waiter);
}

# A follower hears the leader, but is not heard
my $unheard = ($cluster->followers)[0];
$cluster->set_links('freeze', "$unheard>" . $cluster->leader);
my $unanswered = $console->open($cluster->endpoint($unheard), 'Lease/LeaseKeepAlive');
ok( $cluster->wait_until(
		'the end of the stream',
		sub {
			$unanswered->send({ ID => $lease });
			$console->listen(0.5);
			return $unanswered->{end};
		}),
	'a member whose renewals reach no leader ends their stream');
is($unanswered->{end}{code}, 14, '... as unavailable');
$cluster->heal;

$cluster->stop;
done_testing();
