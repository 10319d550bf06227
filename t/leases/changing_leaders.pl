# While leadership keeps changing, a lease that nobody renews ends, and one that is renewed stays.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/changing_leaders.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Leases 'ask_lessor';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes 'time';
use Waits 'make_leader';

Psql::keep_all_sessions();

use constant TTL => 5;

my $cluster = QuorumCluster->new('changing', conf => "pg_quorum.request_timeout = '60s'")->start;

sub leased_key
{
	my ($key, $ttl) = @_;
	my $lease = $cluster->sql(1, "SELECT quorum.lease_grant('${ttl}s')");
	$cluster->sql(1, "SELECT quorum.put('$key', '', lease => $lease)");
	return $lease;
}

sub change_leader
{
	my $next = $cluster->leader % 3 + 1;
	make_leader($cluster, $next);
	ask_lessor($cluster, $next);
	return;
}

sub remaining
{
	my ($lease) = @_;
	return $cluster->sql(1, "SELECT extract(epoch FROM remaining) FROM quorum.lease_ttl($lease)");
}

my $idle = leased_key('idle', 3600);
my $renewed = leased_key('renewed', 3600);
my $granted_at = time();
leased_key('abandoned', TTL);

my $changes = 0;
my $renewed_at;
my $ended = $cluster->wait_until(
	'the end of the lease',
	sub {
		change_leader();
		$changes++;
		$renewed_at = time();
		$cluster->sql(1, "SELECT quorum.lease_keepalive($renewed)");
		return $cluster->sql(1, "SELECT quorum.count('abandoned')") == 0;
	});
ok($ended, 'a lease that nobody renews ends');
note(sprintf('after %.1f s and %d changes of leader', time() - $granted_at, $changes));
cmp_ok(time() - $granted_at, '>=', TTL, 'but not before its TTL');

change_leader();
cmp_ok(remaining($renewed) + (time() - $renewed_at),
	'>=', 3600, 'one that is renewed has its whole TTL from then on');
cmp_ok(
	remaining($idle), '<',
	remaining($renewed) - 1,
	'the time of earlier leaders counts for others');

# Each entry of the log is a write to the disks
sub checkpoints
{
	return $cluster->current_sql(1,
		"SELECT count(*) FROM quorum.raft_log WHERE request::text ~* 'checkpoints'");
}

ok( $cluster->wait_until(
		'renewals without an entry',
		sub {
			$cluster->sql(1, "SELECT quorum.lease_keepalive($renewed)");
			my $before = checkpoints();
			$cluster->sql($_, "SELECT quorum.lease_keepalive($renewed)") for $cluster->members;
			return $before > 0 && checkpoints() == $before;
		}),
	'a leader logs only its first renewal of a lease');

$cluster->stop;
done_testing();
