# Applications::Stock - the keys that the applications find in the store.
#
# Each area is a prefix.  Its marker is in its values, and in the names of a key, a deleted key, a
# lock and a watch.  No probe sends a marker, so whoever gets one has read in that area.
#
#   AREA/open     has the marker as its value
#   AREA/MARKER   has the area's lease, and so has the lock
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/Stock.pm

package Applications::Stock;

use strict;
use warnings;
use Exporter 'import';
use List::Util 'any';
use MIME::Base64 'encode_base64';

our @EXPORT_OK = qw(AREAS areas_in lease_of leased_keys);

# One lies within another, and one begins just behind that.
use constant AREAS => qw(red/ red/inner/ red0/ blue:);

my %NUMBER = map { ((AREAS)[$_] => $_ + 1) } 0 .. 3;

sub marker_of { my ($area) = @_; return "marker-$NUMBER{$area}-marker" }
sub lease_of { my ($area) = @_; return 1000 + $NUMBER{$area} }

sub leased_keys
{
	my ($area) = @_;
	my $key = $area . marker_of($area);
	return ($key, sprintf('%s-lock/%x', $key, lease_of($area)));
}

# A text as it is, in hexadecimal, and at each offset in base64
sub spellings
{
	my ($text) = @_;
	my @in_base64 = map { encode_base64(substr($text, $_, 12), '') } 0 .. 2;
	return ($text, unpack('H*', $text), @in_base64);
}

my %SPELLINGS = map { ($_ => [ spellings(marker_of($_)) ]) } AREAS;

# The areas whose markers a text has
sub areas_in
{
	my ($text) = @_;
	return grep {
		any { index($text, $_) >= 0 }
		  @{ $SPELLINGS{$_} }
	} AREAS;
}

sub new
{
	my ($class, $site) = @_;
	my $self = bless { site => $site }, $class;
	for my $area (AREAS)
	{
		$self->{planted}{$_} = marker_of($area) for "${area}open", leased_keys($area);
	}
	$self->plant_all;
	return $self;
}

sub sql
{
	my ($self, $statement) = @_;
	return $self->{site}->sql(($self->{site}->running)[0], $statement);
}

# The keys with their values, as each visit finds them
sub planted { my ($self) = @_; return %{ $self->{planted} } }

# The keys with their values, as they are
sub present
{
	my ($self) = @_;
	return map { @$_ } $self->sql('SELECT key, value FROM quorum.keys');
}

# A revision from which a watch of any area has an event
sub first_revision { my ($self) = @_; return $self->{first_revision} }

# Write each area's key "open" again.
sub touch
{
	my ($self) = @_;
	my $puts = join(', ', map { "quorum.op_put('${_}open', '" . marker_of($_) . "')" } AREAS);
	my ($row) = $self->sql("SELECT revision FROM quorum.txn(NULL, ARRAY[$puts])");
	$self->{first_revision} = $row->[0];
	return;
}

# Undo what a visit has done, given the present keys.
sub mend
{
	my ($self, %present) = @_;
	my %planted = $self->planted;
	my @operations = map { "quorum.op_delete('$_')" } grep { !$planted{$_} } sort keys %present;
	for my $area (AREAS)
	{
		my %lease = ("${area}open" => 0, map { ($_ => lease_of($area)) } leased_keys($area));
		my @lost = grep { ($present{$_} // '') ne $planted{$_} } sort keys %lease or next;
		my $id = lease_of($area);
		$self->sql("SELECT quorum.lease_grant(86400, $id) "
			  . "WHERE NOT EXISTS (SELECT FROM quorum.leases WHERE id = $id)");
		push(@operations, map { "quorum.op_put('$_', '$planted{$_}', $lease{$_})" } @lost);
	}
	$self->sql('SELECT quorum.txn(NULL, ARRAY[' . join(', ', @operations) . '])') if @operations;
	return;
}

# At the beginning, and after a restore
sub plant_all
{
	my ($self) = @_;
	for my $area (AREAS)
	{
		my $marker = marker_of($area);
		$self->sql("SELECT quorum.put('$area$marker-deleted', '$marker')");
		$self->sql("SELECT quorum.create_watch('channel$NUMBER{$area}', '$area$marker') "
			  . "WHERE NOT EXISTS (SELECT FROM quorum.watches WHERE channel = 'channel$NUMBER{$area}')"
		);
	}
	$self->mend($self->present);
	return $self->touch;
}

# Let a server's own views and statistics have markers too.  $execute runs a statement there.
sub show_to
{
	my ($execute) = @_;
	$execute->("SELECT quorum.watch('$_" . marker_of($_) . "')") for AREAS;
	$execute->('ANALYZE');
	return;
}

1;
