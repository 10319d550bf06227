# The present command passes the tests of release 1.3.0 for a cluster's life.
#
# Tier: ci
# Needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/releases/life_1_3_0.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ReleaseCommand;
use Releases;
use Test::More;

my $release = release_named('605a9f9');
passes_unattended($release, qw(command/command));
passes_in_script($release, qw(command/command command/command_care)) if $ENV{PGQ_SOAK};

done_testing();
