# FaultSteps - how many steps a random test takes.
#
#   my $steps = FaultSteps->new(20);
#   cause_a_fault() while $steps->take;
#
# A slow machine takes as many as a fast one.  PGQ_FAULT_STEPS sets another number.  Without it,
# PGQ_FAULT_SECONDS lets steps begin for so long.  A test that fails says how to repeat its steps.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/FaultSteps.pm

package FaultSteps;

use strict;
use warnings;
use Carp;
use FaultSeed 'fault_seed';
use Test::More;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

my $test_pid = $$;
my $steps_of_test;

sub new
{
	my ($class, $default) = @_;
	my $self = bless { wanted => $ENV{PGQ_FAULT_STEPS} // $default, taken => 0 }, $class;
	croak 'PGQ_FAULT_STEPS must be a positive integer' if $self->{wanted} !~ /^[1-9]\d*\z/;
	$self->{seconds} = $ENV{PGQ_FAULT_SECONDS} if !defined $ENV{PGQ_FAULT_STEPS};
	$steps_of_test = $self;
	return $self;
}

sub are_over
{
	my ($self) = @_;
	return $self->{taken} >= $self->{wanted} if !defined $self->{seconds};
	return 0 if $self->{taken} == 0;
	return clock_gettime(CLOCK_MONOTONIC) - $self->{began} >= $self->{seconds};
}

# If another step is due, count it and return true.
sub take
{
	my ($self) = @_;
	return 0 if $self->are_over;
	$self->{began} //= clock_gettime(CLOCK_MONOTONIC);
	$self->{taken}++;
	return 1;
}

# The seconds for which a load must last, if no step takes longer than the given ones
sub longest
{
	my ($self, $step_seconds) = @_;
	return $self->{seconds} + $step_seconds if defined $self->{seconds};
	return $self->{wanted} * $step_seconds;
}

sub command_to_repeat
{
	my ($self) = @_;
	my @inherited = grep { $ENV{$_} } qw(PGQ_SOAK PGQ_TAP_DISK PGQ_FAULT_MEMBERS);
	my @settings = map { "$_=$ENV{$_}" } @inherited;
	push @settings, 'PGQ_FAULT_SEED=' . fault_seed();
	push @settings, 'PGQ_FAULT_STEPS=' . ($self->{taken} || 1);
	return "@settings scripts/test $0";
}

END
{
	if ($steps_of_test && $$ == $test_pid)
	{
		my $has_failed = $? || !Test::More->builder->is_passing;
		diag('To repeat it: ', $steps_of_test->command_to_repeat) if $has_failed;
	}
}

1;
