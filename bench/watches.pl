# watches.pl - measure SQL watches beside etcd's; called by bench/watches.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/watches.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(in_turn median);
use Bench::Etcd;
use Bench::Quorum;
use Bench::WatchSide;
use Getopt::Long;
use List::Util qw(any max);
use POSIX 'ceil';

use constant MB => 1_000_000;

# The most keys of one change, and the bytes of their values
use constant { BULK_KEYS => 5000, VALUE_SIZE => 200 };

# Between two compactions beside stalled watchers.  In base64, a value still fits a notification.
use constant { STEP_KEYS => 10_000, STEP_VALUE_SIZE => 4000 };

# Puts a second on an idle cluster.  A prime, so that they keep in step with no timer.
use constant IDLE_RATE => 47;

my %option = (
	only => 'steady,single,bulk,stalled,catch_up,many',
	sides => 'etcd,member,proxy',
	rounds => 1,
	seconds => 4,
	sessions => 1000,
	rate => 5000,
	bulk => '15,150,1000',
	stalled => 100,
	megabytes => 1000,
	events => 100_000,
	calls => '300,3000',
	port => 5681);
GetOptions(
	\%option, qw(only=s sides=s rounds=i seconds=f sessions=i rate=i bulk=s stalled=i megabytes=i
	  events=i calls=s port=i dir=s bin=s etcd=s)) or exit 2;
STDOUT->autoflush(1);

sub list_of { my ($name) = @_; return split(/,/, $option{$name}) }
sub folder { my ($name) = @_; mkdir("$option{dir}/$name"); return "$option{dir}/$name" }
sub refuse { my ($text) = @_; warn "$text\n"; exit 2 }

# Each measurement has keys of its own.
my $measurements = 0;
sub new_name { return 'w' . ++$measurements }

# The measurements.  Each takes a side, and returns its figures.

sub steady
{
	my ($side, %load) = @_;
	my $usage = $side->usage;
	my %run = Bench::Cluster::generate($usage, sub { },
		$side->command(workload => 'watch', name => new_name(), %load));
	return {
		rate => $run{operations} / $load{seconds},
		p50 => $run{p50} / 1e3,
		p99 => $run{p99} / 1e3,
		cpu => 1e6 * $usage->between($run{from} / 1e6, $run{to} / 1e6) / $run{operations}
	};
}

sub bulk
{
	my ($side, $sessions) = @_;
	my %keys = (name => new_name(), keys => BULK_KEYS, size => VALUE_SIZE);
	my $readers =
	  $side->start(workload => 'follow', clients => $sessions, events => BULK_KEYS, %keys);
	my $writer = $side->start(workload => 'bulk', %keys);
	$_->await_ready for $readers, $writer;
	$side->rest;
	my $usage = $side->usage;
	my $from = $usage->sample_now;
	$writer->go_on;
	my ($write, $read) = map { $_->result } $writer, $readers;
	return {
		cpu => $usage->between($from, $usage->sample_now),
		write => ($write->{written} - $write->{began}) / 1e3,
		all => ($read->{ended} - $write->{began}) / 1e3,
		other => ($write->{ended} - $write->{written}) / 1e3
	};
}

