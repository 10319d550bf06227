# The present command passes the tests of release 1.3.0 for the command line.
#
# Tier: ci
# Needs: groff, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/releases/line_1_3_0.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ReleaseCommand;
use Releases;
use Test::More;

my $release = release_named('605a9f9');
passes_in_script($release, qw(command/command_line));

done_testing();
