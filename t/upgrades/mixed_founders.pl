# Founders of different releases begin with one cluster version, which the log raises on all of them.
#
# Tier: all
# Needs: releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/mixed_founders.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Releases;
use Test::More;

my ($release) = grep { $_->{name} eq '751f9a5' } releases();
plan skip_all => 'the release does not exist for this PostgreSQL' if !$release;

my %ways = (majority => 'founding_quorum', restore => 'initial_cluster_state');
for my $way (sort keys %ways)
{
	my $cluster = QuorumCluster->new($way, members => 2, postgres => $release->{postgres});
	use_release($cluster->node(2), undef);
	$cluster->make_member($_, "pg_quorum.$ways{$way} = $way") for 1, 2;
	ok($cluster->agreed, "$way: two releases found a cluster");

	$cluster->node(1)->stop;
	use_release($cluster->node(1), undef);
	$cluster->start_member(1);
	for my $i (1, 2)
	{
		ok( $cluster->wait_until(
				'a new version',
				sub { slurp_file($cluster->node($i)->logfile) =~ /cluster version raised from 2/ }),
			"$way: n$i began with version 2, and leaves it after the upgrade");
	}
	$cluster->stop;
}
done_testing();
