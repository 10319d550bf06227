# The Rust client etcd-client.  The program is test/clients/rust.
#
# Tier: all
# Needs: rust-client
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/rust_client.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;

test_client('rust');
