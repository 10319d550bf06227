# The present command passes the tests of release 1.1.0 for addresses.
#
# Tier: all
# Needs: hosts, releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/releases/move_1_1_0.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts ();    # so that the file runs as root
use ReleaseCommand;
use Releases;
use Test::More;

my $release = release_named('751f9a5');
passes_unattended($release, qw(341_command_move));
passes_in_script($release, qw(340_command_addresses 341_command_move)) if $ENV{PGQ_SOAK};

done_testing();
