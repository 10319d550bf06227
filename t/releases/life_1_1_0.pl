# The present command passes the tests of release 1.1.0 for a cluster's life.
#
# Tier: all
# Needs: releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/releases/life_1_1_0.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ReleaseCommand;
use Releases;
use Test::More;

my $release = release_named('751f9a5');
passes_unattended($release, qw(280_command));
passes_in_script($release, qw(280_command)) if $ENV{PGQ_SOAK};

done_testing();
