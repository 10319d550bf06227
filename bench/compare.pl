# compare.pl - measure etcd and pg_quorum side by side; called by bench/run.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/compare.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(median);
use Bench::Etcd;
use Bench::Quorum;
use Getopt::Long;

my %option = (
	rounds    => 5,
	seconds   => 4,
	clients   => '1,16,64,256',
	workloads => 'select,function,table,serializable_get,get,put,lease,lock,watch,'
	  . 'grpc_put,grpc_get,grpc_serializable_get,grpc_range,grpc_txn,grpc_keepalive,grpc_lock,grpc_watch,grpc_fan_out',
	port      => 5461);
GetOptions(\%option, 'rounds=i', 'seconds=f', 'clients=s', 'workloads=s', 'port=i',
	'dir=s', 'bin=s', 'etcd=s', 'tsv=s', 'only=s', 'few=s')
  or exit 2;

my %title = (
	select           => 'SELECT 1',
	function         => 'a built-in function',
	table            => 'lookups in a table',
	put              => 'puts',
	get              => 'linearizable gets',
	serializable_get => 'serializable gets',
	lease            => 'lease grants',
	lock             => 'locks and unlocks',
	watch            => 'watched puts',
	grpc_put              => 'puts (gRPC)',
	grpc_get              => 'linearizable gets (gRPC)',
	grpc_serializable_get => 'serializable gets (gRPC)',
	grpc_range            => 'ranges of 1,000 keys (gRPC)',
	grpc_txn              => 'transactions (gRPC)',
	grpc_keepalive        => 'lease renewals (gRPC)',
	grpc_lock             => 'locks and unlocks (gRPC)',
	grpc_watch            => 'watched puts (gRPC)',
	grpc_fan_out          => 'events of one key (gRPC)');

# Workloads with their own numbers of clients.
my %clients_of = (
	watch        => [1000],
	grpc_range   => [ 1, 16 ],
	grpc_watch   => [1000],
	grpc_fan_out => [1000]);

# These show what PostgreSQL itself needs for a call.  etcd has nothing like them.
my %only_ours = map { ($_ => 1) } qw(select function table);

# The lowest ratio to etcd that is the goal.
my %goal = (
	put              => { 1  => 1.5, 16 => 1.5, 64 => 1.3, 256 => 1.0 },
	get              => { 64 => 2.0, 256 => 1.0 },
	serializable_get => { 64 => 2.5, 256 => 1.0 },
	grpc_put              => { 1 => 1.5, 64 => 1.5 },
	grpc_get              => { 64 => 2.0 },
	grpc_serializable_get => { 64 => 2.0 },
	grpc_range            => { 16 => 2.0 },
	grpc_keepalive        => { 1 => 1.0 },
	grpc_fan_out          => { 1000 => 2.0 });

