# Operator::Faults - what happens to machines and the network.
#
#   weight   how often it is drawn
#   fits     can it happen to this machine?
#   many     it may hit several machines at once
#   silent   it closes no connection, so the others take a while to notice it
#   cause    gets the world, the dice and the machines
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Faults.pm

package Operator::Faults;

use strict;
use warnings;
use Hosts::System;

# Change a byte in the value of a key, in the file of the store.
sub flip_byte
{
	my ($world, $dice, $machine) = @_;
	my $file = $machine->host->path($machine->host->data_dir . '/'
		  . $machine->sql(q{SELECT pg_relation_filepath('quorum.mvcc')}));
	$machine->pg_ctl('stop');
	my ($bytes, @places) = Hosts::System::read_file($file);
	push(@places, $-[0]) while $bytes =~ /value of k/g;
	vec($bytes, $dice->one_of(@places), 8) ^= 0xff;
	Hosts::System::write_file($file, $bytes, '+<');
	$machine->pg_ctl('start');
	$world->{damaged} = $machine;
	return;
}

sub cut_off
{
	my ($world, undef, @machines) = @_;
	$world->{bed}->isolate([ map { $_->host } @machines ]);
	my $cut = 1 << $world->{cuts}++;
	$_->{side} |= $cut for @machines;
	return;
}

sub lose
{
	my (undef, undef, $machine) = @_;
	$machine->host->power_cut if $machine->is_on;
	$machine->{lost} = 1;
	return;
}

# Not every machine starts its member by itself.
sub boot
{
	my (undef, $dice, $machine) = @_;
	$machine->host->power_on;
	$machine->look;
	$machine->pg_ctl('start') if $dice->chance(0.5) && $machine->has_member;
	return;
}

our %FAULTS = (
	'the server stops' => {
		weight => 4,
		many => 1,
		fits => sub { $_->runs },
		cause => sub { my (undef, undef, @machines) = @_; $_->pg_ctl('stop') for @machines }
	},
	'the power fails' => {
		weight => 3,
		silent => 1,
		many => 1,
		fits => sub { $_->runs },
		cause => sub { my (undef, undef, @machines) = @_; $_->host->power_cut for @machines }
	},
	'the network cuts off' =>
	  { weight => 4, silent => 1, many => 1, fits => sub { $_->runs }, cause => \&cut_off },
	'the network heals' =>
	  { weight => 2, fits => sub { $_->{side} }, cause => sub { $_[0]->heal } },
	'the power returns' =>
	  { weight => 2, fits => sub { !$_->is_on && !$_->{lost} }, cause => \&boot },
	'lost for good' => {
		weight => 2,
		silent => 1,
		fits => sub { $_->has_member && $_[0]->members > 1 },
		cause => \&lose
	},
	'the address changes' =>
	  { weight => 1, fits => sub { $_->serves }, cause => sub { $_[2]->host->new_address } },
	'a byte flips' => {
		weight => 2,
		fits => sub { $_->serves && $_->voters > 2 && !$_[0]{damaged} },
		cause => \&flip_byte
	});

1;
