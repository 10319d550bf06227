# Runner::Catalog - all tests, with what their headers declare.
#
# A test is a TAP file or a suite, in its full or its short form.  It is a hash:
#   name       what scripts/test takes: "t/sql/ddl.pl", "sim" or "sim:short"
#   stem       the name of its log and its folder
#   path       its file
#   subject    the folder of a TAP file; undef for a suite
#   is_short   whether it is the short form
#   tier       the first of TIERS that has it
#   needs      names of Runner::Needs
#   also_in    further sets that have it
#
# Its choice for a run can add:
#   is_strict  it fails if it lacks something, and is not skipped
#   settings   environment variables
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Catalog.pm

package Runner::Catalog;

use strict;
use warnings;
use Exporter 'import';
use File::Basename 'basename';
use List::Util qw(first uniq);
use Runner::Files 'read_file';
use Runner::Needs 'is_need';

our @EXPORT_OK = qw(read_catalog subjects up_to_tier one_form_each);

# Each includes those before it.
use constant TIERS => qw(default ci all soak);

sub rank
{
	my ($tier) = @_;
	my @tiers = TIERS;
	return first { $tiers[$_] eq $tier } 0 .. $#tiers;
}

sub words { my ($line) = @_; return ($line // '') =~ /[^\s,]+/g }

sub check_declarations
{
	my ($test) = @_;
	my $tiers = join(', ', TIERS);
	die "$test->{path} has the tier \"$test->{tier}\", which is none of $tiers\n"
	  if !defined rank($test->{tier});
	for my $need (grep { !is_need($_) } @{ $test->{needs} })
	{
		die "$test->{path} needs \"$need\", which is unknown; see test/runner/README.md\n";
	}
	for my $set (grep { !/^(?:quick|main)$/ } @{ $test->{also_in} })
	{
		die "$test->{path} is also in \"$set\", which is neither quick nor main\n";
	}
	return;
}

# The words after each key in the first comment of a file.  Keys are in lower case.
sub read_declarations
{
	my ($path) = @_;
	my ($header) = read_file($path) =~ /\A(?:\xEF\xBB\xBF)?((?:[ \t\r]*(?:#.*)?\n)*)/;
	my $declaration = qr/^\h*#\h*(Tier|Needs|Also in|Short tier|Short needs)\h*:(.*)/mi;
	my @paragraphs = grep { $_ =~ $declaration } split(/^[#\s]*\n/m, $header);
	my %said;
	for my $line (map { split(/\n/) } @paragraphs)
	{
		if (my ($key, $value) = $line =~ $declaration)
		{
			die "$path ends \"$key\" with a comma; a further line must repeat the key\n"
			  if $value =~ /,\s*$/;
			push @{ $said{ lc $key } }, words($value);
		}
		elsif ($line =~ /^\h*#\h*([\w-]+(?: \w+)?):/)
		{
			die "$path declares \"$1\", which is unknown; see test/runner/README.md\n";
		}
	}
	die "$path must declare its tier in its first comment, for example with \"# Tier: ci\"\n"
	  if !$said{tier};
	die "$path has \"Short needs\", but no \"Short tier\"\n"
	  if $said{'short needs'} && !$said{'short tier'};
	return %said;
}

# The forms of the test in a file
sub read_tests
{
	my ($path) = @_;
	my %said = read_declarations($path);
	my ($subject) = $path =~ m{^t/(.+)/};
	my @implied = $subject ? qw(extension tools) : ();
	my $needs = sub {
		return [ @implied, grep { $_ ne 'nothing' } @{ $_[0] // [] } ];
	};
	my %full = (
		name => $subject ? $path : basename($path),
		stem => basename($path, '.pl'),
		path => $path,
		subject => $subject,
		tier => "@{ $said{tier} }",
		needs => $needs->($said{needs}),
		also_in => $said{'also in'} // []);
	return \%full if !$said{'short tier'};

	my %short = (
		%full,
		name => "$full{name}:short",
		is_short => 1,
		tier => "@{ $said{'short tier'} }",
		needs => $needs->($said{'short needs'} // $said{needs}));
	return (\%full, \%short);
}

# The tests below the current folder
sub read_catalog
{
	my @suites = grep { m{/[\w-]+$} } glob('test/suites/*');
	my @tests = map { read_tests($_) } @suites, glob('t/*/*.pl');
	my %path_of;
	for my $test (@tests)
	{
		check_declarations($test);
		my $other = $path_of{ $test->{stem} } //= $test->{path};
		die "$test->{path} and $other would share their logs; rename one\n"
		  if $other ne $test->{path};
	}
	return @tests;
}

sub subjects
{
	my (@tests) = @_;
	return uniq(map { $_->{subject} // () } @tests);
}

sub up_to_tier
{
	my ($tier, @tests) = @_;
	return grep { rank($_->{tier}) <= rank($tier) } @tests;
}

# Leave out repetitions, and the short form of a test beside its full one.
sub one_form_each
{
	my (@tests) = @_;
	my %has_full = map { ($_->{path} => 1) } grep { !$_->{is_short} } @tests;
	return grep { !$_->{is_short} || !$has_full{ $_->{path} } } uniq(@tests);
}

1;
