# Dice - the random choices of tests.
#
#   srand(fault_seed());
#   my $member = pick(@members);
#
#   my $dice = Dice->new(fault_seed(), "step $step");
#   my $signal = $dice->one_of(qw(TERM KILL));
#
# pick() draws from rand(), as File::Temp and other modules do.  So a seed repeats only the choices
# that are made before such a module runs.  The draws of an object depend on its name alone.  If each
# step has its own dice, a replay that differs in one step still draws the next ones alike.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Dice.pm

package Dice;

use strict;
use warnings;
use Carp;
use Digest::SHA 'sha256';
use Exporter 'import';
use List::Util 'reduce';

our @EXPORT_OK = qw(pick fraction_of);

# Returns one of the choices, or undef if there are none.  Calls rand() once.
sub pick
{
	my (@choices) = @_;
	return $choices[ rand(@choices) ];
}

# Returns a number that is at least 0 and below 1, and depends only on these words.
sub fraction_of
{
	my (@words) = @_;
	return unpack('N', sha256(join(' ', @words))) / 2**32;
}

# Returns dice whose draws depend only on these words.
sub new
{
	my ($class, @name) = @_;
	return bless { name => "@name", throws => 0 }, $class;
}

# Other generators, on whose sequences the fixed seeds of some tests rely.  Each takes a state, and
# returns the next state and a random integer.
my %GENERATOR = (
	sha256 => sub {
		my ($state) = @_;
		$state = sha256($state);
		return ($state, unpack('N', $state));
	},
	minstd => sub {
		my ($state) = @_;
		$state = ($state * 48_271 + 1) % 2_147_483_647;
		return ($state, $state >> 8);
	},
	ansi_c => sub {
		my ($state) = @_;
		$state = ($state * 1_103_515_245 + 12_345) % 2**31;
		return ($state, $state >> 16);
	});

# Returns dice that draw from one of those generators.  They offer only one_of().
sub with_generator
{
	my ($class, $generator, $seed) = @_;
	my $next = $GENERATOR{$generator} // croak "there is no generator \"$generator\"";
	return bless { next => $next, state => $seed }, $class;
}

# Returns the next draw: at least 0, and below 1.
sub fraction
{
	my ($self) = @_;
	croak 'these dice offer only one_of()' if $self->{next};
	return fraction_of($self->{name}, $self->{throws}++);
}

# Returns true with this probability.
sub chance
{
	my ($self, $probability) = @_;
	return $self->fraction < $probability;
}

# Returns one of the choices, or undef if there are none.
sub one_of
{
	my ($self, @choices) = @_;
	return $choices[ $self->fraction * @choices ] if !$self->{next};

	my ($state, $integer) = $self->{next}->($self->{state});
	$self->{state} = $state;
	return @choices ? $choices[ $integer % @choices ] : undef;
}

# Returns the items in a random order.
sub shuffled
{
	my ($self, @items) = @_;
	my @shuffled;
	while (@items)
	{
		push @shuffled, splice(@items, $self->fraction * @items, 1);
	}
	return @shuffled;
}

# Returns a key of the hash, whose values are the weights.  The keys race, each with its own draw, so
# a new key changes only the results that it wins.
sub weighted
{
	my ($self, %weight) = @_;
	my $race = $self->fraction;
	my %time = map { ($_ => -log(1 - Dice->new($race, $_)->fraction) / $weight{$_}) } keys %weight;
	return reduce { $time{$a} <= $time{$b} ? $a : $b } sort keys %time;
}

1;
