# Serving::Faults - the faults of one episode, and who can still dial whom.
#
#   my $faults = Serving::Faults->new($bed, $members, $dice);
#   $faults->begin('no_dial_out', $host);
#   $faults->are_linked($host, $other);
#   $faults->end;
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Serving/Faults.pm

package Serving::Faults;

use strict;
use warnings;

# Each function gets the object and its victims, and returns what it has drawn, in words.
#
#   many       it can have all members as victims
#   first      it restarts members or relies on what they have looked up, so no other fault precedes it
#   sidecars   it needs them
my %FAULT = (
	no_dial_out => { begin => \&no_dial_out },
	no_dial_in => { begin => \&no_dial_in },
	any_dials => { begin => \&any_dials },
	cut_off => { begin => \&cut_off },
	unheard => { begin => \&unheard },
	large_lost => { begin => \&large_lost },
	forgotten => { begin => \&forgotten, many => 1 },
	sidecar_stalls => { begin => \&sidecar_stalls, sidecars => 1 },
	sidecar_forgets => { begin => \&sidecar_forgets, sidecars => 1, many => 1 },
	moved => { begin => \&moved, first => 1 },
	no_names => { begin => \&no_names, first => 1, many => 1 },
	blind_restart => { begin => \&blind_restart, first => 1, many => 1 });

sub kinds { my @kinds = sort keys %FAULT; return @kinds }
sub needs_sidecars { my ($kind) = @_; return $FAULT{$kind}{sidecars} }
sub can_hit_all { my ($kind) = @_; return $FAULT{$kind}{many} }
sub comes_first { my ($kind) = @_; return $FAULT{$kind}{first} }

sub new
{
	my ($class, $bed, $members, $dice) = @_;
	return bless { bed => $bed, members => $members, dice => $dice, stalled => [] }, $class;
}

sub begin { my ($self, $kind, @victims) = @_; return $FAULT{$kind}{begin}->($self, @victims) }

# Stalled sidecars go on, so what they hold arrives late.
sub end
{
	my ($self) = @_;
	$self->{bed}->heal;
	$self->{bed}->answer_names;
	$_->signal('CONT') for @{ $self->{stalled} };
	return;
}

# Can two hosts dial each other, over a path that carries all packets?
sub are_linked
{
	my ($self, $one, $other) = @_;
	return !$self->{no_dial}{$one}{$other} && !$self->{no_dial}{$other}{$one};
}

sub others { my ($self, $host) = @_; return @{ $self->{bed}->others($host) } }

sub note_no_dial
{
	my ($self, $host, @others) = @_;
	$self->{no_dial}{$host}{$_} = 1 for @others;
	return;
}

sub note_no_link
{
	my ($self, $host) = @_;
	$self->note_no_dial($host, $self->others($host));
	$self->note_no_dial($_, $host) for $self->others($host);
	return;
}

# ---------------------------------------------------------------------------
# Firewalls
# ---------------------------------------------------------------------------

sub bar
{
	my ($self, $from, $to) = @_;
	my $how = $self->{dice}->one_of(qw(drop reject));
	$self->{bed}->bar($from, $to, $self->{members}->port, $how);
	$self->note_no_dial($from, $to);
	return $from->name . ' to ' . $to->name . ": $how";
}

sub no_dial_out
{
	my ($self, $victim) = @_;
	return map { $self->bar($victim, $_) } $self->others($victim);
}

sub no_dial_in
{
	my ($self, $victim) = @_;
	return map { $self->bar($_, $victim) } $self->others($victim);
}

sub any_dials
{
	my ($self) = @_;
	my @words;
	for my $from ($self->{members}->hosts)
	{
		push @words,
		  map { $self->bar($from, $_) } grep { $self->{dice}->chance(0.5) } $self->others($from);
	}
	return @words;
}

sub cut_off
{
	my ($self, $victim) = @_;
	$self->{bed}->isolate($victim);
	$self->note_no_link($victim);
	return;
}

# TCP's acknowledgements pass, so the victim hears the others.
sub unheard
{
	my ($self, $victim) = @_;
	$self->{bed}->drop($victim, [ $self->others($victim) ], only => 'data');
	$self->note_no_link($victim);
	return;
}

sub large_lost
{
	my ($self, $victim) = @_;
	my $way = $self->{dice}->one_of('from it', 'to it', 'both ways');
	my $others = [ $self->others($victim) ];
	$self->{bed}->drop($victim, $others, only => 'large') if $way ne 'to it';
	$self->{bed}->drop($others, $victim, only => 'large') if $way ne 'from it';
	$self->note_no_link($victim);
	return $way;
}

sub forgotten
{
	my ($self, @hosts) = @_;
	my @partner = @hosts == 1 ? $self->{dice}->one_of($self->others(@hosts)) : ();
	$self->{bed}->forget_connections([ @hosts, @partner ]);
	return map { 'with ' . $_->name } @partner;
}

# ---------------------------------------------------------------------------
# Sidecars
# ---------------------------------------------------------------------------

sub stall
{
	my ($self, @sidecars) = @_;
	$_->signal('STOP') for @sidecars;
	push @{ $self->{stalled} }, @sidecars;
	return;
}

# It acknowledges, and forwards nothing, also of new connections.
sub sidecar_stalls
{
	my ($self, $victim) = @_;
	$self->stall($victim->sidecar);
	$self->note_no_dial($victim, $self->others($victim));
	return;
}

# Only the existing connections are affected.
sub sidecar_forgets
{
	my ($self, @hosts) = @_;
	my @old = map { $_->sidecar } @hosts;
	$_->start_sidecar($self->{members}->port) for @hosts;
	$self->stall(@old);
	return;
}

# ---------------------------------------------------------------------------
# Names
# ---------------------------------------------------------------------------

sub moved
{
	my ($self, $victim) = @_;
	$self->{members}->move($victim);
	return 'to ' . $victim->address;
}

sub blind
{
	my ($self, @hosts) = @_;
	my $rejects = $self->{dice}->chance(0.5);
	$self->{bed}->silence_names(from => $_, reject => $rejects) for @hosts;
	return $rejects ? 'questions are rejected' : 'questions are lost';
}

# The connections break once.  A member has the addresses that it got last.
sub no_names
{
	my ($self, @hosts) = @_;
	my @words = $self->blind(@hosts);
	my $port = $self->{members}->port;
	$_->must([ qw(ss --kill -tn state established), "( sport = :$port or dport = :$port )" ])
	  for @hosts;
	return @words;
}

# A new start has no addresses of the others.
sub blind_restart
{
	my ($self, @hosts) = @_;
	my @words = $self->blind(@hosts);
	for my $host (@hosts)
	{
		$self->{members}->stop($host);
		$self->{members}->start($host);
		$self->note_no_dial($host, $self->others($host));
	}
	return @words;
}

1;
