# The Python library from this source, with the system's psycopg and asyncpg.  On Debian 12 these
# are the oldest that it supports; python_runtimes.pl has the newest.
#
# Tier: default
# Needs: asyncpg
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/python_library.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Manual 'TOP';
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new(
	'python',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\nmax_connections = 50\nlog_statement = none")->start;
$cluster->sql(1, 'CREATE ROLE app LOGIN IN ROLE quorum_admin');
{
	local $ENV{PYTHONPATH} = TOP . '/clients/python/src';
	local @ENV{qw(PGHOST PGPORT PGUSER PGDATABASE PGSSLMODE PGGSSENCMODE)} =
	  ('127.0.0.1', $cluster->port(1), qw(app postgres disable disable));
	run_program($_, [ '/usr/bin/python3', '-B', TOP . "/test/libraries/python/$_.py" ])
	  for qw(calls limits);
}

$cluster->stop;
done_testing();
