# Runner::Needs - what a test can need, and how it is provided.
#
# Each group of scripts/lib/packages.txt is a need.  The table below has the others, and adds to some:
#   needs         what must be there first
#   obstacle      a function that says why this machine cannot have it
#   command       prepares it; if that fails, so do the tests
#   is_download   a failure of the command only means that it is lacking
#   is_partial    tests also run without it, and skip what they cannot do
#   lane          commands of one lane run one after the other
#   as_caller     the command needs the caller's toolchains and caches
#   variable      names its folder, which tests see only if they declare it
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Needs.pm

package Runner::Needs;

use strict;
use warnings;
use feature 'state';
use Exporter 'import';
use List::Util qw(any uniq);
use Runner::Files qw(lines_of read_table succeeds);
use Runner::History 'has_history';

our @EXPORT_OK = qw(need is_need is_package_group needs_of has_need has_hosts);

sub built
{
	my ($target, @needs) = @_;
	return { command => [ 'test/runner/prepare', $target ], lane => 'tree', needs => \@needs };
}

sub releases
{
	my ($options, @needs) = @_;
	return {
		command => [ 'scripts/build-releases', @$options ],
		lane => 'programs',
		as_caller => 1,
		variable => 'PGQ_RELEASES',
		needs => \@needs
	};
}

my %download = (lane => 'programs', as_caller => 1, is_download => 1, is_partial => 1);

sub etcd_tools
{
	my ($programs, @needs) = @_;
	my @command = ('scripts/etcd-tools', '--strict', @$programs);
	return { %download, command => \@command, variable => 'PGQ_ETCD_TOOLS', needs => \@needs };
}

sub client_programs
{
	my ($folder, @needs) = @_;
	my @command = ('scripts/client-programs', '--strict', $folder);
	return { %download, command => \@command, variable => 'PGQ_CLIENTS', needs => \@needs };
}

# Debian's are too old, or would come between the contributor and their own.
sub toolchain
{
	my ($program) = @_;
	return {
		obstacle => sub { !succeeds(qw(command -v), $program) && "$program is not installed" }
	};
}

sub obstacle_to_hosts
{
	return join(' ', lines_of($^X, qw(-It/lib -MHosts -e), 'print Hosts::obstacle()'));
}

# Can this process make hosts as it is?  Before the packages are installed, Hosts.pm may not load.
sub has_hosts { return succeeds($^X, qw(-It/lib -MHosts -e), 'exit(Hosts::obstacle() ? 1 : 0)') }

sub obstacle_to_control_groups
{
	return !succeeds(qw(findmnt --types cgroup2 --options rw)) && 'there are no control groups';
}

sub obstacle_to_systemd
{
	return 'systemd is not installed' if !-x '/lib/systemd/systemd';
	return obstacle_to_control_groups();
}

sub image
{
	my ($options, @needs) = @_;
	return {
		command => [ 'scripts/build-image', @$options ],
		lane => 'system',
		obstacle => \&obstacle_to_control_groups,
		needs => [ 'root', @needs ]
	};
}

sub obstacle_to_simulator
{
	return $ENV{PGQ_INSTALLED} && 'the simulator is linked from the objects of a build';
}

# With COVERAGE, these would link the objects of the extension into a module that has no counters.
sub obstacle_to_modules { return $ENV{COVERAGE} && 'it does not run with COVERAGE' }

my %NEEDS = (

	# Runner::Sandbox acts on these.
	checkout => {},
	'real-initdb' => {},
	root => { obstacle => sub { $> != 0 && 'needs root or sudo' } },
	hosts => { needs => ['root'], obstacle => \&obstacle_to_hosts },

	systemd => { needs => ['hosts'], obstacle => \&obstacle_to_systemd },
	history => { obstacle => sub { !has_history() && 'needs a clone with its whole history' } },
	go => toolchain('go'),
	java => toolchain('javac'),
	micromamba => toolchain('micromamba'),
	node => toolchain('npm'),
	python => toolchain('python3.15'),

	extension => built('extension'),
	tools => built('tools'),
	raft => built('raft'),
	mutants => built('mutants', 'raft'),
	scenarios => built('scenarios'),
	modules => { %{ built('modules', 'extension') }, obstacle => \&obstacle_to_modules },
	simulator => {
		%{ built('simulator', 'extension') },
		obstacle => sub { obstacle_to_simulator() || obstacle_to_modules() }
	},

	'last-release' => releases(['--last'], 'history'),
	releases => releases([], 'last-release'),
	'last-libraries' => releases(['--libraries'], qw(last-release libraries pip)),

	'etcd-3.5' => etcd_tools([qw(etcd-3.5 etcdutl-3.5)]),
	'etcd-3.5.16' => etcd_tools(['etcd-3.5.16']),
	'etcd-3.6' => etcd_tools([qw(etcd-3.6 etcdutl-3.6)]),
	'etcd-3.7' => etcd_tools([qw(etcd etcdutl bbolt sample)]),
	'newest-patroni' => etcd_tools(['patroni'], 'pip'),
	promtool => etcd_tools(['promtool']),
	kubernetes => etcd_tools(['kubernetes']),

	libraries => client_programs('libraries', 'git'),
	drivers => client_programs('drivers'),
	'go-client' => client_programs('clients/go'),
	'java-client' => client_programs('clients/java'),
	'node-client' => client_programs('clients/node'),
	'pressure-client' => client_programs('clients/pressure'),
	'rust-client' => client_programs('clients/rust', 'protoc'),
	pools => client_programs('clients/pools', 'activerecord'),
	console => client_programs('clients/console', 'browser'),

	'arm64-packages' =>
	  { command => [qw(scripts/build-arm64 --unpack)], lane => 'programs', is_download => 1 },
	arm64 =>
	  { command => ['scripts/build-arm64'], lane => 'programs', needs => ['arm64-packages'] },

	image => image([]),
	'released-image' => image(['--release'], 'history'),
	'image-1.3.0' => image([qw(--release 1.3.0)], 'history'),

	'newest-system' => {
		command => [qw(test/suites/newest --prepare)],
		lane => 'system',
		is_download => 1,
		needs => ['root']
	});

sub is_package_group
{
	my ($name) = @_;
	state $groups = read_table('scripts/lib/packages.txt');
	return exists $groups->{$name};
}

sub is_need { my ($name) = @_; return $NEEDS{$name} || is_package_group($name) }
sub need { my ($name) = @_; return $NEEDS{$name} // {} }

# The names of all that these tests or needs depend on, each after what it needs itself
sub needs_of
{
	my (@holders) = @_;
	my @direct = uniq(map { @{ $_->{needs} // [] } } @holders);
	return uniq(map { (needs_of(need($_)), $_) } @direct);
}

sub has_need
{
	my ($name, @tests) = @_;
	return any { $_ eq $name } needs_of(@tests);
}

1;
