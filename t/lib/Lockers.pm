# Lockers - sessions that contend for a lock, and what the resource saw.
#
#   my $lockers = Lockers->new($cluster, sessions => 12, duration => 20);
#   my %count = $lockers->finish;
#
# A thin cover for test/tools/lockers.c, whose options these are.  With limit => N they
# are ended after N seconds, whatever they do.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Lockers.pm

package Lockers;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use File::Basename 'dirname';
use IPC::Run;

my $tool = abs_path(dirname(__FILE__) . '/../../test/build') . '/lockers';

sub new
{
	my ($class, $cluster, %options) = @_;
	my $self = bless { in => '', out => '', err => '', cluster => $cluster, name => $options{name} // 'lock' }, $class;
	my $limit = delete $options{limit} // 300;
	my @command = ($tool, map { ('--member', $cluster->conninfo($_)) } @{ delete $options{members} // [ $cluster->members ] });
	push @command, map { ("--$_", $options{$_}) } sort keys %options;
	$self->{run} = IPC::Run::start(\@command, '<', \$self->{in}, '>', \$self->{out}, '2>', \$self->{err}, IPC::Run::timeout($limit));
	return $self;
}

# The present value of a counter
sub count
{
	my ($self, $counter) = @_;
	@$self{qw(in out)} = ("\n", '');
	$self->{run}->pump until $self->{out} =~ /^asserted=\d+\n/m;
	return ($self->{out} =~ /^$counter=(\d+)$/m)[0];
}

sub await_count
{
	my ($self, $counter, $least) = @_;
	return $self->{cluster}->wait_until("$self->{name}: $counter $least times", sub { $self->count($counter) >= $least });
}

# Wait until the lock has been taken so many more times.
sub await_rounds { my ($self, $rounds) = @_; return $self->await_count(locked => $self->count('locked') + $rounds) }

# Have them end before their time.
sub stop { my ($self) = @_; $self->{run}->signal('TERM'); return }

# Wait for their end; returns what was counted.
sub finish
{
	my ($self) = @_;
	$self->{run}->finish or croak "lockers failed: $self->{err}";
	return $self->{out} =~ /^(\w+)=(\d+)$/mg;
}

1;
