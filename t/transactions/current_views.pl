# The table and the views of the store's contents are current or fail, unless the session chooses the
# member's own state.  The views for diagnosis need no quorum.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/current_views.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RowLocker;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my $cluster = QuorumCluster->new('views', members => 2)->start;
my $member = $cluster->node(1);
my $proxy = RowLocker::start_proxy($cluster, 'proxy', 1);
$cluster->sql(
	1,
	q{SELECT quorum.acquire('p/job', 'me', ttl => '1h'), quorum.user_add('u', 'secret'), quorum.role_add('r');
	CREATE DATABASE second; ALTER DATABASE second SET quorum.prefix = 'p/'});
$member->safe_psql('second', 'CREATE EXTENSION pg_quorum');

my @contents = map { "SELECT count(*) FROM quorum.$_" }
  qw(keys locks leases users roles scan_keys() auth_status());
my %sessions = (
	member => RowLocker->new($cluster, $member->connstr('postgres')),
	'other database' => RowLocker->new($cluster, $member->connstr('second')),
	proxy => RowLocker->new($cluster, $proxy->connstr('postgres')));
my $all = join(';', @contents);
my $ones = join(' ', (1) x @contents);

is($sessions{$_}->run($all), $ones, "$_: with a quorum") for sort keys %sessions;
$cluster->stop_immediately(2);
$cluster->wait_until('no leader',
	sub { $cluster->sql(1, 'SELECT leader IS NULL FROM quorum.status') eq 't' });

for my $place (sort keys %sessions)
{
	my $session = $sessions{$place};
	$session->run("SET pg_quorum.request_timeout = '100ms'");
	is($session->run($_), '57P03', "$place: without one, $_ fails") for @contents;
	$session->run('RESET pg_quorum.request_timeout');
	is($session->run("BEGIN; SET LOCAL pg_quorum.keys_consistency = serializable; $all; COMMIT"),
		$ones, "$place: the member's own state can be chosen");
	is( $session->run(
			"SET pg_quorum.request_timeout = '100ms'; TABLE quorum.locks; RESET pg_quorum.request_timeout"
		),
		'57P03',
		"$place: for one transaction");
	is( $session->run(
			join(';',
				map { "SELECT count(*) FROM quorum.$_" }
				  qw(status members alarms pg_stat_quorum diagnose()))),
		'1 2 0 1 1',
		"$place: the diagnosis works");
}
local $ENV{PGOPTIONS} = '-c pg_quorum.keys_consistency=serializable';
command_like(
	[ 'pg_dump', $member->connstr('postgres') ],
	qr/CREATE EXTENSION .* pg_quorum/,
	"pg_dump can choose the member's own state too");

$proxy->stop;
done_testing();
