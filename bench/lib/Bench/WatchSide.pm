# Bench::WatchSide - where the watchers of bench/watches are: on the leader of etcd, on that
# of pg_quorum, or on a proxy.  The writes always go to the leader.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/WatchSide.pm

package Bench::WatchSide;

use strict;
use warnings;
use Bench::Cluster;
use Bench::Common qw(wait_until);
use Bench::Generator;
use Bench::Usage;
use List::Util qw(sum0);

# The generators' sessions are recognized by this name.
use constant APPLICATION => 'generator';

# Takes "name", "cluster", and for a proxy "proxy".
sub new
{
	my ($class, %args) = @_;
	my $self = bless {%args}, $class;
	$self->{leader} = $self->{cluster}->leader or die "there is no leader\n";
	return $self;
}

sub name { my ($self) = @_; return $self->{name} }
sub has_sql { my ($self) = @_; return $self->{cluster}->isa('Bench::Quorum') }

# The server of the watchers: a cluster, and the number of its member
sub server
{
	my ($self) = @_;
	return $self->{proxy} ? ($self->{proxy}, 1) : @$self{qw(cluster leader)};
}

sub rest { my ($self) = @_; return $self->{cluster}->rest(60) }

# A busy disk may have cost the leadership.  A proxy names only the first leader, so that returns.
sub prepare
{
	my ($self) = @_;
	my $cluster = $self->{cluster};
	if (!$self->has_sql)
	{
		$self->{leader} = $cluster->leader or die "there is no leader\n";
	}
	elsif ($cluster->leader != $self->{leader})
	{
		$cluster->sql($self->{leader}, "SELECT quorum.move_leader('m$self->{leader}')");
	}
	$cluster->settle;
	$self->rest;
	return;
}

# All members, and the proxy
sub usage
{
	my ($self) = @_;
	return Bench::Usage->new(map { ($_ => 'servers') }
		  map { values %{ { $_->pids } } } $self->{cluster},
		$self->{proxy} // ());
}

# The command line of a generator.  Each watcher of etcd has a connection, as a session does.
sub command
{
	my ($self, %load) = @_;
	my ($server, $number) = $self->server;
	return Bench::Cluster::command_line(
		'grpcload',
		port => $server->client_port($number),
		connections => $load{clients},
		%load) unless $self->has_sql;
	return (
		'env',
		'PGAPPNAME=' . APPLICATION,
		Bench::Cluster::command_line(
			'sqlload',
			port => $server->port($number),
			'writer-port' => $self->{cluster}->port($self->{leader}),
			%load));
}

sub start { my ($self, %load) = @_; return Bench::Generator->start($self->command(%load)) }
sub fill { my ($self, %load) = @_; return $self->{cluster}->fill(%load) }

sub revision
{
	my ($self) = @_;
	return $self->{cluster}->post($self->{leader}, 'kv/range', { key => 'AA==' })
	  ->{header}{revision};
}

sub compact
{
	my ($self) = @_;
	$self->{cluster}->compact($self->{leader}, $self->revision)->();
	return;
}

# The process ids of the generators' sessions on the watchers' server
sub sessions
{
	my ($self) = @_;
	my ($server, $number) = $self->server;
	return split(
		' ',
		$server->sql(
			$number, "SELECT pid FROM pg_stat_activity WHERE application_name = '${\APPLICATION}'")
	);
}

sub await_end_of_sessions
{
	my ($self) = @_;
	wait_until(120, 'the end of the sessions', sub { my @left = $self->sessions; !@left })
	  if $self->has_sql;
	return;
}

# In bytes: the memory of the watchers' "server", and in SQL that of their "sessions" and the
# files of PostgreSQL's "queue"
sub footprint
{
	my ($self) = @_;
	my ($server, $number) = $self->server;
	my %bytes = (server => Bench::Usage->new({ $server->pids }->{$number} => 'server')->memory);
	return %bytes unless $self->has_sql;
	return (
		%bytes,
		sessions => Bench::Usage::memory_of($self->sessions),
		queue => sum0(map { -s || 0 } glob($server->data($number) . '/pg_notify/*')));
}

1;
