# The tiers keep the rules of test/runner/README.md, and the headers agree with the tests' code.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/runner/tiers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib", "$FindBin::RealBin/../../test/runner";
use List::Util qw(any max);
use Manual qw(TOP text_of);
use Runner::Catalog qw(one_form_each read_catalog subjects up_to_tier);
use Runner::Costs 'cost_of_run';
use Runner::Covering 'covering';
use Runner::Files 'read_table';
use Runner::Needs qw(has_need need needs_of);
use Runner::Rotation qw(slices CI_BUDGET);
use Test::More;

# Processor seconds.  Two cores have 1200 in ten minutes, and the packages come first.
use constant DEFAULT_BUDGET => 900;

chdir(TOP) or die "could not change to the top of the source: $!\n";
my @catalog = read_catalog();
my @full = grep { !$_->{is_short} } @catalog;
my @default = up_to_tier('default', @catalog);
my @ci = up_to_tier('ci', @catalog);

sub names
{
	my (@tests) = @_;
	return join(' ', sort map { $_->{name} } @tests);
}

sub missing_in
{
	my ($tier, @tests) = @_;
	my %has = map { ($_->{path} => 1) } @$tier;
	return names(grep { !$has{ $_->{path} } } @tests);
}

# Does it need only Debian's packages and this source?
sub is_plain
{
	my ($test) = @_;
	return !any { /^(?:root|checkout|history)$/ || need($_)->{is_download} } needs_of($test);
}

is(names(grep { !is_plain($_) } @default), '', 'the default needs no root, history or download');
ok(!has_need($_, @default), "nor the packages of $_") for qw(ansible browser patroni);
is(missing_in(\@ci, grep { $_->{subject} && is_plain($_) } up_to_tier('all', @catalog)),
	'', 'CI has all plain TAP files');

my $guarantees = text_of('docs/about/guarantees.md');
my @guaranteeing = grep { $guarantees =~ /\Q$_->{path}/ && !has_need('hosts', $_) } @full;
cmp_ok(scalar @guaranteeing, '>', 20, 'the guarantees name their tests');
is(missing_in(\@default, @guaranteeing), '', 'the default has those that need no hosts');

# Can it run on the packages of each version of PostgreSQL?
sub is_portable
{
	my ($test) = @_;
	return is_plain($test) && text_of($test->{path}) !~ /skip_all.*FAULT_POINTS/;
}

# Are these words in the test, or in a file of test/ that it names?
sub says
{
	my ($test, $words) = @_;
	my @parts = grep { -f } text_of($test->{path}) =~ m{\b(test/[\w/]+\.\w+)}g;
	return any { index(text_of($_), $words) >= 0 } $test->{path}, @parts;
}

my $departures = text_of('src/DEPARTURES.md');
my %is_called = map { ($_ => 1) } ($departures =~ m{^ +scripts/test (t/.*?)\n\n}ms)[0] =~ /\S+/g;
my %test_named = map { ($_->{name} => $_) } @full;

# What is wrong with one test in the last column of a departure
sub flaws_of
{
	my ($citation) = @_;
	my ($name) = $citation =~ /`(.*?)`/;
	my $test = $test_named{ $name // '' } or return "\"$citation\" is no test";
	my $is_main = any { $_ eq 'main' } @{ $test->{also_in} };
	return "$name is not in main" if is_portable($test) && !$is_main;
	return "no command runs $name" if !is_portable($test) && !$is_called{$name};
	return map { "$name lacks \"$_\"" } grep { !says($test, $_) } $citation =~ /"(.*?)"/g;
}

my @departures = map { split(/\n/) } $departures =~ /^\| where .*\n.*\n((?:\|.*\n)+)/mg;
cmp_ok(scalar @departures, '>', 20, "the departures from PostgreSQL's rules are listed");
my @citations = map { split(/;/, (split(/\|/))[4] // ' ') } @departures;
is(join("\n", map { flaws_of($_) } @citations), '', 'each names a test that runs on a new version');

my @rest = grep { $_->{tier} eq 'all' } @catalog;
my @slices = slices(@catalog);
my @rotating = map { @$_ } @slices;
is( names(@rotating),
	names(grep { !has_need('releases', $_) } @rest),
	'each other test is in one slice, unless it needs all releases');
is(names(grep { has_need('releases', $_) || has_need('image-1.3.0', $_) } @ci, @rotating),
	'', 'CI builds no release but the last');
cmp_ok(cost_of_run(@default), '<=', DEFAULT_BUDGET, 'the default is within its budget');
cmp_ok(max(map { cost_of_run(one_form_each(@ci, @$_)) } @slices),
	'<=', CI_BUDGET, 'and CI with each slice');

# The code that shows a need
my %signs = (
	hosts => qr/^use Host/m,
	'last-release' => qr/^use Releases/m,
	etcd => qr/\bEtcd(?:Members)?->new/,
	patroni => qr/^use Patroni/m,
	pgbouncer => qr/^use (?:Pooler|Recipes)/m,
	psycopg2 => qr{\bimport psycopg2|/etcd/crowd},
	rsync => qr/\brsync -a/,
	systemd => qr/^use (?:Hosts::Debian|Hosts::Init|EtcdUnit)/m);
my @others = grep { $_->{stem} ne 'tiers' } @full;
for my $need (sort keys %signs)
{
	my @users = grep { text_of($_->{path}) =~ $signs{$need} } @others;
	is(names(grep { !has_need($need, $_) } @users), '', "each test that uses $need declares it");
}

my $covers = read_table('test/covers.txt');
my %is_known = map { ($_ => 1) } subjects(@catalog), map { $_->{name} } @catalog;
is(join(' ', grep { !$is_known{$_} } map { @$_ } values %$covers),
	'', 'test/covers.txt names tests');
is(join(' ', grep { !(() = glob("$_*")) } keys %$covers), '', 'for paths that exist');

# A folder that was removed leaves its objects in the build tree.
my @sources = grep { () = glob("$_*.c $_*/*.c") } glob('src/*/');
is(join(' ', grep { !$covers->{$_} } @sources), '', 'and for each folder of src');
is( names(covering(['console/index.html'], [], @rest)),
	't/clients/console_browser.pl',
	'a folder brings its tests');
like(names(covering(['t/lib/Hosts/Wire.pm'], [], @rest)),
	qr/random_hosts/, 'a module those that use it through others');
my @commits = ([qw(cli/a t/command/bad_days.pl)], [qw(cli/b t/command/control_groups.pl)]);
my ($likeliest) = covering(['cli/a'], \@commits, @rest);
is($likeliest->{name}, 't/command/bad_days.pl', 'a test that came with a file is the first for it');

my $readme = text_of('scripts/README.md');
my @scripts = grep { -f && !/README/ } glob('scripts/*');
is(join(' ', grep { $readme !~ /^\| `\Q$_\E[` ]/m } @scripts),
	'', 'scripts/README.md explains each script');

done_testing();
