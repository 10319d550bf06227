# etcd's Go client: clientv3 with its packages concurrency, leasing and mirror.  The program is test/clients/go.
#
# Tier: all
# Needs: go-client
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/go_client.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;

test_client('go');
