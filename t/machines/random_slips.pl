# An operator who mistypes, on a sound cluster: options of other commands, further words, variables
# for other databases, no terminal.  t/lib/Operator/Slips.pm has the oracles.  The seeds and the
# variables of the test are as for random_operator.pl.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/random_slips.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Operator::Slips;
use Rounds;
use Test::More;

my $obstacle = Hosts::obstacle();
plan(skip_all => $obstacle) if $obstacle;
Rounds::play_all(\&Operator::Slips::play, $ENV{PGQ_OPERATOR_JOBS} // 1, 1);

done_testing();
