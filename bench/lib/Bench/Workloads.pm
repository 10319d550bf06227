# Bench::Workloads - the rows of bench/run.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Workloads.pm

package Bench::Workloads;

use strict;
use warnings;
use Bench::Quorum;
use List::Util qw(first);

# A name without "grpc_" means that pg_quorum is called through SQL.  Workloads with
# the same "store" share their clusters; by default, each gets new ones.
#
#   load       the generators' workload, if the name does not say it
#   etcd       the same for etcd, if it is another; '' if etcd has none
#   fill       the workload that writes all keys first
#   quota      etcd would outgrow its default
#   writers    sessions besides the clients
my %long   = (seconds => 30, rounds => 3);    # the first round makes the WAL files
my %writes = (seconds => 10);
my %reads  = (store => 'filled', fill => 'fill_scattered', seconds => 7);
my %small  = (store => 'small');
my @workloads = (
	[ grpc_put      => 'puts', [ 1, 200 ], %long ],
	[ grpc_put_4k   => 'puts of 4 kB', [64], %long, load => 'put', size => 4096, keys => 50_000, quota => 1 ],
	[ grpc_ten_puts => 'transactions of ten puts', [64], %long, quota => 1 ],
	[ grpc_get      => 'linearizable gets', [ 1, 200 ], %reads, rounds => 3 ],
	[ grpc_kubernetes => 'Kubernetes', [64], %long, seconds => 60, keys => 20_000, fill => 'fill_kubernetes', quota => 1 ],
	[ grpc_txn                => 'transactions',                 [64], %writes, store => 'put' ],
	[ grpc_serializable_get   => 'serializable gets',            [64], %reads ],
	[ grpc_range              => 'ranges of 1,000 keys',         [ 1, 16 ], %reads ],
	[ grpc_keepalive          => 'lease renewals',               [ 1, 64 ], %small ],
	[ grpc_keepalive_follower => 'lease renewals on a follower', [1], %small, load => 'keepalive', follower => 1 ],
	[ grpc_lock               => 'locks and unlocks',            [64], %small ],
	[ grpc_watch              => 'watched puts',                 [1000], %small ],
	[ grpc_fan_out            => 'events of one key',            [1000], %small, rate => 10_000 ],
	[ put                => 'puts',                         [ 1, 64, 256 ], %writes ],
	[ get                => 'linearizable gets',            [ 1, 64, 256 ], %reads ],
	[ serializable_get   => 'serializable gets',            [ 1, 64, 256 ], %reads ],
	[ select             => 'SELECT 1',                     [64], %reads, etcd => '', fill => undef ],
	[ function           => 'a built-in function',          [64], %reads, etcd => '', fill => undef ],
	[ table              => 'lookups in a table',           [64], %reads, etcd => '', fill => undef ],
	[ keepalive          => 'lease renewals',               [1], %small ],
	[ keepalive_follower => 'lease renewals on a follower', [1], %small, load => 'keepalive', follower => 1 ],
	[ lock               => 'locks and unlocks',            [64], %small ],
	[ watch              => 'watched puts',                 [1000], %small, writers => 32 ],
	[ watch_stream       => 'watched puts by watch_stream', [1000], %small, writers => 32, etcd => 'watch' ],
	[ lease              => 'lease grants',                 [64] ]);

sub names { return map { $_->[0] } @workloads }

# What pg_quorum cannot run a row without
sub settings_for
{
	my (%row) = @_;
	return () unless $row{sql};

	# one role gets seven eighths of the places for watches
	return (Bench::Quorum::room_for($row{clients} + ($row{writers} // 0)),
		$row{load} eq 'watch' ? Bench::Quorum::at_least('pg_quorum.max_watches' => int($row{clients} * 1.2)) : ());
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
		title => $title . ($name =~ /^grpc_/ ? ' (gRPC)' : ''),
		sql   => $name =~ /^grpc_/ ? 0 : 1,
		load  => $load, etcd => $load, store => $name, rounds => 1, seconds => 3, keys => 1_000_000,
		%own, map { ($_ => $option{$_}) } grep { defined $option{$_} } qw(rounds seconds keys));
	my $list = $only // $option{clients} // join(',', @$clients);
	die "\"$list\" is not a list of numbers of clients\n" unless $list =~ /^[1-9]\d*(,[1-9]\d*)*\z/;
	return map { +{ %row, clients => $_, settings => [ settings_for(%row, clients => $_) ] } } split(/,/, $list);
}

1;
