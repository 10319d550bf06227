# Bench::Workloads - the rows of bench/run.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Workloads.pm

package Bench::Workloads;

use strict;
use warnings;
use Bench::Contents;
use Bench::Quorum;
use List::Util qw(first pairmap);

# A name without "grpc_" means that pg_quorum is called through SQL.  Workloads with
# the same "store" share their clusters; by default, each gets new ones.
#
#   load       the generators' workload, if the name does not say it
#   etcd       the same for etcd, if it is another; '' if etcd has none
#   contents   the function of Bench::Contents that prepares the store
#   compact    in the steady state: each round compacts what the one before has written
#   series     the rows of a series take turns, because they are compared with each other
#   base       the workload with which it is compared
#   fewer      smaller numbers of keys, each for a row; the first is in a new store
#   quota      etcd would outgrow its default
#   writers    sessions besides the clients
my %writes = (
	store => 'written',
	contents => 'numbered',
	keys => 100_000,
	compact => 1,
	seconds => 10,
	quota => 1);
my %long = (%writes, seconds => 30, rounds => 3);
my %reads = (store => 'filled', contents => 'numbered', seconds => 7);
my %small = (store => 'small');
my %aged = (store => 'aged', series => 'age', fewer => [0], rounds => 3, seconds => 2);
my %curve = (%aged, fewer => [ 0, 10_000, 100_000 ]);
my %pages = (%aged, store => 'filled', series => 'pages', contents => 'pages', fewer => [100]);
my %table =
  (store => 'table', series => 'table', etcd => '', keys => 10_000, rounds => 3, seconds => 5);
my %leases = (%table, series => 'leases', seconds => 3);
my @workloads = (
	[
		grpc_aged_lock => 'lock and unlock after deleted keys',
		[1], %curve,
		load => 'lock',
		contents => 'free_lock'
	],
	[
		aged_lock => 'acquire and release after deleted keys',
		[1], %aged,
		load => 'acquire',
		contents => 'free_lock',
		etcd => ''
	],
	[
		grpc_aged_list => 'a list of 100 among deleted keys',
		[1], %curve,
		load => 'list',
		contents => 'services'
	],
	[
		aged_list => 'a list of 100 among deleted keys',
		[1], %aged,
		load => 'list',
		contents => 'services',
		etcd => ''
	],
	[
		grpc_versions => 'a list of 100 among old versions',
		[1], %aged,
		load => 'list',
		contents => 'versions',
		keys => 100_000
	],
	[ grpc_page => 'a page of ten', [1], %pages ],
	[ grpc_old_page => 'a page of ten, 3 s ago, beside writes', [1], %pages, rate => 50 ],
	[ select => 'SELECT 1', [64], %table ],
	[ function => 'a built-in function', [64], %table ],
	[ table => 'lookups in a table', [64], %table, contents => 'table' ],
	[
		table_get => 'gets beside the table',
		[64], %table,
		contents => 'numbered',
		load => 'get',
		base => 'table'
	],
	[ upsert => 'upserts into a table', [64], %table, contents => 'table' ],
	[
		table_put => 'puts beside the table',
		[64], %table,
		contents => 'numbered',
		load => 'put',
		base => 'upsert',
		compact => 1
	],
	[ update => 'renewals in a table', [ 1, 64 ], %leases, contents => 'leases' ],
	[
		table_keepalive => 'renewals beside the table',
		[ 1, 64 ], %leases,
		load => 'keepalive',
		base => 'update'
	],
	[ insert => 'grants in a table', [64], %leases, contents => 'leases' ],
	[ table_lease => 'grants beside the table', [64], %leases, load => 'lease', base => 'insert' ],
	[ grpc_put => 'puts', [ 1, 200 ], %long ],
	[
		grpc_put_4k => 'puts of 4 kB',
		[64], %long,
		load => 'put',
		store => 'large',
		contents => 'large',
		keys => 50_000
	],
	[ grpc_ten_puts => 'transactions of ten puts', [64], %long ],
	[ grpc_get => 'linearizable gets', [ 1, 200 ], %reads, rounds => 3 ],
	[
		grpc_kubernetes => 'Kubernetes',
		[64], %long,
		store => 'objects',
		contents => 'objects',
		keys => 20_000
	],
	[ grpc_txn => 'transactions', [64], %writes ],
	[ grpc_serializable_get => 'serializable gets', [64], %reads ],
	[ grpc_range => 'ranges of 1,000 keys', [ 1, 16 ], %reads ],
	[ grpc_keepalive => 'lease renewals', [ 1, 64 ], %small ],
	[
		grpc_keepalive_follower => 'lease renewals on a follower',
		[1], %small,
		load => 'keepalive',
		follower => 1
	],
	[ grpc_lock => 'locks and unlocks', [64], %small ],
	[ grpc_watch => 'watched puts', [1000], %small ],
	[ grpc_fan_out => 'events of one key', [1000], %small, rate => 10_000 ],
	[ put => 'puts', [ 1, 64, 256 ], %writes ],
	[ get => 'linearizable gets', [ 1, 64, 256 ], %reads ],
	[ serializable_get => 'serializable gets', [ 1, 64, 256 ], %reads ],
	[ keepalive => 'lease renewals', [1], %small ],
	[
		keepalive_follower => 'lease renewals on a follower',
		[1], %small,
		load => 'keepalive',
		follower => 1
	],
	[ lock => 'locks and unlocks', [64], %small ],
	[ watch => 'watched puts', [1000], %small, writers => 32 ],
	[
		watch_stream => 'watched puts by watch_stream',
		[1000], %small,
		writers => 32,
		etcd => 'watch'
	],
	[ lease => 'lease grants', [64] ]);

