# Fleet::Local - stands in for the host of a worker and for its job, where a test needs no faults of machines.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Local.pm

package Fleet::Local;

use strict;
use warnings;
use IPC::Run;

sub new
{
	my ($class, $name) = @_;
	return bless { name => $name, in => '', out => '', err => '' }, $class;
}
sub name { my ($self) = @_; return $self->{name} }

sub start
{
	my ($self, $command) = @_;
	$self->{run} =
	  IPC::Run::start($command, '<', \$self->{in}, '>', \$self->{out}, '2>', \$self->{err},
		IPC::Run::timeout(1200));
	return $self;
}

sub send_line { my ($self, $text) = @_; $self->{in} .= "$text\n"; return $self->{run}->pump_nb }

sub output_from
{
	my ($self, $offset) = @_;
	$self->{run}->pump_nb;
	return substr($self->{out}, $offset);
}
sub errors { my ($self) = @_; return $self->{err} }
sub stop { my ($self) = @_; return $self->{run}->kill_kill }

1;
