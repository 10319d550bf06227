# A session that locks rows of quorum.keys, for tests of how long such locks last.
#
#   my $holder = RowLocker->new($cluster, $node->connstr('postgres'))->lock_row('a');
#   is($other->probe('a'), 'locked');
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/RowLocker.pm

package RowLocker;

use strict;
use warnings;
use Carp;
use PostgreSQL::Test::Cluster;

# Start a proxy for one member.  The options are those of a node, and can name another release.
sub start_proxy
{
	my ($cluster, $name, $member, @options) = @_;
	my $proxy = PostgreSQL::Test::Cluster->new($name, @options);
	$proxy->init;
	$proxy->append_conf('postgresql.conf',
			"shared_preload_libraries = 'pg_quorum'\npg_quorum.proxy_for = '"
		  . $cluster->conninfo($member)
		  . "'");
	$proxy->start;
	$proxy->safe_psql('postgres', 'CREATE EXTENSION pg_quorum');
	return $proxy;
}

sub new
{
	my ($class, $cluster, $conninfo) = @_;
	my $session = $cluster->session_on($conninfo, '-v', 'VERBOSITY=sqlstate');
	my $self = bless { cluster => $cluster, session => $session }, $class;
	$self->run('SET pg_quorum.keys_consistency = linearizable');   # for servers of earlier releases
	return $self;
}

sub start
{
	my ($self, $statements) = @_;
	$self->{session}{out} = '';
	$self->{cluster}->send_to($self->{session}, "$statements;\n\\echo <done>");
	return $self;
}

sub is_done
{
	my ($self) = @_;
	$self->{session}{run}->pump_nb;
	return scalar($self->{session}{out} =~ /<done>/);
}

# The rows of the statements and the SQLSTATEs of their errors, in one line
sub result
{
	my ($self) = @_;
	$self->{cluster}->wait_until('the end of the statements', sub { $self->is_done }, 120);
	my @lines = split(/\n/, $self->{session}{out});
	$self->{warnings} = grep { /WARNING:/ } @lines;
	return join(' ', map { s/.*ERROR: +//r } grep { /\S/ && !/<done>|WARNING:/ } @lines);
}

sub run { my ($self, $statements) = @_; return $self->start($statements)->result }

# Begin a transaction that locks this row
sub lock_row
{
	my ($self, $key, $strength) = @_;
	$strength //= 'UPDATE';
	my $got = $self->run("BEGIN; SELECT key FROM quorum.keys WHERE key = '$key' FOR $strength");
	croak "row \"$key\" was not locked: $got" if $got ne $key;
	return $self;
}

# Is this row "locked" by others, or "free"?
sub probe
{
	my ($self, $key) = @_;
	my $got = $self->run("SELECT key FROM quorum.keys WHERE key = '$key' FOR UPDATE NOWAIT");
	$self->run('SELECT quorum.read_barrier()');    # which waits until the row is unlocked
	return $got eq $key ? 'free' : $got eq '55P03' ? 'locked' : $got;
}

sub await_free
{
	my ($self, $key) = @_;
	return $self->{cluster}
	  ->wait_until("the end of the lock on $key", sub { $self->probe($key) eq 'free' }, 120);
}

1;
