# The calls of t/recipes/drivers.pl with PostgreSQL's drivers for Node, Java and Go.
#
# Tier: all
# Needs: pgbouncer, drivers
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/more_drivers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Pooler;
use QuorumCluster;
use Test::More;

my $built = "$program_folder/drivers";
my @drivers = (
	[ 'node-postgres', 'node', 'node', "$built/node/driver.js" ],
	[
		'JDBC', 'java', 'java', '-XX:TieredStopAtLevel=1', '-cp',
		"$built/java/classes:$built/java/lib/*", 'Driver'
	],
	[ 'pgx', 'go', "$built/go/driver" ]);

my $cluster =
  QuorumCluster->new('drivers', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $pooler = Pooler->start($cluster->port(1));
for my $driver (@drivers)
{
	my ($name, $language, @command) = @$driver;
	my $reason = missing("drivers/$language");
  SKIP:
	{
		skip("$name: $reason", 1) if $reason;
		test_driver($cluster, $pooler, $name, @command);
	}
}
$cluster->stop;
done_testing();
