# crosscheck.pl - the same requests from our load generator and from etcd's; called by
# bench/crosscheck.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/crosscheck.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(KEY_BASE);
use Bench::Etcd;
use Bench::EtcdGenerator;
use Bench::Quorum;
use Bench::Report;
use File::Path qw(make_path);
use Getopt::Long;
use POSIX qw(ceil);

my %option = (port => 5461, seconds => 2);
GetOptions(\%option, 'seconds=f', 'port=i', 'dir=s', 'bin=s', 'etcd=s', 'benchmark=s') or exit 2;
die "unknown argument \"$ARGV[0]\"\n" if @ARGV;
die "--seconds must be positive\n" if $option{seconds} <= 0;

# Title, clients, the options of our generator, and those of etcd's
my @keys = Bench::EtcdGenerator::KEYS;
my @workloads = (
	[ 'linearizable gets of one key', 200, { workload => 'get', keys => 1 }, 'range', KEY_BASE ],
	[ 'puts', 1, { workload => 'put' }, qw(put --val-size 256), @keys ],
	[ 'puts', 200, { workload => 'put' }, qw(put --val-size 256), @keys ],
	[
		'transactions of ten puts',
		64,
		{ workload => 'ten_puts' },
		qw(txn-put --txn-ops 10 --val-size 256), @keys
	],
	[ 'puts of 4 kB', 64, { workload => 'put', size => 4096 }, qw(put --val-size 4096), @keys ]);

# Returns a row for each generator.  etcd's makes as many requests as ours has made.
sub measure
{
	my ($sides, $title, $clients, $load, @arguments) = @_;
	my ($ours, $etcds) = map { +{ title => "$title, $_ generator", clients => $clients } } 'our',
	  "etcd's";
	for my $side (@$sides)
	{
		my $result =
		  $side->measure(keys => 100_000, %$load, clients => $clients, seconds => $option{seconds});
		$ours->{results}{ $side->name } = [$result];
		$etcds->{results}{ $side->name } = [
			Bench::EtcdGenerator::measure(
				$side, $clients, ceil($result->{ops} * $option{seconds}),
				$option{benchmark}, @arguments)
		];
	}
	return ($ours, $etcds);
}

my @sides = (
	Bench::Etcd->new(
		dir => "$option{dir}/etcd",
		port => $option{port} + 10,
		program => $option{etcd},
		quota => 8 * 1024**3),
	Bench::Quorum->new(
		dir => "$option{dir}/pg_quorum",
		port => $option{port},
		grpc_port => $option{port} + 3,
		bin => $option{bin}));
for my $side (@sides)
{
	make_path($side->{dir});
	$side->start;
	$side->fill(keys => 1);
}
my ($failures, @rows) = ('');
for my $workload (@workloads)
{
	eval { push @rows, measure(\@sides, @$workload) } or $failures .= "$workload->[0]: $@";
}
print Bench::Report::speed(@rows);
die $failures if $failures;
