# The present command passes the tests of release 1.1.0 for the command line.
#
# Tier: all
# Needs: groff, releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/releases/line_1_1_0.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ReleaseCommand;
use Releases;
use Test::More;

my $release = release_named('751f9a5');
passes_in_script($release, qw(400_command_line 282_command_terminal 381_create_restore));
passes_in_script($release, qw(281_command_false_schema)) if $ENV{PGQ_SOAK};

done_testing();
