# Programs that were written against a release keep working: its own pg_regress files and its
# test of the recipes run with the present library, on its catalog and after the update.
#
# t/lib/ReleaseDifferences.pm lists the output that may differ.
#
# The tests of the recipes run only with PGQ_SOAK: they depend on short leases in real time.
#
# Tier: all
# Needs: releases, pgbouncer, psycopg2
# Short tier: ci
# Short needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/release_programs.pl

use strict;
use warnings;
use File::Basename 'basename';
use File::Copy 'cp';
use File::Path 'make_path';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use List::Util 'any';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use ReleaseDifferences;
use Releases;
use Test::More;

my ($bin, $lib, $share) =
  split(/\n/, (run_command([ 'pg_config', '--bindir', '--pkglibdir', '--sharedir' ]))[0]);

# Link files into a folder, unless it has their names already.
sub link_into
{
	my ($folder, @files) = @_;
	make_path($folder);
	for my $file (grep { !-e "$folder/" . basename($_) } @files)
	{
		symlink($file, "$folder/" . basename($file)) or die "could not link $file: $!";
	}
	return;
}

# A PostgreSQL with the present library, in which CREATE EXTENSION runs the scripts of a release,
# and then perhaps the update.  Returns the folder of its programs, which find the rest by their place.
sub installation
{
	my ($root, $release, $updated) = @_;
	make_path("$root$bin");
	cp("$bin/$_", "$root$bin/$_") or die "could not copy $_: $!" for 'postgres', 'pg_ctl';
	link_into("$root$share/extension",
		glob("$release->{source}/control/*." . ($updated ? 'sql' : '{sql,control}')));
	link_into("$root$share/extension", glob("$share/extension/*"));
	link_into("$root$share", glob("$share/*"));
	link_into("$root$lib", glob("$lib/*"));
	return "$root$bin";
}

# ---------------------------------------------------------------------------
# pg_regress
# ---------------------------------------------------------------------------

# The expected files of the releases have this name.
my $superuser = 'postgres';

my @differences = release_differences();

