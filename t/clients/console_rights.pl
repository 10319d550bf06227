# The console in Chromium, with TLS, while its mode, the rights of its user and its login change.
# The program is test/clients/console/rights.mjs.
#
# Tier: all
# Needs: console
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/console_rights.pl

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

my $cluster = QuorumCluster->new('rights', members => 1, gateway => 1, conf => <<'CONF')->start;
pg_quorum.console = edit
pg_quorum.request_timeout = '25s'
pg_quorum.auth_token_ttl = '1h'
CONF
my $folder = PostgreSQL::Test::Utils::tempdir();
my $secure = $cluster->serve_tls(1, $folder);
local $ENV{NODE_EXTRA_CA_CERTS} = "$folder/cert.pem";
local $ENV{PGQ_CONNINFO} = $cluster->conninfo(1);

run_program('rights', [ 'node', "$program_folder/clients/console/rights.mjs", "https://$secure" ]);

$cluster->stop;
done_testing();
