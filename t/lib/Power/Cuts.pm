# Power::Cuts - cuts the power at a rename, link or truncation, and lets Power::Ledger judge.
#
#   my $cuts = Power::Cuts->new($host, start => sub { $host->pg_quorum('start') });
#   $cuts->run(Power::Server::cases());
#
# Each case is cut just before its call, just after it, and in a flush that follows.  PGQ_CASES is a
# pattern for the names of the cases.  A case is a hash, whose functions get this object:
#
#   name
#   sites      the places in the source that make the call, as Power::Sites names them
#   call       a pattern for the call (Power::Aim); the first that matches is taken
#   is_drawn   one of all that match is taken, which an uncut run of the trigger has counted
#   prepare    optional; it finds the member running, with a client that writes
#   trigger    starts what leads to the call, without waiting; returns a job, if it has one
#   is_over    with is_drawn: has the trigger done all?  By default, that is the end of its job.
#   recover    what is done after the boot, in place of "start"
#   check      optional further tests
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Power/Cuts.pm

package Power::Cuts;

use strict;
use warnings;
use Carp;
use Dice;
use FaultSeed 'fault_seed';
use Power::Aim;
use Power::Ledger;
use Test::More;
use Timeout 'wait_until';

use constant MOMENTS => ('before', 'after', 'in the flush after');

sub new
{
	my ($class, $host, %args) = @_;
	my $self = bless { %args, host => $host, ledger => Power::Ledger->new($host) }, $class;
	note('PGQ_FAULT_SEED=' . fault_seed());
	Power::Aim::install($host);
	$self->stop_favours;
	return $self;
}

sub host { my ($self) = @_; return $self->{host} }
sub ledger { my ($self) = @_; return $self->{ledger} }
sub start { my ($self) = @_; return $self->{start}->($self) }

# Unlike other file systems, ext4 by default writes a file that replaces another before its name.  That
# would hide a missing sync.
sub stop_favours
{
	my ($self) = @_;
	$self->host->must([ 'mount', '-o', 'remount,noauto_da_alloc', '/srv' ]);
	return;
}

# Start SQL on the member; returns the job.
sub start_sql
{
	my ($self, $sql) = @_;
	return $self->host->start([Power::Ledger::PSQL], stdin => $sql, merge => 1);
}

# Returns the aim, and the job of the trigger.
sub begin
{
	my ($self, $case) = @_;
	$self->ledger->begin_writing;
	$case->{prepare}->($self) if $case->{prepare};
	my $aim = Power::Aim->new($self->host);
	return ($aim, scalar $case->{trigger}->($self));
}

sub count_calls
{
	my ($self, $case) = @_;
	my ($aim, $job) = $self->begin($case);
	my $is_over = sub { $case->{is_over} ? $case->{is_over}->($self) : !$job->is_running };
	my $count = 0;
	$count++ while defined $aim->await_call($case->{call}, $is_over);
	$aim->release;
	return $count;
}

# A commit of the journal has two flushes.  If none comes, the kernel commits within five seconds.
sub fail_in_next_flush
{
	my ($self, $aim, $dice) = @_;
	my $disk = $self->host->volatile_disk;
	$disk->fail_after_flushes($dice->one_of(0, 1));
	$aim->release;
	wait_until('a flush', sub { $disk->has_failed });
	return;
}

# Cut the power at the call of this number, and boot.  Returns the call.
sub cut
{
	my ($self, $case, $moment, $number, $dice) = @_;
	my $host = $self->host;
	my ($aim, $job) = $self->begin($case);
	my $call;
	for (1 .. $number)
	{
		$call = $aim->await_call($case->{call})
		  // croak "$case->{name}: the call has not come: " . ($job ? $job->output : '');
	}
	if ($moment ne 'before')
	{
		$aim->complete_call or croak "$case->{name}: the call has failed: $call";
	}
	$self->fail_in_next_flush($aim, $dice) if $moment eq 'in the flush after';
	$host->power_cut;
	$aim->release;
	$host->power_on(member => 0);
	$self->stop_favours;
	return $call;
}

sub run_case
{
	my ($self, $case) = @_;
	my $calls = $case->{is_drawn} ? $self->count_calls($case) : 1;
	my $recover = $case->{recover} // \&start;
	for my $moment (MOMENTS)
	{
		my $dice = Dice->new(fault_seed(), $case->{name}, $moment);
		my $call = $self->cut($case, $moment, $dice->one_of(1 .. $calls) // 1, $dice);
		note("cut $moment: $call");
		$recover->($self);
		is(join("\n", $self->ledger->problems), '',
			"$case->{name}: a cut $moment it loses nothing");
		$case->{check}->($self) if $case->{check};
	}
	return;
}

sub run
{
	my ($self, @cases) = @_;
	my $wanted = $ENV{PGQ_CASES} // '.';
	$self->run_case($_) for grep { $_->{name} =~ /$wanted/ } @cases;
	ok(!$self->ledger->problems, 'the member serves at the end');
	return;
}

1;