# The differences that are listed for a file of a run
sub differences_of
{
	my ($run, $file) = @_;
	return grep {
		my $difference = $_;
		(any { $_ eq $run->{release}{name} } @{ $difference->{releases} })
		  && ($run->{updated} || !$difference->{updated})
		  && ($difference->{file} // $file) eq $file
	} @differences;
}

sub replace
{
	my ($text, $difference) = @_;
	my $to = $difference->{to} // '';
	return $text =~ s/$difference->{from}/$to/gr;
}

# A file of the release, with the changes that its programs need
sub adapted
{
	my ($run, $file, $path) = @_;
	my $text = slurp_file("$run->{release}{source}/$path");
	for my $difference (grep { $_->{program} } differences_of($run, $file))
	{
		$difference->{used} = 1 if $text =~ $difference->{from};
		$text = replace($text, $difference);
	}
	return $text;
}

sub start_regress
{
	my ($run) = @_;
	my ($source, $folder) = ($run->{release}{source}, $run->{folder});
	my $node = $run->{node} = PostgreSQL::Test::Cluster->new($run->{id});
	$node->init(extra => ["--username=$superuser"]);
	$node->append_conf('postgresql.conf',
		"log_statement = none\n" . slurp_file("$source/test/regress.conf"));
	{
		local $ENV{PATH} = "$run->{bin}:$ENV{PATH}";
		$node->start;
	}
	$run->{files} = [ map { basename($_, '.sql') } glob("$source/sql/*.sql") ];
	make_path("$folder/sql");
	link_into($folder, "$source/expected");
	append_to_file("$folder/sql/$_.sql", adapted($run, $_, "sql/$_.sql")) for @{ $run->{files} };
	return IPC::Run::start(
		[
			$ENV{PG_REGRESS}, "--bindir=$bin",
			'--host=' . $node->host, '--port=' . $node->port,
			"--user=$superuser", '--dbname=contrib_regression',
			'--encoding=UTF8', "--inputdir=$folder",
			"--outputdir=$folder", @{ $run->{files} }
		],
		'<',
		\undef,
		'>',
		"$folder/regress.log",
		'2>&1');
}

# Without the padding and the rules of tables, which depend on the widest value
sub plain { my ($line) = @_; return $line =~ s/-{2,}[-+]*$//r =~ s/\s+/ /gr =~ s/^ | $//gr }

# What psql has printed for each line of a script, which it echoes
sub outputs
{
	my ($script, $printed) = @_;
	my @outputs = ('');
	for my $line (split(/\n/, $printed))
	{
		if ($#outputs < @$script && $line eq $script->[$#outputs]) { push @outputs, '' }
		elsif ($line ne '' && $line !~ /^-[-+]*$/) { $outputs[-1] .= plain($line) . "\n" }
	}
	$outputs[-1] .= "(the end of the script is missing)\n" if $#outputs < @$script;
	return @outputs[ 1 .. $#outputs ];
}

# Are all words of one text in another, in their order?
sub is_within
{
	my ($part, $whole) = @_;
	my @words = split(' ', $part);
	for my $word (split(' ', $whole))
	{
		shift @words if @words && $words[0] eq $word;
	}
	return !@words;
}

# Do the listed differences explain all that differs in the output of a statement?
sub is_explained
{
	my ($statement, $was, $is, @listed) = @_;
	for my $difference (grep { !$_->{program} && $statement =~ ($_->{statement} // qr/^/) } @listed)
	{
		last if $was eq $is;
		my @before = ($was, $is);
		($was, $is) = map { replace($_, $difference) } $was, $is if $difference->{from};
		$is = $was if $difference->{grows} && is_within($was, $is);
		$difference->{used} = 1 if $was ne $before[0] || $is ne $before[1];
	}
	return $was eq $is;
}

sub compare
{
	my ($run, $file) = @_;
	my @script = grep { $_ ne '' } split(/\n/, slurp_file("$run->{folder}/sql/$file.sql"));
	my @was = outputs(\@script, adapted($run, $file, "expected/$file.out"));
	my @is = outputs(\@script, slurp_file("$run->{folder}/results/$file.out"));
	my ($statement, $report) =
	  ('', @was == @script ? '' : "the expected file does not echo the script\n");
	for my $i (0 .. $#was)
	{
		$statement .= "$script[$i]\n";
		$report .= "$statement-- the release:\n$was[$i]-- now:\n" . ($is[$i] // '') . "\n"
		  unless is_explained($statement, $was[$i], $is[$i] // '', differences_of($run, $file));
		$statement = '' if $was[$i] ne '' || $script[$i] =~ /;$|\\g/;
	}
	ok($report eq '', "$run->{id}: sql/$file.sql") or diag($report);
	return;
}

# ---------------------------------------------------------------------------
# Recipes
# ---------------------------------------------------------------------------

# Up to release 1.1.0, the folder of the recipes is at the top of the manual.
sub recipe_code
{
	my ($source) = @_;
	return join('',
		map { slurp_file($_) =~ /^(```\w+\n.*?^```)$/msg }
		grep { !/README/ } glob("$source/docs/{,use/}recipes/*.md"));
}

# Without built client programs, the test leaves out the languages that need more than Debian's packages.
sub start_recipes
{
	my ($run) = @_;
	my $folder = "$run->{folder}/recipes";
	make_path("$folder/tmp_check");
	local $ENV{PATH} = "$run->{bin}:$ENV{PATH}";
	local @ENV{qw(TESTDIR TESTDATADIR TESTLOGDIR PGQ_CLIENTS)} =
	  ($folder, "$folder/tmp_check", "$folder/tmp_check/log", "$folder/none");
	return IPC::Run::start(
		[ $^X, (map { "-I$_" } "$run->{release}{source}/t/lib", @INC), $run->{recipes} ],
		'<', \undef, '>', "$folder/output", '2>&1');
}

# ---------------------------------------------------------------------------

my @runs;
for my $release (releases())
{
	for my $updated (0, 1)
	{
		my $folder = PostgreSQL::Test::Utils::tempdir();
		push @runs,
		  {
			release => $release,
			updated => $updated,
			id => $release->{name} . ($updated ? '_updated' : '_own'),
			folder => $folder,
			bin => installation($folder, $release, $updated),
			recipes => (glob("$release->{source}/t/*_recipes.pl"))[0]
		  };
	}
}

$_->finish for map { start_regress($_) } @runs;
for my $run (@runs)
{
	my $control = ($run->{updated} ? "$share/extension" : "$run->{release}{source}/control")
	  . '/pg_quorum.control';
	my ($version) = slurp_file($control) =~ /^default_version = '(.*)'/m;
	is( $run->{node}->safe_psql(
			'postgres',
			"SELECT default_version FROM pg_available_extensions WHERE name = 'pg_quorum'",
			extra_params => ["--username=$superuser"]),
		$version,
		"$run->{id}: CREATE EXTENSION gives version $version");
	$run->{node}->stop;
	compare($run, $_) for @{ $run->{files} };
}

my %tested = map { $_->{name} => 1 } releases();
is( join(
		"\n",
		map { $_->{reason} } grep {
			!$_->{used} && any { $tested{$_} }
			  @{ $_->{releases} }
		} @differences),
	'',
	'each listed difference occurs');

# The test of the present recipes runs on the updated catalog already.
my $present = recipe_code("$FindBin::RealBin/../..");
my @with_recipes = grep {
		 $ENV{PGQ_SOAK}
	  && $_->{recipes}
	  && !($_->{updated} && recipe_code($_->{release}{source}) eq $present)
} @runs;
$_->{test} = start_recipes($_) for @with_recipes;
for my $run (@with_recipes)
{
	my $passed = $run->{test}->finish;
	my $output = slurp_file("$run->{folder}/recipes/output");
	ok($passed && $output =~ /^1\.\.[1-9]/m, "$run->{id}: the recipes") or diag($output);
}

done_testing();
