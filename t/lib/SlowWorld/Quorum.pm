# SlowWorld::Quorum - three members that the command has made, with its settings.
#
# SlowWorld::Etcd has the same methods.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/SlowWorld/Quorum.pm

package SlowWorld::Quorum;

use strict;
use warnings;
use HostServers 'pg_ctl';
use Hosts::System 'write_file';

sub new
{
	my ($class, $bed, @hosts) = @_;
	my ($first, @others) = @hosts;
	my $serve = sub { ('--client-url', 'https://' . $_[0]->address . ':2379', '--anonymous') };
	$first->create($serve->($first));
	$_->join_cluster($first, $serve->($_)) for @others;
	my $authority = "$bed->{folder}/ca.crt";
	write_file($authority, $first->read_file('/etc/pg_quorum/' . $first->name . '/tls/ca.crt'));
	return bless { hosts => \@hosts, authority => $authority }, $class;
}

# The first argument of test/etcd/tenants
sub authority { my ($self) = @_; return $self->{authority} }

sub peer_port { my ($self) = @_; return $self->{hosts}[0]->port }

sub start { my ($self, $host) = @_; return pg_ctl($host, 'start') }

sub logs
{
	my ($self) = @_;
	return join('', map { $_->server_log } @{ $self->{hosts} });
}

# How many snapshots the members have begun to send
sub snapshots { my ($self) = @_; return scalar(() = $self->logs =~ /streaming the state/g) }

# The lines of the logs that tell of a process that has failed by itself
sub crashes
{
	my ($self) = @_;
	return $self->logs =~ /^.*(?:TRAP:|PANIC:|terminated by signal (?!9\b)).*/mg;
}

1;
