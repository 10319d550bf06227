# The console in Chromium, against three members.  The program is test/clients/console.
#
# Tier: all
# Needs: console
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/console_browser.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use QuorumCluster;
use Test::More;

my $reason = missing('clients/console');
plan(skip_all => $reason) if $reason;

my $cluster = QuorumCluster->new('browser', gateway => 1, conf => <<'CONF')->start;
pg_quorum.console = edit
pg_quorum.election_timeout = '4s'
pg_quorum.request_timeout = '25s'
pg_quorum.auth_token_ttl = '1h'
CONF
$cluster->sql(3, 'ALTER SYSTEM SET pg_quorum.console = read');
$cluster->node(3)->reload;
my $token =
  $cluster->sql(1, "SELECT quorum.acquire('locks/from-sql', 'worker <b>7</b>', '1 hour')");
$cluster->sql($_, 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate') for 1 .. 3;
$cluster->sql(1,
	"SELECT quorum.login_set('billing', 'reader', certificate => true), quorum.login_set('gone', certificate => true), quorum.login_drop('gone')"
);

run_program(
	'console',
	[ 'node', "$program_folder/clients/console/console.mjs", $cluster->endpoints, $token ],
	stop => sub { $cluster->stop_immediately($_[0]) },
	start => sub { $cluster->start_member($_[0]); $cluster->await_gateways });

$cluster->stop;
done_testing();
