# The Java client jetcd.  The program is test/clients/java.
#
# Tier: all
# Needs: java-client
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/java_client.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;

test_client('java');
