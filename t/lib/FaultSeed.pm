# FaultSeed - the seed from which a test draws its faults.
#
# The default is fixed, so that each run of a commit makes the same choices.  scripts/soak
# sets new seeds.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/FaultSeed.pm

package FaultSeed;

use strict;
use warnings;
use Exporter 'import';

our @EXPORT_OK = qw(fault_seed);

sub fault_seed { return $ENV{PGQ_FAULT_SEED} // 1 }

1;
