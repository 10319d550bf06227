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
#   cluster_version   the highest that it knows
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
use Cwd 'abs_path';
use Exporter 'import';
use File::Basename qw(basename dirname);
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT = qw(releases release_named use_release passes_own_test);

# The releases that exist for this version of PostgreSQL, the oldest first.  A test that has
# declared only the need "last-release" gets no other.
sub releases
{
	my $folder = $ENV{PGQ_RELEASES} // '/var/tmp/pg_quorum-releases';
	my ($config) = run_command([ $ENV{PG_CONFIG} // 'pg_config', '--bindir', '--version' ]);
	my ($bin, $major) = $config =~ /\A(.+)\nPostgreSQL (\d+)/ or croak "pg_config says \"$config\"";
	$bin = substr($bin, length($ENV{PGQ_INSTALLATION} // ''));
	my @lines = slurp_file(dirname(__FILE__) . '/../../test/releases') =~ /^([0-9a-f].*)/mg;
	my @releases;
	for my $line ($ENV{PGQ_LAST_RELEASE} ? $lines[-1] : @lines)
	{
		my ($commit, $upgrade, $newest, $cluster_version) = split(' ', $line);
		next if $major > $newest;
		-e "$folder/$commit/root$bin/built-for"
		  or croak "release $commit is not built; run scripts/build-releases";
		push @releases,
		  {
			commit => $commit,
			name => substr($commit, 0, 7),
			rolling => $upgrade eq 'rolling',
			cluster_version => $cluster_version,
			source => "$folder/$commit/source",
			postgres => dirname("$folder/$commit/root$bin")
		  };
	}
	return @releases;
}

# One of them, or the whole test is skipped.
sub release_named
{
	my ($name) = @_;
	my ($release) = grep { $_->{name} eq $name } releases();
	return $release // plan(skip_all => "there is no release $name for this version of PostgreSQL");
}

# From now on a node runs the programs and the library of this release; undef is the present tree.
sub use_release
{
	my ($node, $release) = @_;
	$node->{_install_path} = $release && $release->{postgres};
	return;
}

sub replace_in
{
	my ($path, %replace) = @_;
	my $text = slurp_file($path);
	$text =~ s/\Q$_\E/$replace{$_}/g for sort keys %replace;
	truncate($path, 0) or croak("could not empty $path: $!");
	append_to_file($path, $text);
	return;
}

# Run a TAP file of a release with the present library and command.  Its modules, manual and client
# libraries are those of the release.  Further arguments are pairs of a text in the file and its replacement.
# With "unattended" in the release, the command runs with Unattended.pm.
sub passes_own_test
{
	my ($release, $file, %replace) = @_;
	my $present = abs_path(dirname(__FILE__) . '/../..');
	my $tree = PostgreSQL::Test::Utils::tempdir_short();    # sockets will be below it
	my $title = $release->{name} . ($release->{unattended} ? '_unattended' : '');
	my $logs = abs_path($PostgreSQL::Test::Utils::log_path) . "/${title}_" . basename($file);
	chmod(oct(755), $tree) or croak("could not open $tree to the users of hosts: $!");
	system_or_bail('cp', '-R',
		(grep { -e } map { "$release->{source}/$_" } qw(t docs clients README.md)),
		"$present/cli", $tree);
	system_or_bail('mkdir', "$tree/tmp_check", $logs);
	system_or_bail('ln', '-s', (map { "$present/$_" } qw(scripts test rpm CHANGELOG.md META.json)),
		$tree);
	system_or_bail('ln', '-s', $logs, "$tree/tmp_check/log");
	replace_in("$tree/t/$file.pl", %replace);

	if ($release->{unattended})
	{
		my $hook = "BEGIN { require '$present/t/lib/Unattended.pm'; Unattended->import }";
		replace_in("$tree/cli/pg_quorum", 'use PgQuorum::Common;' => "use PgQuorum::Common; $hook");
		slurp_file("$tree/cli/pg_quorum") =~ /Unattended/
		  or croak('the command has not got the terminal');
	}

	local @ENV{qw(TESTDIR TESTDATADIR TESTLOGDIR)} = ($tree, "$tree/tmp_check", $logs);
	my $passed = IPC::Run::run([ $^X, (map { "-I$_" } "$tree/t/lib", @INC), "$tree/t/$file.pl" ],
		'<', \undef, '>', "$logs/output", '2>&1');
	my $output = slurp_file("$logs/output");
	Test::More->builder->skip("$release->{name}: $_")
	  for $output =~ /^(?:ok \d+|1\.\.0) # skip (.*)/mgi;
	my ($count) = $output =~ /^1\.\.(\d+)/m;
	return if $passed && defined $count && $count == 0;
	ok($passed && $count, "$title: t/$file.pl, " . ($count // 'no') . ' tests')
	  or diag($output =~ s/^ok .*\n//mgr);
	return;
}

1;
