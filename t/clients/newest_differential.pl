# The same random requests to the newest etcd and to our members.
#
# Tier: all
# Needs: etcd-3.7
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/newest_differential.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Differential 'compare_with';
use Etcd qw(etcd_tool);
use Test::More;

my $program = etcd_tool('etcd')
  or plan(skip_all => 'no newer etcd: scripts/etcd-tools builds it where there is Go');
compare_with($program);
done_testing();
