# The Python library after a fork, in gunicorn and Celery, under gevent, and under any cancellation.
#
# Tier: ci
# Needs: libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/python_runtimes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use QuorumCluster;
use Test::More;

my $reason = missing('libraries/python');
plan(skip_all => $reason) if $reason;

my $built = "$program_folder/libraries/python";
my $cluster = QuorumCluster->new(
	'runtimes',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\nmax_connections = 50\nlog_statement = none")->start;
$cluster->sql(1,
	'CREATE ROLE app LOGIN IN ROLE quorum_admin; GRANT SET ON PARAMETER quorum.prefix TO app');
{
	local @ENV{qw(PGHOST PGPORT PGUSER PGDATABASE PGSSLMODE PGGSSENCMODE)} =
	  ('127.0.0.1', $cluster->port(1), qw(app postgres disable disable));
	run_program("Python, $_", [ "$built/package/bin/python", "$built/$_.py" ])
	  for qw(calls runtimes drivers limits);
}

$cluster->stop;
done_testing();