sub stalled
{
	my ($side) = @_;
	my $name = new_name();
	my $steps = ceil($option{megabytes} * MB / (STEP_KEYS * STEP_VALUE_SIZE));
	my $readers = $side->start(
		workload => 'stall',
		clients => $option{stalled},
		name => $name,
		keys => STEP_KEYS,
		events => $steps * STEP_KEYS);
	$readers->await_ready;
	my %before = $side->footprint;
	my %growth;
	for (1 .. $steps)
	{
		$side->fill(name => "$name/0", keys => STEP_KEYS, size => STEP_VALUE_SIZE);
		$side->compact;
		my %now = $side->footprint;
		$growth{$_} = max($growth{$_} // 0, ($now{$_} - $before{$_}) / MB) for keys %now;
	}
	$readers->go_on;
	my $read = $readers->result;
	return {
		%growth,
		written => $steps * STEP_KEYS,
		received => $read->{received} / $option{stalled},
		compacted => $read->{compacted},
		complete => $option{stalled} - $read->{compacted}
	};
}

sub catch_up
{
	my ($side) = @_;
	my ($name, $first) = (new_name(), $side->revision + 1);
	$side->fill(name => "$name/0", keys => $option{events}, size => VALUE_SIZE);
	my $usage = $side->usage;
	my $from = $usage->sample_now;
	my $reader = $side->start(
		workload => 'follow',
		name => $name,
		first => $first,
		keys => $option{events},
		events => $option{events});
	$reader->await_ready;
	my $read = $reader->result;
	return {
		cpu => $usage->between($from, $usage->sample_now),
		all => ($read->{ended} - $read->{began}) / 1e3
	};
}

sub many
{
	my ($side, $calls) = @_;
	my $run = $side->start(workload => 'many', name => new_name(), keys => $calls)->result;
	return { all => ($run->{ended} - $run->{began}) / 1e3 };
}

# A table has a title, a function that measures a side, and lines: [figure, label, format].

my @delays = (
	[ p50 => 'delay: median, ms', '.2f' ],
	[ p99 => 'delay: 99th percentile, ms', '.2f' ],
	[ rate => 'events a second', '.0f' ],
	[ cpu => 'processor time for an event, us', '.0f' ]);
my $processor_time = [ cpu => 'processor time, s', '.2f' ];
my %steady = (clients => $option{sessions}, rate => $option{rate}, seconds => $option{seconds});

sub bulk_table
{
	my ($sessions) = @_;
	return {
		title => "one change of ${\BULK_KEYS} keys, $sessions sessions",
		measure => sub { bulk(@_, $sessions) },
		lines => [
			$processor_time,
			[ write => 'until the change returns, ms', '.0f' ],
			[ all => 'until all have all, ms', '.0f' ],
			[ other => "delay of another application's event, ms", '.1f' ]
		]
	};
}

sub many_table
{
	my ($calls) = @_;
	return {
		title => "$calls watches in one statement",
		measure => sub { many(@_, $calls) },
		lines => [ [ all => 'until all exist, ms', '.1f' ] ]
	};
}

my %tables_of = (
	steady => [
		{
			title => "$option{sessions} sessions, $option{rate} events a second",
			measure => sub { steady(@_, %steady) },
			lines => \@delays
		},
		{
			title => 'the same on one connection',
			side => 'etcd',
			measure => sub { steady(@_, %steady, connections => 1) },
			lines => \@delays
		}
	],
	single => [
		{
			title => 'one watcher, idle cluster',
			measure => sub { steady(@_, rate => IDLE_RATE, seconds => 2 * $option{seconds}) },
			lines => [ @delays[ 0, 1 ] ]
		}
	],
	bulk => [ map { bulk_table($_) } list_of('bulk') ],
	stalled => [
		{
			title => "$option{stalled} sessions do not read $option{megabytes} MB",
			measure => \&stalled,
			lines => [
				[ queue => 'growth of pg_notify, MB', '.1f' ],
				[ sessions => "growth of the sessions' memory, MB", '.1f' ],
				[ server => "growth of their whole server's memory, MB", '.1f' ],
				[ written => 'changes', '.0f' ],
				[ received => 'afterwards: events for a session, mean', '.0f' ],
				[ complete => 'sessions that get all', '.0f' ],
				[ compacted => 'sessions that end with COMPACTED', '.0f' ]
			]
		}
	],
	catch_up => [
		{
			title => "a session catches up on $option{events} events",
			measure => \&catch_up,
			lines => [ [ all => 'until it has all, ms', '.0f' ], $processor_time ]
		}
	],
	many => [ map { many_table($_) } list_of('calls') ]);

sub start_etcd
{
	my $etcd = Bench::Etcd->new(
		dir => folder('etcd'),
		port => $option{port} + 10,
		program => $option{etcd},
		quota => 8 * 1024**3,
		flags => [ '--max-txn-ops', BULK_KEYS ]);
	$etcd->start;
	return Bench::WatchSide->new(name => 'etcd', cluster => $etcd);
}

# A session of a proxy has one on the member too, and one role gets three quarters of the watches.
sub settings
{
	my $sessions = max(@option{qw(sessions stalled)}, list_of('bulk'));
	my $watches = max($sessions, list_of('calls'));
	return (Bench::Quorum::room_for($sessions + 40),
		Bench::Quorum::at_least('pg_quorum.max_watches' => ceil(1.5 * $watches)));
}

sub start_members
{
	my $members = Bench::Quorum->new(
		dir => folder('members'),
		port => $option{port},
		grpc_port => $option{port} + 6,
		bin => $option{bin},
		options => [ settings() ]);
	$members->start;
	return Bench::WatchSide->new(name => 'member', cluster => $members);
}

sub start_proxy
{
	my ($members) = @_;
	my $port = $members->port($members->leader);
	my $proxy = Bench::Quorum->new(
		dir => folder('proxy'),
		port => $option{port} + 5,
		bin => $option{bin},
		members => 1,
		options => [
			settings(),
			"pg_quorum.proxy_for = 'host=127.0.0.1 port=$port user=postgres dbname=postgres sslmode=disable'"
		]);
	$proxy->start;
	return Bench::WatchSide->new(name => 'proxy', cluster => $members, proxy => $proxy);
}

sub start_sides
{
	my %is_wanted = map { ($_ => 1) } list_of('sides');
	my @sides = $is_wanted{etcd} ? start_etcd() : ();
	return @sides unless $is_wanted{member} || $is_wanted{proxy};
	my $member = start_members();
	push @sides, $member if $is_wanted{member};
	push @sides, start_proxy($member->{cluster}) if $is_wanted{proxy};
	return @sides;
}

sub print_line
{
	my ($label, @cells) = @_;
	printf('%-46s' . ' %10s' x @cells . "\n", $label, @cells);
	return;
}

# A side whose measurement has failed has no figures, since a median would hide the failure.
sub cell
{
	my ($results, $figure, $format) = @_;
	return 'failed' if any { !defined } @$results;
	return '' unless defined $results->[0]{$figure};
	return sprintf("%$format", median(map { $_->{$figure} } @$results));
}

# Returns the number of measurements that have failed.
sub measure_table
{
	my ($table, @all_sides) = @_;
	my @sides = grep { $_->name eq ($table->{side} // $_->name) } @all_sides or return 0;
	my %results;
	my $failures = 0;
	for my $side (map { in_turn($_, @sides) } 1 .. $option{rounds})
	{
		my $result = eval { $side->prepare; $table->{measure}->($side) };
		warn "$table->{title}, " . $side->name . ": $@" unless $result;
		$failures++ unless $result;
		push @{ $results{$side} }, $result;
		$side->await_end_of_sessions;
	}
	print "\n";
	print_line($table->{title}, map { $_->name } @sides);
	for my $line (@{ $table->{lines} })
	{
		my ($figure, $label, $format) = @$line;
		print_line("  $label", map { cell($results{$_}, $figure, $format) } @sides);
	}
	return $failures;
}

my @tables = map { @{ $tables_of{$_} // refuse("there is no row \"$_\"") } } list_of('only');
/^(?:etcd|member|proxy)$/ or refuse("there is no side \"$_\"") for list_of('sides');
refuse('--rounds must be at least 1') if $option{rounds} < 1;

my @sides = start_sides();
my $failures = 0;
$failures += measure_table($_, @sides) for @tables;
exit($failures ? 1 : 0);
