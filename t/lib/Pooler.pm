# Pooler - PgBouncer in transaction mode in front of a server.
#
#   my $pooler = Pooler->start($port);       # the server's port on 127.0.0.1
#   local $ENV{PGPORT} = $pooler->port;
#   $pooler->restart;                        # ends all connections
#   $pooler->signal('STOP');                 # hangs until CONT
#
# It has two connections to the server, so that three clients must share them, or as
# many as a second argument says.  It admits the superuser and the role "app".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Pooler.pm

package Pooler;

use strict;
use warnings;
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Timeout 'happens_within';

sub start
{
	my ($class, $server, $connections) = @_;
	$connections //= 2;
	my $folder = PostgreSQL::Test::Utils::tempdir();
	my $self = bless { port => PostgreSQL::Test::Cluster::get_free_port(), folder => $folder }, $class;
	my $user = getpwuid($<);
	append_to_file("$folder/users", "\"$_\" \"\"\n") for $user, 'app';
	append_to_file("$folder/ini", <<"INI");
[databases]
* = host=127.0.0.1 port=$server
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = $self->{port}
unix_socket_dir =
auth_type = trust
auth_file = $folder/users
admin_users = $user
pool_mode = transaction
default_pool_size = $connections
INI
	return $self->restart;
}

sub restart
{
	my ($self) = @_;
	$self->{run}->kill_kill if $self->{run};
	$self->{run} = IPC::Run::start([ 'pgbouncer', "$self->{folder}/ini" ], '<', \undef,
		'>>', "$PostgreSQL::Test::Utils::log_path/pgbouncer.log", '2>&1');
	happens_within(30, sub { IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $self->{port}) }, first_pause => 0.1)
	  or die "pgbouncer does not listen\n";
	return $self;
}

sub signal { my ($self, $signal) = @_; $self->{run}->signal($signal); return }

sub port { return $_[0]{port} }

sub DESTROY { my ($self) = @_; $self->{run}->kill_kill if $self->{run}; return }

1;
