# Members that know each other by name, on slow and forgetful networks.  The
# majority goes on without a failed call, and the cluster heals.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/far_members.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HostCluster;
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new(volatile_disks => 1);
my $cluster = HostCluster->by_names($bed, 3);

for my $role ($ENV{PGQ_SOAK} ? qw(follower leader) : 'leader')
{
	$cluster->withstands(
		'a new address',
		$role, sub { my ($host) = @_; $host->new_address },
		sub { }, seconds => 1);
	$cluster->withstands(
		'80 ms of round trip, with jitter and loss',
		$role,
		sub {
			my ($host, $others) = @_;
			$host->delay(40, 10);
			$bed->partition($host, $others, percent => 1);
		},
		sub { my ($host) = @_; $host->delay(0); $bed->heal });
}

# The others look the name up again, and get no answer.
$cluster->withstands(
	'a member stops while the name server is silent',
	'follower',
	sub { my ($host) = @_; $bed->silence_names; $host->pg_quorum(qw(stop --yes)) },
	sub { my ($host) = @_; $bed->answer_names; $host->pg_quorum('start') });

# Followers have nothing to say to each other, until they need a new leader.
$cluster->withstands(
	'a power cut behind firewalls that forget idle connections',
	'leader',
	sub {
		my ($host, $others) = @_;
		$bed->forget_idle($others->[0], 8);
		sleep(20);
		$host->power_cut;
	},
	sub { my ($host) = @_; $host->power_on; $bed->heal },
	seconds => 1);

done_testing();
