# headline.pl - the rows of README.md, from etcd's generator and pgbench; called by bench/headline.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/headline.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(in_turn KEY_BASE);
use Bench::Etcd;
use Bench::EtcdGenerator;
use Bench::Limit;
use Bench::Quorum;
use Bench::Report;
use File::Path qw(make_path remove_tree);
use Getopt::Long;
use List::Util qw(max);

use constant SQL_KEYS => 100_000;
use constant SQL_SECONDS => 4;
use constant KEY_SIZE => length(KEY_BASE);

# pgbench runs for whole seconds, which include its connecting.  The fraction leaves time for that.
use constant SQL_NO_WORK_SECONDS => 1.25;

my %option = (
	only => 'large,ten,put,puts,get,gets,sql_get,sql_put',
	rounds => 5,
	scale => 1,
	set => [],
	port => 5461);
GetOptions(\%option, qw(only=s rounds=i scale=f set=s@ alone port=i dir=s bin=s etcd=s benchmark=s))
  or exit 2;
die "unknown argument \"$ARGV[0]\"\n" if @ARGV;

for my $name (qw(rounds scale))
{
	die "--$name must be a positive number\n"
	  if $option{$name} !~ /^\d*\.?\d+\z/ || $option{$name} == 0;
}
for my $setting (@{ $option{set} })
{
	die "--set needs NAME=VALUE, not \"$setting\"\n" if $setting !~ /^[\w.]+\s*=/;
}

# A row for etcd's generator.  Its p99 needs some hundred requests.
sub grpc_row
{
	my ($title, $clients, $requests, @arguments) = @_;
	return {
		title => $title,
		clients => $clients,
		requests => max(200, int($requests * $option{scale})),
		arguments => \@arguments
	};
}

my @keys = Bench::EtcdGenerator::KEYS;
my %rows = (
	large => grpc_row('puts of 4 kB', 64, 15_000, qw(put --val-size 4096), @keys),
	ten => grpc_row(
		'transactions of ten puts', 64, 6000, qw(txn-put --txn-ops 10 --val-size 256), @keys),
	put => grpc_row('puts', 1, 2000, qw(put --val-size 256), @keys),
	puts => grpc_row('puts', 200, 25_000, qw(put --val-size 256), @keys),
	get => grpc_row('linearizable gets', 1, 4000, 'range', KEY_BASE),
	gets => grpc_row('linearizable gets', 200, 40_000, 'range', KEY_BASE),
	sql_get => {
		title => 'linearizable gets',
		clients => 64,
		statements => {
			table => 'SELECT value FROM plain WHERE key = :key::text',
			no_work => 'SELECT num_nulls(:key::text)',
			pg_quorum => 'SELECT quorum.get(:key::text)'
		}
	},
	sql_put => {
		title => 'puts',
		clients => 64,
		statements => {
			table => 'INSERT INTO plain VALUES (:key::text, :value::text)'
			  . ' ON CONFLICT (key) DO UPDATE SET value = excluded.value',
			no_work => 'SELECT num_nulls(:key::text, :value::text)',
			pg_quorum => 'SELECT quorum.put(:key::text, :value::text)'
		}
	});

# The bytes of the keys and values in a request that writes
$rows{large}{bytes} = KEY_SIZE + 4096;
$rows{ten}{bytes} = 10 * (KEY_SIZE + 256);
$rows{$_}{bytes} = KEY_SIZE + 256 for qw(put puts sql_put);

my @rows = map { $rows{$_} // die "unknown row \"$_\"\n" } split(/,/, $option{only});
my @grpc_rows = grep { $_->{arguments} } @rows;
my @sql_rows = grep { $_->{statements} } @rows;

sub record
{
	my ($row, $side, $result) = @_;
	push @{ $row->{results}{$side} }, $result;
	my ($rate, $p99) = map { Bench::Report::figure($_) } @$result{qw(ops p99)};
	print STDERR "$row->{title}, $row->{clients} at a time, $side: $rate a second, p99 $p99 ms\n";
	return;
}

# Measure the disk if the row writes, and note the row's limit in this round.
sub record_limit
{
	my ($row, $without_work) = @_;
	my $flushed = $row->{bytes} && Bench::Limit::flushed($option{dir}, @$row{qw(clients bytes)});
	my $limit = Bench::Limit::combined($row->{clients}, $without_work, $flushed);
	push @{ $row->{results}{limit} },
	  { ops => $limit, without_work => $without_work, flushed => $flushed };
	my $rate = Bench::Report::figure($limit);
	print STDERR "$row->{title}, $row->{clients} at a time, limit: $rate a second\n";
	return;
}

sub new_cluster
{
	my ($name) = @_;
	my $dir = "$option{dir}/$name";
	my $cluster =
	  $name eq 'etcd'
	  ? Bench::Etcd->new(dir => $dir, port => $option{port} + 10, program => $option{etcd})
	  : Bench::Quorum->new(
		dir => $dir,
		port => $option{port},
		grpc_port => $option{port} + 3,
		bin => $option{bin},
		options => $option{set});
	remove_tree($dir);
	make_path($dir);
	$cluster->start;
	$cluster->fill(keys => 1);
	return $cluster;
}

sub measure_grpc
{
	my (@clusters) = @_;
	for my $row (@grpc_rows)
	{
		my @load = (@$row{qw(clients requests)}, $option{benchmark}, @{ $row->{arguments} });
		record($row, $_->name, Bench::EtcdGenerator::measure($_, @load)) for @clusters;
		record_limit($row, Bench::Limit::without_work($option{dir}, $option{port} + 6, @load));
	}
	return;
}

sub run_statement
{
	my ($cluster, $row, $side, $seconds) = @_;
	my $draw = sprintf("\\set key random(%d, %d)", KEY_BASE, KEY_BASE + SQL_KEYS - 1);
	$cluster->settle;
	return $cluster->run("$draw\n$row->{statements}{$side};\n", $row->{clients}, $seconds);
}

sub measure_sql
{
	my ($cluster, @sides) = @_;
	my $seconds = max(1, SQL_SECONDS * $option{scale});
	$cluster->load_keys(SQL_KEYS, 0, 4);
	$cluster->load_table($cluster->leader, SQL_KEYS);
	for my $row (@sql_rows)
	{
		for my $side (@sides)
		{
			record($row, $side, run_statement($cluster, $row, $side, $seconds));
		}
		record_limit($row, run_statement($cluster, $row, 'no_work', SQL_NO_WORK_SECONDS)->{ops});
	}
	return;
}

my @names = (@grpc_rows && !$option{alone} ? 'etcd' : (), 'pg_quorum');
for my $round (1 .. $option{rounds})
{
	my %cluster = map { ($_ => new_cluster($_)) } @names;
	measure_grpc(@cluster{ in_turn($round, @names) });
	measure_sql($cluster{pg_quorum}, in_turn($round, qw(table pg_quorum))) if @sql_rows;
	$_->stop for values %cluster;
}
print Bench::Report::with_spread('etcd', $_, @grpc_rows) for qw(ops p99);
print Bench::Report::with_spread('etcd', 'disk', grep { $_->{bytes} } @grpc_rows);
print Bench::Report::with_limit(@grpc_rows);
print Bench::Report::with_spread('table', $_, @sql_rows) for qw(ops p99);
print Bench::Report::with_limit(@sql_rows);
