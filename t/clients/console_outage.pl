# The console in Chromium, while one of two members is down, and afterwards.
# The program is test/clients/console/outage.mjs.
#
# Tier: all
# Needs: console
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/console_outage.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use QuorumCluster;
use Test::More;

my $reason = missing('clients/console');
plan(skip_all => $reason) if $reason;

my $cluster = QuorumCluster->new('outage', members => 2, gateway => 1, conf => <<'CONF')->start;
pg_quorum.console = read
pg_quorum.election_timeout = '4s'
pg_quorum.request_timeout = '60s'
CONF
my $worker = $cluster->worker_pid(1, 'pg_quorum raft');

run_program(
	'outage',
	[ 'node', "$program_folder/clients/console/outage.mjs", $cluster->endpoints, $worker ],
	stop => sub { $cluster->stop_immediately($_[0]) },
	start => sub { $cluster->start_member($_[0]); $cluster->await_gateways });

$cluster->stop;
done_testing();
