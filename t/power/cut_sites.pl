# A power cut is aimed at each place in src/ and cli/ that renames, links or truncates a file.  For a
# new one, add a case to a module in t/lib/Power.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/power/cut_sites.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use File::Find 'find';
use List::Util 'uniq';
use Manual qw(TOP text_of);
use Power::Cluster;
use Power::Command;
use Power::Launcher;
use Power::Server;
use Power::Sites;
use Test::More;

chdir(TOP) or die "could not change to the top of the source: $!\n";

# The sites at which no cut can be aimed, each with the reason
my $convert = 'cli/PgQuorum/Command/Convert.pm';
my %EXEMPT = (
	'cli/PgQuorum/Base/Common.pm link_file rename' => 'only a file system without links gets there',
	'src/proxy/roster.c write_file durable_rename' => 'is on a proxy, and the cuts are on members',
	"$convert is_same_mount rename" => 'its file does not exist',
	map { ("$convert $_ rename" => 't/upgrades/conversion.pl cuts there, on an old member') }
	  qw(stop_old move_data finish));

is_deeply(
	[ Power::Sites::in_text('a.c', <<'C') ],
/* rename(a, b) */
static void
move(void)
{
	elog(LOG, "link(%s)", name);
	if (rename(a, b) != 0 || rename(b, c) != 0)
		(void) unlink(a);
	fd = open(a, O_WRONLY | O_TRUNC);
}
C
	[ 'a.c move rename', 'a.c move rename 2', 'a.c move O_TRUNC' ],
	'the calls in C are found');
is_deeply(
	[ Power::Sites::in_text('A.pm', <<'PERL') ],
sub move
{
	rename $a, $b or fail("could not rename($a)");    # no link($a)
	run('mv', $a, $link);
	open(my $out, '>', $a);
}
PERL
	[ 'A.pm move rename', 'A.pm move mv', 'A.pm move >' ],
	'and those in Perl');

my @files = ('cli/pg_quorum');
find({ no_chdir => 1, wanted => sub { push @files, $_ if /\.(?:c|pm)$/ } }, qw(src cli));
my @found = map { Power::Sites::in_text($_, text_of($_)) } @files;
my @cases =
  map { $_->can('cases')->() } qw(Power::Server Power::Cluster Power::Command Power::Launcher);
my @known = uniq(keys %EXEMPT, map { @{ $_->{sites} } } @cases);

my %is_known = map { ($_ => 1) } @known;
my %is_found = map { ($_ => 1) } @found;
is(join("\n", sort grep { !$is_known{$_} } @found), '', 'each site has a case');
is(join("\n", sort grep { !$is_found{$_} } @known), '', 'and no case names a site that is gone');

done_testing();
