# The same random requests to Debian's etcd and to our members.
#
# PGQ_DIFFERENTIAL_ETCD names another program to compare with instead.
#
# Tier: default
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/etcd/etcd_differential.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Differential 'compare_with';
use Test::More;

compare_with($ENV{PGQ_DIFFERENTIAL_ETCD} || 'etcd');
done_testing();