my @clients   = split(/,/, $option{clients});
my @workloads = split(/,/, $option{workloads});
# With --quick, fewer measurements for gRPC.
if ($option{few}) { $clients_of{$_} //= [ split(/,/, $option{few}) ] for grep { /^grpc_/ } @workloads }
for (@workloads) { die "no such workload: $_\n" unless $title{$_} }

mkdir("$option{dir}/etcd");
mkdir("$option{dir}/pg_quorum");
my $etcd = Bench::Etcd->new(
	dir   => "$option{dir}/etcd",
	port  => $option{port} + 10,
	program => $option{etcd},
	grpc_tools => "$FindBin::RealBin/tools");
my $quorum = Bench::Quorum->new(
	dir  => "$option{dir}/pg_quorum",
	port => $option{port},
	bin  => $option{bin},
	connections => 1200,
	# one role gets only a share of the watches
	options => ['pg_quorum.max_watches = 2048'],
	tools => "$FindBin::RealBin/../test/build",
	grpc_tools => "$FindBin::RealBin/tools",
	grpc_port  => $option{port} + 3);
my @sides = grep { !$option{only} || $_->name eq $option{only} } ($etcd, $quorum);

$| = 1;
for my $side (@sides)
{
	printf "starting %s: %s, three members\n", $side->name, $side->version;
	$side->start;
	$side->preload;
}

sub clients_of { my ($workload) = @_; return @{ $clients_of{$workload} // \@clients } }

# Do one measurement.  If it fails, for example because the leader changed or
# the machine stalled, repeat it twice.  Then go on without it, so that the
# others are not lost.
my $missing = 0;

sub measure
{
	my ($side, $workload, $clients) = @_;
	for my $attempt (1 .. 3)
	{
		my $result = eval { $side->run($workload, $clients, $option{seconds}) };
		return $result if $result;
		print $side->name, " $workload with $clients clients, attempt $attempt: $@";
	}
	$missing++;
	return {};
}

# In each round, every measurement is made on both sides, one directly after the
# other.  The side that goes first alternates.
my %measured;

sub measure_rounds
{
	my (@workloads) = @_;
	for my $round (1 .. $option{rounds})
	{
		print "round $round of $option{rounds}: @workloads\n";
		for my $workload (@workloads)
		{
			for my $clients (clients_of($workload))
			{
				for my $side ($round % 2 ? @sides : reverse @sides)
				{
					next if $only_ours{$workload} && $side != $quorum;
					my $result = measure($side, $workload, $clients);
					push @{ $measured{ $side->name }{$workload}{$clients}{$_} }, $result->{$_}
					  for keys %$result;
				}
			}
		}
	}
	return;
}

# Lease grants come last, because they leave hundreds of thousands of leases,
# with which the other workloads would be slower.
for my $group ([ grep { $_ ne 'lease' } @workloads ], [ grep { $_ eq 'lease' } @workloads ])
{
	measure_rounds(@$group) if @$group;
}

# The median of the rounds; undef if it was not measured.
sub value
{
	my ($side, $workload, $clients, $what) = @_;
	my $values = $measured{ $side->name }{$workload}{$clients}{$what} or return undef;
	return median(@$values);
}

my @rows;
for my $workload (@workloads)
{
	for my $clients (clients_of($workload))
	{
		my %row = (workload => $workload, clients => $clients);
		for my $what (qw(ops p50 p99 cpu))
		{
			$row{"peer_$what"} = value($etcd,   $workload, $clients, $what);
			$row{"our_$what"}  = value($quorum, $workload, $clients, $what);
		}
		$row{ratio} = $row{our_ops} / $row{peer_ops} if $row{our_ops} && $row{peer_ops};
		push @rows, \%row if defined $row{peer_ops} || defined $row{our_ops};
	}
}

# A number of the table, or what stands for one that was not measured.
sub cell { my ($format, $value, $none) = @_; return defined $value ? sprintf($format, $value) : $none }

# Columns: name in the results, title, title in the file, width, format.
my @columns = (
	[ 'peer_ops', 'etcd/s',      'peer ops/s', 10, '%.0f' ],
	[ 'our_ops',  'pg_quorum/s', 'our ops/s',  11, '%.0f' ],
	[ 'ratio',    'ratio',       'ratio',      6,  '%.2f' ],
	[ 'peer_p50', 'etcd p50',    'peer p50',   9,  '%.2f ms' ],
	[ 'our_p50',  'our p50',     'our p50',    9,  '%.2f ms' ],
	[ 'peer_p99', 'etcd p99',    'peer p99',   10, '%.2f ms' ],
	[ 'our_p99',  'our p99',     'our p99',    10, '%.2f ms' ],
	[ 'peer_cpu', 'etcd CPU',    'peer CPU',   9,  '%.1f us' ],
	[ 'our_cpu',  'our CPU',     'our CPU',    9,  '%.1f us' ]);

printf "\n%-28s %7s%s\n", 'workload', 'clients', join('', map { sprintf(" %$_->[3]s", $_->[1]) } @columns);
for my $row (@rows)
{
	printf "%-28s %7d%s\n", $title{ $row->{workload} }, $row->{clients},
	  join('', map { sprintf(" %$_->[3]s", cell($_->[4], $row->{ $_->[0] }, '-')) } @columns);
}
print join(', ', map { $_->name . ': ' . $_->version } @sides), "; three members each on one machine\n";
printf "medians of %d rounds of %g s; values of 256 bytes, keys of 16; CPU: time of all servers per operation\n\n",
  $option{rounds}, $option{seconds};

# Print numbers of a workload, each made from a row.
sub summary
{
	my ($workload, $text_of) = @_;
	my @texts = map { $text_of->($_) } grep { $_->{workload} eq $workload } @rows;
	print "  $title{$workload}: ", join(', ', @texts), "\n" if @texts;
	return;
}

my @compared = grep { defined $_->{ratio} } @rows;
print "ratios to etcd:\n" if @compared;
for my $workload (@workloads)
{
	summary($workload, sub {
		my ($row) = @_;
		return unless defined $row->{ratio};
		my $goal = $goal{$workload}{ $row->{clients} };
		return sprintf('%.2fx at %d%s', $row->{ratio}, $row->{clients},
			defined $goal ? sprintf(' (goal %.1fx: %s)', $goal, $row->{ratio} >= $goal ? 'reached' : 'missed') : '');
	});
}

my %select = map { ($_->{clients} => $_->{our_ops}) } grep { $_->{workload} eq 'select' && $_->{our_ops} } @rows;
my @gets = grep { /^(function|table|(serializable_)?get)$/ } @workloads;
print "rates in SQL, as a share of SELECT 1:\n" if %select && @gets;
for my $workload (@gets)
{
	summary($workload, sub {
		my ($row) = @_;
		my $most = $select{ $row->{clients} } or return;
		return sprintf('%.0f %% at %d', 100 * $row->{our_ops} / $most, $row->{clients});
	});
}

if ($option{tsv})
{
	open(my $fh, '>', $option{tsv}) or die "could not write $option{tsv}: $!\n";
	print $fh join("\t", 'workload', 'clients', map({ $_->[2] } @columns), 'peer'), "\n";
	for my $row (@rows)
	{
		print $fh join("\t", $title{ $row->{workload} }, $row->{clients},
			map({ cell($_->[0] =~ /ops/ ? '%.0f' : '%.3f', $row->{ $_->[0] }, '') } @columns),
			'etcd ' . $etcd->version), "\n";
	}
	close($fh);
}

if ($missing)
{
	print "\n$missing measurements failed three times and are not in the table\n";
	exit 1;
}
