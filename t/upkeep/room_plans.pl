# The function that divides the room on a member's volumes keeps the promises of src/room/README.md,
# for drawn sizes and settings.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/room_plans.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use FaultSeed 'fault_seed';
use IPC::Run;
use Test::More;

my $rounds = $ENV{PGQ_SOAK} ? 20_000_000 : 200_000;
note('PGQ_FAULT_SEED=' . fault_seed());
my @command = ("$FindBin::RealBin/../../test/build/room_plans", fault_seed(), $rounds);
my $output;
ok(IPC::Run::run(\@command, '>', \$output), 'no case breaks a promise') or diag($output);

my %times_tested = reverse($output =~ /^(\d+) (.+)$/mg);
cmp_ok($times_tested{$_}, '>', 100, "enough cases show that $_") for sort keys %times_tested;

done_testing();
