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
use Bench::Etcd;
use Bench::Quorum;
use Bench::Report;
use Bench::Workloads;
use File::Path qw(make_path remove_tree);
use Getopt::Long;
use List::Util qw(any first uniq);

my %option = (port => 5461, set => []);
GetOptions(\%option, 'rounds=i', 'seconds=f', 'clients=s', 'workloads=s', 'keys=i', 'port=i',
	'only=s', 'set=s@', 'processes', 'quick', 'prepare', 'dir=s', 'bin=s', 'etcd=s')
  or exit 2;
die "unknown argument \"$ARGV[0]\"\n" if @ARGV;
%option = (workloads => 'grpc_put,grpc_get,put:1,put:64,get:1,get:64', rounds => 1, seconds => 2, keys => 100_000, %option)
  if $option{quick};
die "--$_ must be positive\n" for grep { ($option{$_} // 1) <= 0 } qw(rounds seconds keys);
die "--only must be etcd or pg_quorum\n" unless ($option{only} // 'etcd') =~ /^(etcd|pg_quorum)\z/;
my @settings = map { /^([\w.]+)=(.*)/ ? "$1 = '$2'" : die "--set needs NAME=VALUE, not \"$_\"\n" } @{ $option{set} };
my @rows = map { Bench::Workloads::rows($_, %option) }
  defined $option{workloads} ? split(/,/, $option{workloads}) : Bench::Workloads::names();

my %version;
my $missing = 0;

sub progress { printf STDERR "%4d s  %s\n", time() - $^T, $_[0]; return }

# New clusters for these rows
sub start_sides
{
	my (@shared) = @_;
	make_path("$option{dir}/etcd", "$option{dir}/pg_quorum");
	my $etcd = Bench::Etcd->new(
		dir     => "$option{dir}/etcd",
		port    => $option{port} + 10,
		program => $option{etcd},
		quota   => (any { $_->{quota} } @shared) ? 8 * 1024**3 : undef);
	my $quorum = Bench::Quorum->new(
		dir       => "$option{dir}/pg_quorum",
		port      => $option{port},
		grpc_port => $option{port} + 3,
		bin       => $option{bin},
		options   => [ @{ $shared[0]{settings} }, @settings ]);
	if ($option{prepare})
	{
		$quorum->make_spare;
		exit 0;
	}
	my @sides = grep { $_->name eq ($option{only} // $_->name) } $etcd, $quorum;
	my $filled = first { $_->{fill} } @shared;
	for my $side (@sides)
	{
		$version{ $side->name } = $side->version;
		$side->start;
		progress($side->name . ' has started');
		next unless $filled;
		$side->fill(workload => $filled->{fill}, keys => $filled->{keys}, $filled->{fill} eq 'fill_kubernetes' ? (clients => 64) : ());
		progress($side->name . " has $filled->{keys} keys");
	}
	return @sides;
}

# Do one measurement.  If it fails, for example because the leader changed or
# the machine stalled, repeat it twice.  Then go on without it, so that the
# others are not lost.
sub measure
{
	my ($row, $side) = @_;
	my $workload = $row->{ $side->name eq 'etcd' ? 'etcd' : 'load' } or return;
	my $what = "$row->{title}, $row->{clients} clients, " . $side->name;
	for my $attempt (1 .. 3)
	{
		my $result = eval { $side->measure(workload => $workload, %$row{qw(sql follower clients seconds keys size rate)}) };
		progress($result ? sprintf('%s: %.0f a second', $what, $result->{ops}) : "$what, attempt $attempt: " . $@ =~ s/\s+\z//r);
		print STDERR $side->last_words if !$result && $side->can('last_words');
		next unless $result;
		push @{ $row->{results}{ $side->name } }, $result;
		return;
	}
	$missing++;
	return;
}

# A round measures one side directly after the other.  The one that goes first alternates.
sub measure_row
{
	my ($row, @sides) = @_;
	if (my $quorum = first { $_->name eq 'pg_quorum' } @sides)
	{
		$quorum->configure(@{ $row->{settings} }, @settings);
		$quorum->load_table($quorum->leader, $row->{keys}) if $row->{load} eq 'table';
	}
	for my $round (1 .. $row->{rounds})
	{
		measure($row, $_) for $round % 2 ? @sides : reverse @sides;
	}
	return;
}

sub measure_store
{
	my ($store) = @_;

	# in this order, the members restart least often
	my @shared = sort { "@{ $a->{settings} }" cmp "@{ $b->{settings} }" } grep { $_->{store} eq $store } @rows;
	my @sides = start_sides(@shared);
	measure_row($_, @sides) for @shared;
	$_->stop for @sides;
	remove_tree("$option{dir}/etcd", "$option{dir}/pg_quorum");
	return;
}

# What was measured is printed even if later clusters fail.
my $failure = eval { measure_store($_) for uniq map { $_->{store} } @rows; 1 } ? '' : $@;
@rows = grep { $_->{results} } @rows or die $failure || "nothing was measured\n";
print join('; ', (map { "$_: $version{$_}" } sort keys %version), @settings), ". Rows without \"gRPC\" call pg_quorum through SQL.\n";
Bench::Report::print_tables(@rows);
Bench::Report::print_processes(@rows) if $option{processes};
Bench::Report::write_tsv("$option{dir}/result.tsv", $version{etcd} ? "etcd $version{etcd}" : '', @rows);
die $failure if $failure;
die "$missing measurements failed three times and are not in the table\n" if $missing;
