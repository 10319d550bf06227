# Bench::Contents - what a store must contain for a row of bench/run.
#
# Each function takes a cluster and the row's number of keys, and is called before each
# measurement.  It returns options for the generator.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Contents.pm

package Bench::Contents;

use strict;
use warnings;
use List::Util qw(max);
use MIME::Base64;

# As in tools/load.h
use constant SERVICES => 100;

sub fill_once
{
	my ($cluster, %options) = @_;
	my $what = join(' ', %options{ sort keys %options });
	$cluster->fill(%options) unless $cluster->{contains}{$what};
	$cluster->{contains}{$what} = 1;
	return;
}

# Keys that no earlier measurement has aged
my $names = 0;
sub new_name { return 'new' . ++$names }

sub numbered
{
	my ($cluster, $keys, %options) = @_;
	fill_once($cluster, workload => 'fill_scattered', keys => $keys, %options);
	return (keys => $keys, %options);
}

sub large { my ($cluster, $keys) = @_; return numbered($cluster, $keys, size => 4096) }

sub pages
{
	my ($cluster, $keys) = @_;
	return numbered($cluster, $keys, $keys > 100 ? () : (name => new_name()));
}

sub objects
{
	my ($cluster, $keys) = @_;
	fill_once($cluster, workload => 'fill_kubernetes', keys => $keys, clients => 64);
	return (keys => $keys);
}

sub table
{
	my ($cluster, $keys) = @_;
	my $leader = $cluster->leader;
	$cluster->load_table($leader, $keys, 'bytea') unless $cluster->{contains}{"table on $leader"}++;
	return (keys => $keys);
}

sub leases
{
	my ($cluster, $keys) = @_;
	my $leader = $cluster->leader;
	$cluster->sql($leader,
		'CREATE TABLE leases (id bigserial PRIMARY KEY, ttl interval, expires timestamptz)')
	  unless $cluster->{contains}{"leases on $leader"}++;
	return (keys => $keys);
}

# Locks and lists share these keys, because it takes long to make them.
sub deleted
{
	my ($cluster, $keys) = @_;
	return (name => new_name()) if $keys == 0;
	fill_once(
		$cluster,
		workload => 'fill_deleted',
		name => "deleted$keys",
		keys => $keys,
		size => 0);
	return (name => "deleted$keys");
}

sub services
{
	my ($cluster, $keys) = @_;
	my %options = deleted($cluster, $keys);
	$cluster->fill(%options, workload => 'fill_services', keys => max($keys, SERVICES));
	return %options;
}

sub free_lock
{
	my ($cluster, $keys) = @_;
	my %options = deleted($cluster, $keys);
	my ($from, $to) = map { encode_base64("$options{name}$_", '') } '/', '0';
	$cluster->post(1, 'kv/deleterange', { key => $from, range_end => $to });
	return %options;
}

sub versions
{
	my ($cluster, $keys) = @_;
	fill_once(
		$cluster,
		workload => 'fill_versions',
		name => "versions$keys",
		keys => $keys + SERVICES);
	return (name => "versions$keys");
}

1;
