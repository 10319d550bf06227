# The Go library with many waiters, large configurations and cancellations.  The program is test/libraries/go/cases.
#
# Tier: ci
# Needs: libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/go_library.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $reason = missing('libraries/go');
plan(skip_all => $reason) if $reason;

command_ok(["$program_folder/libraries/go/package/units"], 'the unit tests');

my $cluster =
  QuorumCluster->new('go', members => 2, conf => "pg_quorum.request_timeout = '60s'")->start;
$cluster->sql($_, 'CREATE ROLE app LOGIN IN ROLE quorum_writer') for 1, 2;
{
	local @ENV{qw(PGHOST PGPORT PGUSER PGDATABASE PGSSLMODE)} =
	  ('127.0.0.1', $cluster->port(1), 'app', 'postgres', 'disable');
	run_program('Go', [ "$program_folder/libraries/go/package/cases", $cluster->port(2) ]);
}
$cluster->stop;
done_testing();
