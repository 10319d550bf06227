# Networks that lose packets between the members.  The majority goes on without a
# failed call, and the cluster heals.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/lost_packets.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HostCluster;
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new;
my $cluster = HostCluster->new($bed, $bed->cluster(3));
my $heal = sub { $bed->heal };

# The fault shows on a connection when something large is sent on it.
sub drop_large
{
	my ($host, $others) = @_;
	my @sessions = map { $_->session } $host, @$others;
	$_->query('SELECT 1') for @sessions;
	$bed->partition($host, $others, only => 'large');
	$_->send_line("SELECT quorum.put('large', repeat('x', 20000));") for @sessions;
	$_->finish for @sessions[ 1, 2 ];
	return;
}

for my $role ($ENV{PGQ_SOAK} ? qw(follower leader) : 'leader')
{
	$cluster->withstands('a member is not heard',
		$role, sub { my ($host, $others) = @_; $bed->drop($host, $others) }, $heal);
	$cluster->withstands('a member hears nothing',
		$role, sub { my ($host, $others) = @_; $bed->drop($others, $host) }, $heal);
	$cluster->withstands('large packets are dropped', $role, \&drop_large, $heal);

	# long enough for new connections
	$cluster->withstands(
		'only handshakes pass',
		$role, sub { $bed->partition(@_, only => 'data') },
		$heal, seconds => 7);
}

done_testing();
