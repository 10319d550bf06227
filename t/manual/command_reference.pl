# The manual has the commands and options of pg_quorum, the flags of etcd, and the findings of doctor.
# Each finding also has a test.
#
# Tier: default
# Needs: nothing
# Also in: quick
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/manual/command_reference.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Manual qw(TOP text_of rows quoted agree);
use lib TOP . '/cli';
use PgQuorum::Etcd::Flags;
use PgQuorum::Usage::Commands;
use PgQuorum::Usage::Help;
use Test::More;

# The command reads its command line by these tables.
my @commands = @PgQuorum::Usage::Commands::COMMANDS;    ## no critic (ProhibitPackageVars)
my %options = %PgQuorum::Usage::Commands::OPTIONS;      ## no critic (ProhibitPackageVars)

my $page = text_of('docs/reference/command.md');
agree(
	[
		map {
			join(' ', quoted($_->[0]), sort { $a cmp $b } quoted($_->[1]))
		} rows($page, 'command')
	],
	[
		map { join(' --', PgQuorum::Usage::Help::synopsis($_), sort @{ $_->{options} // [] }) }
		  @commands
	],
	'commands, with their arguments and options');

my %meaning = map { (quoted($_->[0]), $_->[1]) } rows($page, 'option');
agree([ keys %meaning ],
	[ map { join(' ', "--$_", $options{$_}{value} // ()) } keys %options ], 'options');
agree([ quoted($meaning{"--$_ $options{$_}{value}"}) ], $options{$_}{choices}, "values of --$_")
  for grep { $options{$_}{choices} } sort keys %options;

my @flags;
for my $row (rows(text_of('docs/etcd/flags.md'), 'flag'))
{
	push @flags, map { s/^--//r . ': ' . $row->[1] =~ tr/`//dr } quoted($row->[0]);
}
agree(
	\@flags,
	[
		map {
				($_->{experimental} ? '[experimental-]' : '')
			  . "$_->{name}: "
			  . PgQuorum::Etcd::Flags::treatment($_)
		} PgQuorum::Etcd::Flags::flags(),
		PgQuorum::Etcd::Flags::gates()
	],
	'flags of etcd, and what becomes of them');

# The product has no list of its findings, so take their ids from the places that make them.
chdir(TOP) or die "could not change to the top of the source: $!\n";
my @findings = (
	(   map { text_of($_) =~ /(?:\b(?:finding_add|warn)\(d,|\bid =|\[TROUBLE_\w+\] =)\s*"(.*?)"/g }
		  glob('src/health/*.c')),
	(map { text_of($_) =~ /\bfinding\(\s*'(.*?)'/g } glob('cli/PgQuorum/{,*/}*.pm')));
agree([ map { quoted($_->[0]) } rows(text_of('docs/reference/findings.md'), 'id') ],
	\@findings, 'findings');

my %is_caused =
  map { ($_ => 1) } map { text_of($_) =~ /^[^#\n]*?\bcauses\(\s*'([\w-]+)'/mg } glob('t/*/*.pl');
is(join(' ', grep { !$is_caused{$_}++ } sort @findings),
	'', 'a test causes each finding, with causes() of t/lib/Findings.pm');

done_testing();
