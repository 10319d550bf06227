# The client libraries of each release, installed from its sources, pass its tests with the present extension.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/release_libraries.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Releases;
use Test::More;

for my $release (grep { -d "$_->{source}/clients" } releases())
{
	local $ENV{PGQ_CLIENTS} = "$program_folder/releases/$release->{commit}";
	-d $ENV{PGQ_CLIENTS} or plan(skip_all => 'scripts/build-releases --libraries has not been run');
	passes_own_test($release, '436_library_examples');
}

done_testing();
