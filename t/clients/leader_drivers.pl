# With pg_quorum.require_leader, JDBC, pgx and asyncpg get past a member that is cut off.
#
# Tier: all
# Needs: libraries, drivers
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/leader_drivers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use LeaderlessFirst qw(cut_off_first new_cluster test_failover);
use PostgreSQL::Test::Utils;
use Test::More;

my $built = "$program_folder/drivers";
my $cluster = new_cluster('leader_drivers');
cut_off_first($cluster);
$cluster->leader(among => [ 2, 3 ]);

SKIP:
{
	my $reason = missing('drivers/java');
	skip("JDBC: $reason", 1) if $reason;
	test_failover($cluster, 'JDBC', 'java', '-XX:TieredStopAtLevel=1', '-cp',
		"$built/java/classes:$built/java/lib/*", 'Driver');
}
SKIP:
{
	my $reason = missing('drivers/go');
	skip("pgx: $reason", 1) if $reason;
	test_failover($cluster, 'pgx', "$built/go/driver");
}
SKIP:
{
	my $reason = missing('libraries/python');
	skip("asyncpg: $reason", 1) if $reason;
	my $program = <<'PYTHON';
import asyncio, sys, asyncpg

async def main():
    ports = [int(port) for port in sys.argv[1:]]
    connection = await asyncpg.connect(
        host=["127.0.0.1"] * len(ports), port=ports, user="app", password="secret",
        database="postgres", server_settings={"pg_quorum.require_leader": "on"})
    print(await connection.fetchval("SELECT quorum.get('a')"))

asyncio.run(main())
PYTHON
	my $python = "$program_folder/libraries/python/package/bin/python";
	my ($output, $errors) =
	  run_command([ $python, '-c', $program, map { $cluster->port($_) } $cluster->members ]);
	is($output, 'b', 'asyncpg: the member without a leader is passed over') or diag($errors);
}
$cluster->stop;
done_testing();
