# The console in Chromium, with and without TLS: history, events, and searches that see only a part.
# The program is test/clients/console/reading.mjs.
#
# Tier: all
# Needs: console
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/console_reading.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $reason = missing('clients/console');
plan(skip_all => $reason) if $reason;

my $cluster = QuorumCluster->new('reading', members => 1, gateway => 1, conf => <<'CONF')->start;
pg_quorum.console = edit
pg_quorum.request_timeout = '25s'
CONF
my $folder = PostgreSQL::Test::Utils::tempdir();
my $secure = $cluster->serve_tls(1, $folder);
local $ENV{NODE_EXTRA_CA_CERTS} = "$folder/cert.pem";
local $ENV{PGQ_CONNINFO} = $cluster->conninfo(1);

my $endpoints = $cluster->endpoint(1) . ",https://$secure";
run_program('reading', [ 'node', "$program_folder/clients/console/reading.mjs", $endpoints ]);

$cluster->stop;
done_testing();
