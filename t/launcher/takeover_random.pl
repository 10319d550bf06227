# Debian's etcd is taken over after a random past.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/takeover_random.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdPast qw(check_takeover);
use FaultSeed qw(fault_seed);
use Test::More;

check_takeover(fault_seed() + $_, 'etcd') for 0, 1;
done_testing();
