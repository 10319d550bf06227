# Fleet::Outages - may a job end with the error of an outage?
#
# Only if there was one for its worker (clients/README.md#errors).  A busy machine causes elections
# and timeouts of its own, so these count like the faults of the test, if they have really happened.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Outages.pm

package Fleet::Outages;

use strict;
use warnings;
use Fleet::Worker 'now';
use List::Util 'any';

# No library gives a silent server up sooner, and no role has a shorter timeout, in seconds
use constant { LIBRARY_TIMEOUT => 1, ROLE_TIMEOUT => 0.5 };

# A worker prints "-" for an error without a SQLSTATE.
my $OUTAGE = qr/\A(?:-|08...|57...|53300)\z/;
my $DISCONNECTED = qr/\A(?:-|08...|57P0[125])\z/;
my $TIMED_OUT = qr/\A(?:-|08...|57P03)\z/;

sub new
{
	my ($class, $site) = @_;
	my $self = bless { site => $site, is_hit => {}, was_hit => {} }, $class;
	$self->observe;
	return $self;
}

sub begin_fault
{
	my ($self, $fault, @workers) = @_;
	my $hits_all = $fault->{hits_all} || any { $fault->{down}{ $_->name } } $self->{site}->members;
	$self->{is_denied} = { map { ($_->{name} => 1) } @{ $fault->{denies} // [] } };
	for my $worker (@workers)
	{
		next if !$hits_all && !any { $worker->{needs}{$_} } keys %{ $fault->{down} };
		$self->{is_hit}{ $worker->{name} } = 1;
		$self->{was_hit}{ $worker->{name} } = 1;
	}
	return;
}

# The workers have come to rest.
sub end_fault { my ($self) = @_; $self->{$_} = {} for qw(is_hit is_denied); return }

# Record what has happened since the last call, in the jobs that have run meanwhile.
sub observe
{
	my ($self, @jobs) = @_;
	my $term = $self->{site}->sql('SELECT term FROM quorum.status');
	for my $job (@jobs)
	{
		my $name = $job->{worker}{name};
		$job->{met_election} ||= $term != $self->{term};
		$job->{met_fault} ||= $self->{is_hit}{$name};
		$job->{met_denial} ||= $self->{is_denied}{$name};
		$job->{follows_fault} = $self->{was_hit}{$name};
		$job->{seconds} = now() - $job->{began};
	}
	$self->{term} = $term;
	return;
}

sub explains
{
	my ($job, $state) = @_;
	my $surroundings = $job->{worker}{text};
	return 0 if $state !~ $OUTAGE;
	return 1 if $job->{met_fault};
	return 1 if $job->{met_election} && $state =~ $TIMED_OUT;

	# A pool can keep a connection that an earlier fault has broken, and the server can end an idle one.
	return 1
	  if $state =~ $DISCONNECTED && ($job->{follows_fault} || $surroundings =~ /session_timeout/);

	# A timeout needs its time.  "seconds" is an upper bound, so a slow machine fails no job here.
	return 0 if $job->{seconds} < ROLE_TIMEOUT;
	return scalar($surroundings =~ /statement_timeout/) if $state eq '57014';
	return 0 if $state !~ $TIMED_OUT;
	return $job->{seconds} >= LIBRARY_TIMEOUT
	  || scalar($surroundings =~ /request_timeout = '500ms'/);
}

1;
