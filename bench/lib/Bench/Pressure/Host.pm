# Bench::Pressure::Host - a host whose commands all run in one control group.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Pressure/Host.pm

package Bench::Pressure::Host;

use strict;
use warnings;
use parent 'Hosts::Host';
use Bench::Pressure::Group;

sub new
{
	my ($class, $bed, $name, %args) = @_;
	my $self = $class->SUPER::new($bed, $name, %args);
	$self->{group} = Bench::Pressure::Group->new($name, %{ $args{group} // {} });
	return $self;
}

sub group { my ($self) = @_; return $self->{group} }

sub command
{
	my ($self, @arguments) = @_;
	my @entrance = $self->{group} ? $self->{group}->entrance : ();
	return (@entrance, $self->SUPER::command(@arguments));
}

1;
