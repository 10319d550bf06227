# Scripts that were written for the command of a release keep working: its own tests of the command
# pass with the present one.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/release_command.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Releases;
use Test::More;

# A test of 1.1.0 feigns a full disk with a false mv, which the command no longer runs.
my %fault = ('/full/mv' => '/full/cat', '/bin/mv' => '/bin/cat', '2 in */pg_hba.conf)' => '1 in */postgresql.conf)');

# 0836451 has no command.  Where those of ca28a80 and 1.1.0 differ, the later one stands.
for my $release (grep { $_->{name} !~ /^(?:0836451|ca28a80)$/ } releases())
{
	passes_own_test($release, $_, %fault) for split(/,/, $ENV{PGQ_RELEASE_TESTS} || '280_command');
}

done_testing();
