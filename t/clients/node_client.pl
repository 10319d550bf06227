# The Node client etcd3.  The program is test/clients/node.
#
# Tier: all
# Needs: node-client
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/node_client.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;

test_client('node');
