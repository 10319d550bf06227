# Fleet::Ways - when did a worker have no way to a majority?
#
# A way is a member that the worker can reach, at which it can log in, and which answers linearizable reads.
# The faults tell what they block.  All else is measured: elections, restarts, and stalls of the machine.
# test/libraries/README.md lists what counts.  A span is a list of two times.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Ways.pm

package Fleet::Ways;

use strict;
use warnings;
use Fleet::Worker 'now';
use List::Util qw(any max min sum0);

use constant {
	NEVER => 1e12,

	# A member whose gauge has no answer for longer did not serve in between.
	READ_GAP => 0.25,

	# The same for a worker, whose holders take a step five times a second
	STEP_INTERVAL => 0.2,
	STEP_GAP => 0.3,

	# A new connection and its first renewal: TCP, TLS, SCRAM, and the statements of a driver
	ROUND_TRIPS => 10,

	# Their work, in logins of the gauge.  These lack TLS, a first call of the extension, and a second hop.
	LOGINS => 3,

	# PgBouncer comes back to a server after server_login_retry, and after TCP has repeated its SYN.
	POOLER_DELAY => 3
};

sub new
{
	my ($class, $site) = @_;
	$_->take for values %{ $site->{gauges} }, $site->{login_gauge};
	return bless { site => $site, blocks => [], slowdowns => [], reads => {}, logins => [] },
	  $class;
}

sub begin
{
	my ($list, %fields) = @_;
	push @$list, my $entry = { %fields, span => [ now(), NEVER ] };
	return sub { $entry->{span}[1] = now(); return };
}

# From now on, some ways are blocked.  Returns the function that ends this.
#
#   hosts     ways that begin at one of these, pass it or end there; by default all
#   workers   only the ways of these
#   logins    connections that exist still work
sub block { my ($self, %fields) = @_; return begin($self->{blocks}, %fields) }

# The same for a host whose round trips take so many more seconds
sub slow_down
{
	my ($self, $host, $seconds) = @_;
	return begin($self->{slowdowns}, host => $host, seconds => $seconds);
}

sub read_on
{
	my ($self) = @_;
	my $site = $self->{site};
	push @{ $self->{reads}{$_} }, $site->{gauges}{$_}->take for keys %{ $site->{gauges} };
	push @{ $self->{logins} }, $site->{login_gauge}->take;
	return;
}

# A sentence for the log: the slower the machine is, the more the oracle excuses.
sub describe_logins
{
	my ($self) = @_;
	my @seconds = sort { $a <=> $b } map { $_->[1] - $_->[0] } @{ $self->{logins} };
	return sprintf('a login took %.2f s in the median, and %.2f s at most',
		map { $_ // 0 } @seconds[ @seconds / 2, -1 ]);
}

sub overlap
{
	my ($one, $other) = @_;
	my ($from, $to) = (max($one->[0], $other->[0]), min($one->[1], $other->[1]));
	return $from < $to ? [ $from, $to ] : ();
}

sub within
{
	my ($window, @spans) = @_;
	return map { overlap($window, $_) } @spans;
}

# The same times as spans that are in order and apart
sub union
{
	my (@spans) = @_;
	my @union;
	for my $span (sort { $a->[0] <=> $b->[0] } @spans)
	{
		push @union, [@$span] if !@union || $span->[0] > $union[-1][1];
		$union[-1][1] = max($union[-1][1], $span->[1]);
	}
	return @union;
}

# The times that are in each of these lists of spans
sub intersection
{
	my ($first, @others) = @_;
	my @common = @$first;
	for my $spans (@others)
	{
		@common = map { within($_, @$spans) } @common;
	}
	return @common;
}

# The spans between these times that are longer than the limit, also before the first and after the last
sub gaps
{
	my ($limit, @times) = @_;
	@times = (0, @times, NEVER);
	return grep { $_->[1] - $_->[0] > $limit } map { [ @times[ $_ - 1, $_ ] ] } 1 .. $#times;
}

# When a member did not serve, or PgBouncer may not have noticed yet that it does
sub outages
{
	my ($self, $member, $is_pooled) = @_;
	my @reads = @{ $self->{reads}{$member} };
	my @returns = grep { $is_pooled && $reads[$_][1] != $reads[ $_ - 1 ][1] } 1 .. $#reads;
	return gaps(READ_GAP, map { $_->[0] } @reads),
	  map { [ $reads[$_][0], $reads[$_][0] + POOLER_DELAY ] } @returns;
}

# When the way to one member was closed
sub closed
{
	my ($self, $worker, $member, $is_connected) = @_;
	my %passes = map { $_ => 1 } $worker->{host}->name, @{ $worker->{via} }, $member;
	my @blocks = grep {
			!($is_connected && $_->{logins})
		  && (!$_->{hosts} || any { $passes{ $_->name } } @{ $_->{hosts} })
		  && (!$_->{workers} || any { $_->{role} eq $worker->{role} } @{ $_->{workers} })
	} @{ $self->{blocks} };
	my $delay = $passes{pooler} ? POOLER_DELAY : 0;
	return $self->outages($member, $passes{pooler}),
	  map { [ $_->{span}[0], $_->{span}[1] + ($_->{logins} ? $delay : 0) ] } @blocks;
}

# The seconds that a new connection and a renewal can have taken in this window
sub login_seconds
{
	my ($self, $worker, $window, $round_trips) = @_;
	my $login =
	  max(0, map { $_->[1] - $_->[0] } grep { overlap($window, $_) } @{ $self->{logins} });
	my $round_trip = sum0(
		map { $_->{seconds} }
		  grep { $_->{host} == $worker->{host} && overlap($window, $_->{span}) }
		  @{ $self->{slowdowns} });
	return LOGINS * $login + $round_trips * $round_trip;
}

# Returns a function that gives the seconds without a way in a part of this window.  Those of the login
# after each outage count too, and one login counts in any case: the member in use may have failed.
#
# A worker that "is_connected" needs no login, but it may be any of its members that it uses.
sub meter
{
	my ($self, $worker, $window, $is_connected) = @_;
	my @closed = map { [ union(within($window, $self->closed($worker, $_, $is_connected))) ] }
	  @{ $worker->{reaches} };
	my @outages = $is_connected ? union(map { @$_ } @closed) : intersection(@closed);
	my @stalls = within($window,
		map { [ $_->[0] + STEP_INTERVAL, $_->[1] ] } gaps(STEP_GAP, $worker->signs_of_life));
	my $login = $self->login_seconds($worker, $window, $is_connected ? 2 : ROUND_TRIPS);
	return sub {
		my ($part) = @_;
		my @lost = map { [ $_->[0], $_->[1] + $login ] } within($part, @outages);
		return (@lost ? 0 : $login) +
		  sum0(map { $_->[1] - $_->[0] } union(within($part, @lost, @stalls)));
	};
}

# Has anything but a bar on logins ended or held up a connection in this window?
sub was_disturbed
{
	my ($self, $window) = @_;
	return any { !$_->{logins} && overlap($window, $_->{span}) } @{ $self->{blocks} };
}

1;
