# Releases - the releases in test/releases, as scripts/build-releases has built them.
#
#   for my $release (releases())
#   {
#       my $cluster = QuorumCluster->new("from_$release->{name}", postgres => $release->{postgres});
#       ...
#       use_release($cluster->node(1), undef);    # from its next start on, the present tree
#   }
#
# A release is a hash:
#   commit     its full hash
#   name       the first seven digits
#   rolling    true if its members can talk to those of the present tree
#   source     the folder of its sources, which tests must not write to
#   postgres   an installation of PostgreSQL with it, for install_path
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Releases.pm

package Releases;

use strict;
use warnings;
use Carp;
use Exporter 'import';
use File::Basename 'dirname';
use PostgreSQL::Test::Utils;

our @EXPORT = qw(releases use_release);

# The releases that exist for this version of PostgreSQL, the oldest first.
sub releases
{
	my $folder = $ENV{PGQ_RELEASES} // '/var/tmp/pg_quorum-releases';
	my ($config) = run_command([ $ENV{PG_CONFIG} // 'pg_config', '--bindir', '--version' ]);
	my ($bin, $major) = $config =~ /\A(.+)\nPostgreSQL (\d+)/ or croak "pg_config says \"$config\"";
	my @releases;
	for my $line (grep { /^[0-9a-f]/ } split(/\n/, slurp_file(dirname(__FILE__) . '/../../test/releases')))
	{
		my ($commit, $upgrade, $newest) = split(' ', $line);
		next if $major > $newest;
		-e "$folder/$commit/root$bin/built-for" or croak "release $commit is not built; run scripts/build-releases";
		push @releases,
		  {
			commit   => $commit,
			name     => substr($commit, 0, 7),
			rolling  => $upgrade eq 'rolling',
			source   => "$folder/$commit/source",
			postgres => dirname("$folder/$commit/root$bin") };
	}
	return @releases;
}

# From now on a node runs the programs and the library of this release; undef is the present tree.
sub use_release
{
	my ($node, $release) = @_;
	$node->{_install_path} = $release && $release->{postgres};
	return;
}

1;
