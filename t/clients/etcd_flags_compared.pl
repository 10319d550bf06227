# The table of flags, and how they are read, compared with etcd 3.5, 3.6 and 3.7.
#
# Tier: all
# Needs: etcd-3.5, etcd-3.6, etcd-3.7
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/etcd_flags_compared.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd;
use EtcdFlags;
use IPC::Run;
use PgQuorum::Etcd::Values 'value_of';
use Test::More;

my @etcds = map { Etcd::etcd_tool($_) // plan(skip_all => "$_ is missing: see scripts/etcd-tools") }
  qw(etcd-3.5 etcd-3.6 etcd);
my @flags = PgQuorum::Etcd::Flags::flags();

# The exit status and the output
sub run_etcd
{
	my ($program, @words) = @_;
	my ($arguments, $variables) = EtcdFlags::split_words(@words);
	local @ENV{ keys %$variables } = values %$variables;
	IPC::Run::run([ $program, @$arguments ], '<', \undef, '>&', \my $output,
		IPC::Run::timeout(180));
	return ($? >> 8, $output);
}

my (%default, %gates);
for my $program (@etcds)
{
	my (undef, $help) = run_etcd($program, '--help');
	%default = (%default, $help =~ /^  --([\w-]+) ?'?(.*?)'?$/mg);
	%gates = (%gates, $help =~ /^\s+(\w+)=(true)\|false/mg);
}
my @hidden = (qw(config-file version), map { $_->{name} } grep { $_->{type} eq 'anything' } @flags);
is_deeply(
	[ sort map { PgQuorum::Etcd::Flags::spellings($_) } @flags ],
	[ sort(keys %default, @hidden) ],
	'the table has the flags of --help');
is_deeply(
	[ sort map { $_->{name} } PgQuorum::Etcd::Flags::gates() ],
	[ sort keys %gates ],
	'and the feature gates');
is((run_etcd($etcds[-1], map { "--$_=" . ($_ eq 'version' ? 1 : 'x') } @hidden))[0],
	0, 'etcd has the flags that --help does not list');

# The log keeps the form that the releases have, unless JSON is asked for.
$default{'log-format'} = 'console';

# --help gives no default for some, and describes those of two others
for my $flag (grep { !$_->{ignored} && ($default{ $_->{name} } // '') !~ /\A\z|\$\{name\}|math\./ }
	@flags)
{
	is_deeply(
		[ value_of($flag->{type}, $flag->{default}) ],
		[ value_of($flag->{type}, $default{ $flag->{name} }) ],
		"the default of --$flag->{name}");
}

# With --version, etcd reads its command line and ends.
my %sample =
  (bool => [], anything => [], duration => ['1.5h'], integer => ['-0x7'], unsigned => ['1_0']);
for my $program (@etcds)
{
	my (undef, $help) = run_etcd($program, '--help');
	my @words = map {
		my $sample = $sample{ PgQuorum::Etcd::Flags::find($_)->{type} };
		$sample ? ("-$_", @$sample) : ()
	  }
	  grep { $_ ne 'max-concurrent-streams' } $help =~ /^  --([\w-]+)/mg;
	like(
		join(' ', run_etcd($program, @words, '--version')),
		qr/\A0 etcd Version/,
		"$program: the types of the flags");
	like(
		read_flags(@words, '--version')->{output},
		qr/\Aetcd Version/,
		'the same words are read here');
}

for my $mistake (mistakes())
{
	my ($status, undef, @words) = @$mistake;
	is((run_etcd($etcds[-1], @words))[0], $status, "the status of etcd for @words");
}

done_testing();
