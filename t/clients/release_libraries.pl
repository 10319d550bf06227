# Each release's tests of the client libraries pass with the present extension: with its own libraries, and
# with the present ones.  release_faults_*.pl have those that need hosts.
#
# Tier: all
# Needs: released-libraries
# Short tier: ci
# Short needs: last-libraries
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

sub files_of
{
	my ($release, $libraries) = @_;
	return '436_library_examples' if $release->{name} eq '751f9a5';
	my @files = qw(library_examples library_fences go_library);

	# what a fork does to a library does not depend on the server
	push @files, 'python_runtimes' if $libraries eq 'present';
	return map { "clients/$_" } @files;
}

for my $release (grep { -d "$_->{source}/clients" } releases())
{
	my $built = "$program_folder/releases/$release->{commit}";
	-d "$built/present" or plan(skip_all => 'scripts/build-releases --libraries has not been run');
	for my $libraries (qw(present own))
	{
		local $ENV{PGQ_CLIENTS} = $libraries eq 'own' ? $built : "$built/present";
		my $titled = { %$release, name => "$release->{name}_${libraries}_libraries" };
		passes_own_test($titled, $_) for files_of($release, $libraries);
	}
}

done_testing();
