# SlowWorld::Record - commands the clients of test/etcd/tenants, and keeps what they have seen.
#
# Members are numbered from 0.  Times are seconds on the monotonic clock.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/SlowWorld/Record.pm

package SlowWorld::Record;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use Exporter 'import';
use File::Basename 'dirname';
use Hosts::Job;
use List::Util qw(first max min sum0 uniq);
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);
use Timeout 'wait_until';

our @EXPORT_OK = qw(now);

my $tenants = abs_path(dirname(__FILE__) . '/../../../test/etcd/tenants');

sub now { return clock_gettime(CLOCK_MONOTONIC) }

# The clients have the address of a host, but not its disk.
sub new
{
	my ($class, $client, $authority, @hosts) = @_;
	my @command = ($tenants, $authority, map { $_->address . ':2379' } @hosts);
	return bless {
		job => $client->from_here(sub { Hosts::Job->new(\@command) }),
		offset => 0,
		reigns => [ { since => now() } ],
		status => [],
		revisions => [],
		writes => [],
		leases => {}
	}, $class;
}

# ---------------------------------------------------------------------------
# Reading
# ---------------------------------------------------------------------------

# A member leads if it says so, and another agrees.  Returns its number and the term.
sub agreed_leader
{
	my ($self) = @_;
	my @answers = grep { $_ && $_->{leader} } @{ $self->{status} };
	for my $own (grep { $_->{leader} eq $_->{id} } @answers)
	{
		my @agreeing = grep { $_->{leader} eq $own->{id} && $_->{term} == $own->{term} } @answers;
		return @{$own}{qw(member term)} if @agreeing >= 2;
	}
	return;
}

sub take_status
{
	my ($self, $time, $member, @words) = @_;
	my %status = (member => $member);
	@status{qw(id term leader revision)} = @words;
	$self->{status}[$member] = \%status;
	$self->{ids}[$member] //= $status{id};
	push @{ $self->{revisions}[$member] }, [ $time, $status{revision} ] if @words;
	push @{ $self->{silences}[$member] }, $time unless @words;

	my ($leader, $term) = $self->agreed_leader;
	return if ($term // 0) == ($self->{reigns}[-1]{term} // 0);
	$self->{reigns}[-1]{until} = $time;
	push @{ $self->{reigns} }, { since => $time, leader => $leader, term => $term };
	return;
}

my %TAKE = (
	status => \&take_status,
	write => sub {
		my ($self, $time, $member, $began, @error) = @_;
		push @{ $self->{writes} },
		  { member => $member, began => $began, ended => $time, error => "@error" =~ s/^none$//r };
	},
	lease => sub {
		my ($self, $time, $key, $ttl, $began) = @_;
		$self->{leases}{$key} = { key => $key, ttl => $ttl, granted => $time, renewed => $began };
	},
	renewed => sub {
		my ($self, $time, $key, $sent) = @_;
		$self->{leases}{$key}{renewed} = $sent;
	},
	gone => sub { my ($self, $time, $key) = @_; $self->{leases}{$key}{gone} = $time },
	done => sub { my ($self, $time, $number, @result) = @_; $self->{results}{$number} = \@result });

# Take in what the clients have printed meanwhile.
sub update
{
	my ($self) = @_;
	croak 'the clients have ended: ' . $self->{job}->errors unless $self->{job}->is_running;
	my ($lines) = $self->{job}->output_from($self->{offset}) =~ /\A(.*\n)/s or return;
	$self->{offset} += length($lines);
	for my $line (split(/\n/, $lines))
	{
		my ($time, $kind, @words) = split(' ', $line);
		$TAKE{$kind}->($self, $time, @words);
	}
	return;
}

sub text { my ($self) = @_; return $self->{job}->output }

# The result of the condition, once the record fulfils it
sub await
{
	my ($self, $what, $condition) = @_;
	return wait_until($what, sub { $self->update; $condition->() }, 180)
	  // croak "waited in vain for $what";
}

# Returns the words of its result.
sub command
{
	my ($self, @words) = @_;
	my $number = ++$self->{commands};
	$self->{job}->send_line("$number @words");
	return @{ $self->await("the command \"@words\"", sub { $self->{results}{$number} }) };
}

# ---------------------------------------------------------------------------
# Questions
# ---------------------------------------------------------------------------

sub id { my ($self, $member) = @_; return $self->{ids}[$member] }

# The present { leader, term, since }; without a leader, only the last is defined.
sub reign { my ($self) = @_; return $self->{reigns}[-1] }

sub await_leader
{
	my ($self) = @_;
	return $self->await('a leader', sub { $self->reign->{term} && $self->reign })->{leader};
}

# Do all three name the same leader, in answers that came after this time?
sub all_agree
{
	my ($self, $since) = @_;
	return 0 if grep { !$self->{revisions}[$_] || $self->{revisions}[$_][-1][0] < $since } 0 .. 2;
	my @leaders = uniq(map { $_->{leader} // 0 } @{ $self->{status} });
	return @leaders == 1 && $leaders[0] && $self->reign->{term};
}

# The number of terms with a leader that began after this time
sub changes_of_leader
{
	my ($self, $since) = @_;
	my @reigns = grep { $_->{term} } @{ $self->{reigns} };
	my $before = max(0, map { $_->{term} } grep { $_->{since} <= $since } @reigns);
	return scalar(uniq(grep { $_ > $before } map { $_->{term} } @reigns));
}

sub seconds_without_leader
{
	my ($self, $from, $to) = @_;
	return sum0(
		map { max(0, min($to, $_->{until} // $to) - max($from, $_->{since})) }
		grep { !$_->{term} } @{ $self->{reigns} });
}

# The last revision that a member has shown up to this time
sub revision
{
	my ($self, $member, $time) = @_;
	my $sample = first { $_->[0] <= $time } reverse @{ $self->{revisions}[$member] };
	return $sample ? $sample->[1] : 0;
}

# Has a member left a question for its status unanswered between these times?
sub was_silent
{
	my ($self, $member, $from, $to) = @_;
	return scalar grep { $_ > $from && $_ < $to } @{ $self->{silences}[$member] // [] };
}

# The { began, ended, error } of the writes through a member that began after this time
sub writes
{
	my ($self, $member, $since) = @_;
	return grep { $_->{member} == $member && $_->{began} >= $since } @{ $self->{writes} };
}

# Each is { key, ttl, granted, renewed, gone }.  "renewed" is the start of the last
# grant or renewal that was answered.
sub leases { my ($self) = @_; return @{ $self->{leases} }{ sort keys %{ $self->{leases} } } }
sub lease { my ($self, $key) = @_; return $self->{leases}{$key} }

1;
