# The libraries get past a server that is silent or read-only, and their timeouts hold if all are silent.
#
# Tier: ci
# Needs: libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/library_outages.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Fleet::Team;
use Fleet::Worker qw(drivers order);
use IO::Socket::INET;
use QuorumCluster;
use Test::More;

use constant LONG => 3600;

my @drivers = drivers(sub { missing("libraries/$_[0]") });
my $cluster = QuorumCluster->new(
	'outages',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\nmax_connections = 50")->start;
$cluster->sql(1, "CREATE ROLE $_ LOGIN IN ROLE quorum_writer") for qw(app reader);
$cluster->sql(1, 'ALTER ROLE reader SET default_transaction_read_only = on');

sub url
{
	my ($role, $port) = @_;
	return "postgresql://$role\@127.0.0.1:$port/postgres?sslmode=disable";
}

# A login that the libraries give up leaves a warning, and takes ten seconds.
sub has_given_up_no_login
{
	my ($team) = @_;
	return is(join('', map { $_->{process}->errors } $team->workers),
		'', 'without waiting for a login to expire');
}

# The kernel accepts their connections, and nobody answers.
my @listeners = map { IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 100) } 1 .. 3;
my @silent = map { url('app', $_->sockport) } @listeners;
my $member = url('app', $cluster->port(1));

# Together, a driver that starts slowly would give the logins of the others time to expire.
for my $driver (@drivers)
{
	my $team = Fleet::Team->new($cluster, [$driver], 'members', $silent[0], $member);
	$team->ends('ok', 'a new client gets past a silent server', $team->start('once', 'WORKER'));
	has_given_up_no_login($team);
	$team->stop;

	$team = Fleet::Team->new($cluster, [$driver], 'members', @silent);
	$team->ends(
		'failed ?\S*',
		'the timeouts of a lock and of a client end their calls',
		$team->start('lock', 'WORKER', 1, LONG, 1),
		$team->start('probe', 'WORKER', 1, @silent));
	has_given_up_no_login($team);
	$team->stop;
}

$cluster->sql(1, 'ALTER ROLE app CONNECTION LIMIT 0');
my $team =
  Fleet::Team->new($cluster, \@drivers, 'members', url('reader', $cluster->port(1)), $member);
my @waiters = $team->start('lock', 'WORKER', 1, LONG);
my @registrations = $team->start('register', 'web', 'WORKER', LONG);
$team->warns(qr/read-only transaction/, 'a read-only server is an outage');
$cluster->sql(1, 'ALTER ROLE app CONNECTION LIMIT -1');
$team->report('held', qr/\d/, 'a waiter goes on to the next server', @waiters);
order('end', @waiters, @registrations);
$team->ends('ok', 'and so does a registration', @waiters, @registrations);
$team->stop;

$cluster->stop;
done_testing();
