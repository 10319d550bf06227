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

# What the manual may say of a flag.  Only --help describes the usual ones, and has the reasons.
sub effects_of
{
	my ($flag) = @_;
	return 'ignored' if $flag->{ignored};
	my $treatment = PgQuorum::Etcd::Flags::treatment($flag);
	return 'sets the setting of the same name'
	  if $treatment eq 'sets pg_quorum.' . $flag->{name} =~ tr/-/_/r;
	return ($treatment, $flag->{does} ? 'works as in etcd' : ());
}

my (@flags, %effect);
for my $row (rows(text_of('docs/etcd/flags.md'), 'flag'))
{
	for my $name (map { s/^--//r } quoted($row->[0]))
	{
		$effect{$name} = $row->[1] =~ tr/`//dr;
		push @flags, "$name: $effect{$name}";
	}
}
my @treated;
for my $flag (PgQuorum::Etcd::Flags::flags(), PgQuorum::Etcd::Flags::gates())
{
	my $name = ($flag->{experimental} ? '[experimental-]' : '') . $flag->{name};
	my @effects = effects_of($flag);
	my ($stated) = grep { $_ eq ($effect{$name} // '') } @effects;
	push @treated, "$name: " . ($stated // $effects[0]);
}
agree(\@flags, \@treated, 'flags of etcd, and what becomes of them');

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
