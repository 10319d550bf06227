# The present command passes the tests of release 1.3.0 for addresses and repairs.
#
# Tier: all
# Needs: hosts, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/releases/move_1_3_0.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts ();    # so that the file runs as root
use ReleaseCommand;
use Releases;
use Test::More;

my $release = release_named('605a9f9');
passes_in_script($release, qw(command/command_move));
passes_in_script($release, qw(command/command_repair command/command_split command/authority))
  if $ENV{PGQ_SOAK};

done_testing();
