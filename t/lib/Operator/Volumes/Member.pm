# Operator::Volumes::Member - a member of a site: what was last seen of it, and what was done to it.
#
#   is_off     its machine is down
#   away       its volumes that are detached, as a hash
#   has_lost   a volume that it needs was emptied or brought back, and it has not served since
#   is_bare    its machine was reinstalled, and it has not served since
#   must_run   nothing has happened since its boot that would excuse a server that is down
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Volumes/Member.pm

package Operator::Volumes::Member;

use strict;
use warnings;
use parent 'Operator::Machine';
use JSON::XS;
use List::Util 'any';

sub new
{
	my ($class, $site, $name) = @_;
	return bless { site => $site, name => $name, held => {}, away => {}, must_run => 1 }, $class;
}

sub name { my ($self) = @_; return $self->{name} }
sub address { my ($self) = @_; return $self->{site}->address($self->name) }
sub authority { my ($self) = @_; return $self->{site}->authority($self->name) }
sub is_on { my ($self) = @_; return !$self->{is_off} }
sub run { my ($self, $line) = @_; return $self->{site}->run($self->name, $line) }

# The operator means each machine to have one, so its doctor is always asked.
sub has_member { return 1 }

sub sql
{
	my ($self, $sql) = @_;
	return $self->{site}->sql($self->name, "SET pg_quorum.request_timeout = '3s'; $sql");
}

sub volumes_away
{
	my ($self) = @_;
	my @volumes = sort keys %{ $self->{away} };
	return @volumes;
}

# Has its machine all that the member had?
sub is_intact
{
	my ($self) = @_;
	return 0 if $self->{has_lost} || $self->{is_bare};
	return !any { $self->{site}->is_needed($_) } $self->volumes_away;
}

sub lose_data
{
	my ($self) = @_;
	$self->{has_lost} = 1;
	$self->{held} = {};
	delete $self->{cluster};
	return;
}

sub look
{
	my ($self) = @_;
	delete @$self{qw(diagnosis serves)};
	return if !$self->is_on;
	my $diagnosis = $self->sql('SELECT quorum.diagnose()') // return;
	$self->{diagnosis} = JSON::XS->new->decode($diagnosis);
	$self->{cluster} = $self->says('cluster') || $self->{cluster};
	return;
}

sub in_words
{
	my ($self) = @_;
	return join(', ',
		$self->SUPER::in_words,
		$self->{has_lost} ? 'has lost data' : (),
		map { "without $_" } $self->volumes_away);
}

1;
