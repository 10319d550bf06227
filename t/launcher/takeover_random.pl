# Debian's etcd is taken over after a random past of writes, grants, changes of members and crashes.
# etcd on a copy of the directories says what is right.
#
# Tier: ci
# Needs: etcd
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

check_takeover(fault_seed() + $_, 'etcd') for $ENV{PGQ_SOAK} ? (0, 1) : 0;
done_testing();