# For --brief: rounds and seconds of its rows
my @brief = (
	(   map { ($_ => [ 2, 1 ]) }
		  qw(grpc_aged_lock aged_lock grpc_aged_list aged_list grpc_versions grpc_page grpc_old_page)
	),
	(map { ($_ => [ 2, 3 ]) } qw(table table_get upsert table_put)),
	grpc_put => [ 1, 7 ],
	grpc_put_4k => [ 1, 12 ],
	grpc_ten_puts => [ 1, 12 ],
	grpc_get => [ 1, 3 ],
	grpc_kubernetes => [ 1, 12 ],
	'put:64' => [ 1, 7 ],
	'get:64' => [ 2, 3 ],
	'get:256' => [ 1, 3 ]);

sub names
{
	return map { $_->[0] } @workloads;
}

# What pg_quorum cannot run a row without
sub settings_for
{
	my (%row) = @_;
	return () unless $row{sql};

	# one role gets seven eighths of the places for watches
	return (
		Bench::Quorum::room_for($row{clients} + ($row{writers} // 0)),
		$row{load} eq 'watch'
		? Bench::Quorum::at_least('pg_quorum.max_watches' => int($row{clients} * 1.2))
		: ());
}

sub for_each_size
{
	my (%row) = @_;
	return \%row unless $row{fewer};
	my ($least, @more) = ((grep { $_ < $row{keys} } @{ $row{fewer} }), $row{keys});
	return ({ %row, keys => $least, store => 'new' }, map { +{ %row, keys => $_ } } @more);
}

# The rows for "NAME" or "NAME:CLIENTS".  The options replace what the workload has.
sub rows
{
	my ($wanted, %option) = @_;
	my ($name, $only) = split(/:/, $wanted, 2);
	my $workload = first { $_->[0] eq $name } @workloads;
	die "there is no workload \"$name\"; choose from: @{[ names() ]}\n" unless $workload;
	my (undef, $title, $clients, %own) = @$workload;
	my $load = $own{load} // $name =~ s/^grpc_//r;
	my %row = (
		name => $name,
		title => $title . ($name =~ /^grpc_/ ? ' (gRPC)' : ''),
		sql => $name =~ /^grpc_/ ? 0 : 1,
		load => $load,
		etcd => $load,
		store => $name,
		rounds => 1,
		seconds => 3,
		keys => 1_000_000,
		%own, map { ($_ => $option{$_}) } grep { defined $option{$_} } qw(rounds seconds keys));
	my $list = $only // $option{clients} // join(',', @$clients);
	die "\"$list\" is not a list of numbers of clients\n" unless $list =~ /^[1-9]\d*(,[1-9]\d*)*\z/;
	return
	  map { for_each_size(%row, clients => $_, settings => [ settings_for(%row, clients => $_) ]) }
	  split(/,/, $list);
}

sub brief_rows
{
	my (%option) = @_;
	return pairmap { rows($a, rounds => $b->[0], seconds => $b->[1], %option) } @brief;
}

# Prepare a cluster for one measurement of a row.  Returns the options of that measurement.
sub prepare
{
	my ($row, $cluster) = @_;
	return (
		workload => $row->{ $cluster->name eq 'etcd' ? 'etcd' : 'load' },
		%$row{qw(sql follower compact clients seconds rate)},
		$row->{contents}
		? Bench::Contents->can($row->{contents})->($cluster, $row->{keys})
		: %$row{keys});
}

1;
