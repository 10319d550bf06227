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
use Bench::Common qw(write_file);
use Bench::Etcd;
use Bench::Quorum;
use Bench::Report;
use Bench::Workloads;
use File::Path qw(make_path remove_tree);
use Getopt::Long;
use List::Util qw(max uniq);

my %option = (port => 5461, set => []);
GetOptions(\%option, 'rounds=i', 'seconds=f', 'clients=s', 'workloads=s', 'keys=i', 'port=i',
	'only=s', 'set=s@', 'processes', 'quick', 'brief', 'prepare', 'dir=s', 'results=s', 'bin=s', 'etcd=s')
  or exit 2;
die "unknown argument \"$ARGV[0]\"\n" if @ARGV;
die "choose either --brief, or --quick and --workloads\n" if $option{brief} && ($option{quick} || defined $option{workloads});
%option = (workloads => 'grpc_put,grpc_get,put:1,put:64,get:1,get:64', rounds => 1, seconds => 2, keys => 100_000, %option)
  if $option{quick};
die "--$_ must be positive\n" for grep { ($option{$_} // 1) <= 0 } qw(rounds seconds keys);
die "--only must be etcd or pg_quorum\n" unless ($option{only} // 'etcd') =~ /^(etcd|pg_quorum)\z/;
my @settings = map { /^([\w.]+)=(.*)/ ? "$1 = '$2'" : die "--set needs NAME=VALUE, not \"$_\"\n" } @{ $option{set} };
my @rows = $option{brief} ? Bench::Workloads::brief_rows(%option) : map { Bench::Workloads::rows($_, %option) }
  defined $option{workloads} ? split(/,/, $option{workloads}) : Bench::Workloads::names();

my %version;
my %running;    # the clusters, by store and side

sub progress { printf STDERR "%4d s  %s\n", time() - $^T, $_[0]; return }

sub new_cluster
{
	my ($side, $row) = @_;

	# The new store runs beside those that are compared with it.
	my $port = $option{port} + ($row->{store} eq 'new' ? 20 : 0);
	my $dir  = "$option{dir}/$row->{store}_$side";
	make_path($dir);
	return $side eq 'etcd'
	  ? Bench::Etcd->new(dir => $dir, port => $port + 10, program => $option{etcd}, quota => $row->{quota} && 8 * 1024**3)
	  : Bench::Quorum->new(dir => $dir, port => $port, grpc_port => $port + 3, bin => $option{bin}, options => [ @{ $row->{settings} }, @settings ]);
}

sub remove_cluster
{
	my ($cluster) = @_;
	$cluster->stop;
	remove_tree($cluster->{dir});
	return;
}

sub cluster_for
{
	my ($side, $row) = @_;
	return $running{ $row->{store} }{$side} //= do {
		my $cluster = new_cluster($side, $row);
		if (!eval { $version{$side} = $cluster->version; $cluster->start; 1 })
		{
			my $error = $@;
			remove_cluster($cluster);
			die $error;
		}
		progress("$side has started");
		$cluster;
	};
}

# If a step fails, for example because the leader changed or the machine stalled,
# repeat it twice.  Then go on without this side of the row, so that the others are not lost.
sub attempt
{
	my ($side, $row, $step) = @_;
	return if $row->{failed}{$side};
	my $what = "$row->{title}, $row->{clients} clients, $row->{keys} keys, $side";
	for my $attempt (1 .. 3)
	{
		my $cluster;
		my $outcome = eval {
			$cluster = cluster_for($side, $row);
			$cluster->configure(@{ $row->{settings} }, @settings) if $side eq 'pg_quorum';
			$step->($cluster, $row, Bench::Workloads::prepare($row, $cluster));
		};
		return progress("$what: $outcome") if $outcome;
		progress("$what, attempt $attempt: " . $@ =~ s/\s+\z//r);
		print STDERR $cluster->last_words if $cluster && $cluster->can('last_words');
	}
	$row->{failed}{$side} = 1;
	return;
}

# This leaves the history that the first round compacts, and the WAL files that it reuses.
sub warm_up
{
	my ($cluster, $row, %load) = @_;
	$cluster->measure(%load) if $row->{compact};
	return 'ready';
}

sub measure
{
	my ($cluster, $row, %load) = @_;
	my $result = $cluster->measure(%load);
	push @{ $row->{results}{ $cluster->name } }, $result;
	return sprintf('%.0f a second, %.0f us', @$result{qw(ops cpu)});
}

sub has_side
{
	my ($row, $side) = @_;
	return $side eq ($option{only} // $side) && ($side ne 'etcd' || $row->{etcd});
}

sub report
{
	return join('; ', (map { "$_: $version{$_}" } sort keys %version), @settings)
	  . ". Rows without \"gRPC\" call pg_quorum through SQL.\n"
	  . Bench::Report::tables(measured())
	  . ($option{processes} ? Bench::Report::processes(measured()) : '');
}

sub measured { return grep { %{ $_->{results} // {} } } @rows }

# A round measures each side and row directly after the other, in the opposite order of the round before.
sub measure_series
{
	my (@series) = @_;
	my @turns;
	for my $side (qw(etcd pg_quorum))
	{
		push @turns, map { [ $side, $_ ] } grep { has_side($_, $side) } @series;
	}
	attempt(@$_, \&warm_up) for @turns;
	for my $round (1 .. max(map { $_->{rounds} } @series))
	{
		attempt(@$_, \&measure) for $round % 2 ? @turns : reverse @turns;
		write_file("$option{results}/results.md", report());
		write_file("$option{results}/results.tsv", Bench::Report::tsv($version{etcd} ? "etcd $version{etcd}" : '', measured()));

		# etcd's cost grows so much with age that one round shows it
		@turns = grep { $_->[0] ne 'etcd' || !$_->[1]{fewer} } @turns;
	}
	return;
}

# The series, by store, and within it so that the members restart least often
sub plan
{
	my (%members, @plan);
	my @all = uniq map { $members{ $_->{series} // $_ } //= [] } @rows;
	push @{ $members{ $_->{series} // $_ } }, $_ for @rows;
	for my $store (uniq map { $_->[-1]{store} } @all)
	{
		push @plan, sort { "@{ $a->[0]{settings} }" cmp "@{ $b->[0]{settings} }" } grep { $_->[-1]{store} eq $store } @all;
	}
	return @plan;
}

if ($option{prepare})
{
	new_cluster('pg_quorum', $_)->make_spare for @rows;
	exit 0;
}

my @plan = plan();
while (my $series = shift @plan)
{
	measure_series(@$series);
	my %needed = map { ($_->{store} => 1) } map { @$_ } @plan;
	remove_cluster($_) for grep { defined } map { values %$_ } delete @running{ grep { !$needed{$_} } keys %running };
}
die "nothing was measured\n" unless measured();
print report();
my $missing = map { keys %{ $_->{failed} } } @rows;
die "$missing measurements failed three times and are not in the table\n" if $missing;
