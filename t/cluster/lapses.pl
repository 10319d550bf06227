# A member that falls behind its leader sends its clients away, and says so everywhere.  If all
# members are as slow, none does.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/lapses.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Alerts 'scrape';
use EtcdConsole;
use Findings 'causes';
use HTTP::Tiny;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Timeout 'happens_within';

local $ENV{PGQ_FAULTS} = 1;

my $cluster =
  QuorumCluster->new('lapses', gateway => 1, conf => "pg_quorum.request_timeout = '1h'")->start;
my $console = EtcdConsole->new;
my $leader = $cluster->leader;
my ($follower) = $cluster->followers;
my $endpoint = $cluster->endpoint($follower);

# An apply lasts as long as this file exists.
sub hold_file { my ($i) = @_; return $cluster->node($i)->data_dir . '/fault.hold_apply' }

sub hold
{
	my (@members) = @_;
	append_to_file(hold_file($_), '') for @members;
	return;
}

sub release
{
	my (@members) = @_;
	unlink(hold_file($_)) or die "n$_ is not held: $!\n" for @members;
	return;
}

sub diagnosis { return $cluster->sql($follower, 'SELECT quorum.diagnose()') }
sub lapses { return scrape($endpoint)->{pg_quorum_serving_lapses_total} }

sub status_of
{
	my ($path) = @_;
	return HTTP::Tiny->new(no_proxy => '127.0.0.1')->get("http://$endpoint$path")->{status};
}

sub login
{
	local $ENV{PGOPTIONS} = '-c pg_quorum.require_leader=on';
	my (undef, $output, $errors) = $cluster->node($follower)->psql('postgres', "SELECT 'admitted'");
	return $output . $errors;
}

sub await_service
{
	return $cluster->wait_until('the service', sub { scrape($endpoint)->{etcd_server_has_leader} });
}

sub watch
{
	my $stream = $console->open($endpoint, 'Watch/Watch', 'hasleader=true');
	$stream->send({ create_request => { key => $console->bytes('key') } });
	$stream->response or die "the watch was not created\n";
	return $stream;
}

# ---------- all members are slow ----------

await_service();
my $watch = watch();
my $writer = $cluster->session($leader);
hold($cluster->members);
$cluster->send_to($writer, "SELECT 'written', quorum.put('key', 'slowly');");
ok(!happens_within(6, sub { $watch->end(0) }), 'a long apply on all members ends no watch');
is(lapses(), 0, 'and is no lapse');
release($cluster->members);
$cluster->hear($writer, qr/written/);
is($console->text($watch->response->{events}[0]{kv}{value}), 'slowly', 'the watch gets the change');

# ---------- one is ----------

my $renewals = $console->open($endpoint, 'Lease/LeaseKeepAlive', 'hasleader=true');
hold($follower);
$cluster->sql($leader, "SELECT quorum.put('key', 'withheld')");
my $end = $watch->end;
is($end && $end->{text}, 'etcdserver: no leader', 'a member that is behind ends the watch');
is(scrape($endpoint)->{etcd_server_has_leader}, 0, 'its metric has no leader');
is(scrape($endpoint)->{'pg_quorum_refusing{cause="behind"}'}, 1, 'another one has the cause');
is(lapses(), 1, 'the lapse is counted');
is(status_of($_), 503, "$_ fails") for qw(/health /readyz);
is(status_of('/livez'), 200, '/livez does not');
like(login(), qr/this member has no leader/, 'a login that requires a leader is refused');
causes('not-serving', \&diagnosis);
ok(!$renewals->end(0), 'a stream of renewals stays');

release($follower);
await_service();
is(status_of($_), 200, "$_ passes when it has caught up") for qw(/health /readyz);
is(login(), 'admitted', 'and so does the login');
unlike(diagnosis(), qr/not-serving|serves-on-and-off/, 'one lapse leaves no finding');

# ---------- again and again ----------

for my $count (2, 3)
{
	hold($follower);
	$cluster->sql($leader, "SELECT quorum.put('key', 'withheld')");
	$cluster->wait_until("lapse $count", sub { lapses() >= $count });
	release($follower);
	await_service();
}
causes('serves-on-and-off', \&diagnosis);

$cluster->close_session($writer);
$cluster->stop;
done_testing();
