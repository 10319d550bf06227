# Operator::Dice - random choices that depend only on a name, such as "seed 7, step 3".
#
# Each step has its own dice, so a replay that differs in one step still draws the next ones alike.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Dice.pm

package Operator::Dice;

use strict;
use warnings;
use Digest::SHA 'sha256';
use List::Util 'reduce';

sub new { my ($class, @name) = @_; return bless { name => "@name", throws => 0 }, $class }

# At least 0, and below 1
sub fraction
{
	my ($self) = @_;
	return unpack('N', sha256("$self->{name} " . $self->{throws}++)) / 2**32;
}

sub chance { my ($self, $share) = @_; return $self->fraction < $share }
sub one_of { my ($self, @choices) = @_; return $choices[ $self->fraction * @choices ] }

sub shuffled
{
	my ($self, @items) = @_;
	return map { splice(@items, $self->fraction * @items, 1) } 1 .. @items;
}

# A key of the hash, whose values are the weights.  The keys race, each with its own throw, so
# a new one changes only the draws that it wins.
sub weighted
{
	my ($self, %weight) = @_;
	my $race = $self->fraction;
	my %time =
	  map { ($_ => -log(1 - Operator::Dice->new($race, $_)->fraction) / $weight{$_}) } keys %weight;
	return reduce { $time{$a} <= $time{$b} ? $a : $b } sort keys %time;
}

1;
