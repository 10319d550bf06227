# The programs in the manual of the last release keep working with the present server and library.
#
# The release has tests that take the examples and recipes from its pages.  The pages are unchanged,
# so a change of the present manual cannot hide a break.
#
# Tier: ci
# Needs: last-release, pgbouncer
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/documented_programs.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use File::Basename 'basename';
use IPC::Run;
use Manual 'TOP';
use PostgreSQL::Test::Utils;
use Releases;
use Test::More;

# The modules of t/lib find the pages and the libraries by their own place.
my $tree = PostgreSQL::Test::Utils::tempdir_short();
system_or_bail('cp', '-R', (map { last_release()->{source} . "/$_" } qw(t docs)), $tree);
system_or_bail('ln', '-s', TOP . '/clients', $tree);

# Two statements with which a test prepares its store expect a revision for each call.
my $setup = "$tree/t/manual/first_examples.pl";
my $source = slurp_file($setup) =~ s/\), (quorum\.(?:put\('tour|delete\('app))/); SELECT $1/gr;
unlink($setup);
append_to_file($setup, $source);

for my $file (qw(t/manual/first_examples.pl t/recipes/recipes.pl))
{
	my $folder = "$tree/" . basename($file, '.pl');
	my $logs = "$PostgreSQL::Test::Utils::log_path/" . basename($file, '.pl');
	system_or_bail('mkdir', '-p', "$folder/tmp_check", $logs);
	local @ENV{qw(TESTDIR TESTDATADIR TESTLOGDIR)} = ($folder, "$folder/tmp_check", $logs);
	my $passed = IPC::Run::run([ $^X, (map { "-I$_" } "$tree/t/lib", @INC), "$tree/$file" ],
		'<', \undef, '>&', \my $output);
	my ($count) = $output =~ /^1\.\.(\d+)/m;
	ok($passed && $count, "$file of the release: " . ($count // 'no') . ' tests')
	  or diag($output =~ s/^ok .*\n//mgr);
}

done_testing();
