# SlowWorld::Faults - begins and ends the faults of a plan on one member.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/SlowWorld/Faults.pm

package SlowWorld::Faults;

use strict;
use warnings;

# The round has servers, record, hosts and dice.
sub reset_connection
{
	my ($round, $host) = @_;
	my $port = $round->{servers}->peer_port;
	my $list =
	  $host->must([ qw(ss -Htn state established), "( sport = :$port or dport = :$port )" ]);
	my $line = $round->{dice}->one_of(split(/\n/, $list)) // return;
	my (undef, undef, $own, $other) = split(' ', $line);
	$host->must([ qw(ss --kill -tn src), $own, 'dst', $other ]);
	return;
}

# Leadership goes to this member, or away from it if it leads.
sub move_leader
{
	my ($round, $host) = @_;
	my ($record, $hosts) = @{$round}{qw(record hosts)};
	my $leader = $record->await_leader;
	my ($successor) = grep { $hosts->[$_] == $host } 0 .. 2;
	$successor = ($leader + $round->{dice}->one_of(1, 2)) % 3 if $successor == $leader;
	$record->command('move', $leader, $record->id($successor));
	return;
}

# How each begins and ends.  The arguments are the round, the host and the amount.
my %FAULT = (
	slow_disk => [ sub { $_[1]->delay_flushes($_[2]) }, sub { $_[1]->delay_flushes(0) } ],
	stalled_disk => [ sub { $_[1]->stall_disk }, sub { $_[1]->resume_disk } ],
	narrow_link => [ sub { $_[1]->limit_bandwidth($_[2]) }, sub { $_[1]->limit_bandwidth(0) } ],

	# A round trip between two such hosts takes the amount.
	far => [ sub { $_[1]->delay($_[2] / 4) }, sub { $_[1]->delay(0) } ],
	down => [
		sub { $_[1]->kill_processes_of($_[1]{member} ? $_[1]->server_user : 'postgres') },
		sub { $_[0]{servers}->start($_[1]) }
	],
	reset => [ \&reset_connection, sub { } ],
	move => [ \&move_leader, sub { } ]);

sub begin
{
	my ($round, $name, $amount, @hosts) = @_;
	$FAULT{$name}[0]->($round, $_, $amount) for @hosts;
	return;
}

sub end
{
	my ($round, $name, @hosts) = @_;
	$FAULT{$name}[1]->($round, $_) for @hosts;
	return;
}

1;
