# The console in Chromium, with TLS: questions, drafts, and answers that are lost.
# The program is test/clients/console/editing.mjs.
#
# Tier: all
# Needs: console
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/console_editing.pl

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

my $cluster = QuorumCluster->new('editing', members => 1, gateway => 1, conf => <<'CONF')->start;
pg_quorum.console = edit
pg_quorum.request_timeout = '25s'
CONF
my $folder = PostgreSQL::Test::Utils::tempdir();
my $secure = $cluster->serve_tls(1, $folder);
local $ENV{NODE_EXTRA_CA_CERTS} = "$folder/cert.pem";

run_program('editing',
	[ 'node', "$program_folder/clients/console/editing.mjs", "https://$secure" ]);

$cluster->stop;
done_testing();
