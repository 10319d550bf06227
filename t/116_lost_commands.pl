# Commands for a lock that get lost on their way to a leader that stays.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/116_lost_commands.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('lost_commands', proxies => 1)->start;
my $leader = $cluster->leader;
my ($follower) = $cluster->followers;

sub places { return $cluster->sql($leader, "SELECT quorum.count('$_[0]/', prefix => true)") }

my $holder = $cluster->session($leader);
my ($waiter, $enterer) = map { $cluster->session($follower) } 1, 2;
for ($holder, $waiter, $enterer)
{
	$cluster->send_to($_, "SELECT 'pid ' || pg_backend_pid(), quorum.session_lease('10min');");
	$cluster->hear($_, qr/pid \d+\|/) or die 'no session';
}
$cluster->send_to($holder, "SELECT 'holds', quorum.lock('busy');");
$cluster->hear($holder, qr/holds/);
$cluster->send_to($waiter, "SELECT quorum.lock('busy');");
my ($pid) = $waiter->{out} =~ /pid (\d+)/;
$cluster->wait_until('the wait', sub { $cluster->sql($follower, "SELECT quorum.count('busy/', prefix => true)") == 2 });

$cluster->set_links('freeze', "$follower>$leader");
$cluster->sql($follower, "SELECT pg_cancel_backend($pid)");
$cluster->hear($waiter, qr/canceling statement/);
$cluster->send_to($enterer, "SET pg_quorum.request_timeout = '500ms';\nSELECT quorum.lock('free');");
ok($cluster->hear($enterer, qr/ERROR/), 'a call for a lock gets no answer');
$cluster->set_links('cut', "$follower>$leader");
$cluster->heal;

ok($cluster->wait_until('the deletion', sub { places('busy') == 1 }, 20), 'a cancelled call gives up its place, although its first deletion was lost');
$cluster->send_to($enterer, "SET pg_quorum.request_timeout = '20s';\nSELECT 'got', quorum.lock('free');\n\\echo END");
$cluster->hear($enterer, qr/END/, 60);
like($enterer->{out}, qr/^got\|\d+/m, 'a session whose call was lost can go on');
is(places('free'), 1, 'and keeps its new lock');

$cluster->stop('immediate');
done_testing();
