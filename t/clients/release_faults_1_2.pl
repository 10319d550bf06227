# The tests of the client libraries on hosts that release 1.2.0 had pass with the present extension: with
# the present libraries, and with its own.
#
# Tier: all
# Needs: hosts, pgbouncer, released-libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/release_faults_1_2.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Hosts;
use Releases;
use Test::More;

my $obstacle = Hosts::obstacle();
plan(skip_all => $obstacle) if $obstacle;

my $release = release_named('5af3427');
my $built = "$program_folder/releases/$release->{commit}";
-d "$built/present" or plan(skip_all => 'scripts/build-releases --libraries has not been run');
for my $libraries (qw(present own))
{
	local $ENV{PGQ_CLIENTS} = $libraries eq 'own' ? $built : "$built/present";
	my $titled = { %$release, name => "$release->{name}_${libraries}_libraries" };
	passes_own_test($titled, 'clients/libraries');
	passes_own_test($titled, 'clients/random_libraries') if $ENV{PGQ_SOAK};
}

done_testing();
