# Advice::Site - the servers of an application, set up with the text of the manual's pages.
#
#   n1 to n3   members, made by the command
#   db         the application's database, a proxy
#   app        the application's machine, with HAProxy, a PgBouncer in front of that, and one in
#              front of db
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Advice/Site.pm

package Advice::Site;

use strict;
use warnings;
use Advice::Client;
use Advice::Commands 'DRIVERS';
use Carp;
use Manual qw(section text_of);

use constant { FOLDER => Advice::Client::FOLDER, PASSWORD => 'secret', SECOND_POOLER => 6433 };

sub new
{
	my ($class, $bed) = @_;
	my $self = bless { bed => $bed, members => [ $bed->cluster(3) ], daemons => [] }, $class;
	my ($first) = $self->members;
	$first->must([ qw(pg_quorum role --password), $_ ], stdin => PASSWORD) for qw(app app_quorum);
	for my $driver (DRIVERS)
	{
		($self->{strings}{$driver}) =
		  $first->pg_quorum(qw(role app --driver), $driver) =~ /^ *(.*)\z/m;
	}
	$_->must([ qw(sh -ec), $self->block('HAProxy', 'sh') ]) for $self->members;
	$self->add_database;
	$self->add_application;
	return $self;
}

sub members { my ($self) = @_; return @{ $self->{members} } }
sub database { my ($self) = @_; return $self->{database} }
sub application { my ($self) = @_; return $self->{application} }

sub with_our_addresses
{
	my ($self, $text) = @_;
	return $text =~ s/10\.0\.1\.1(\d)/$self->{members}[$1]->address/ger;
}

# The code in this language under a heading of "Connect an application"
sub block
{
	my ($self, $heading, $language) = @_;
	my ($code) =
	  section(text_of('docs/use/connecting.md'), $heading) =~ /^```$language\n(.*?)^```$/ms
	  or croak "there is no code in $language under \"$heading\"";
	return $self->with_our_addresses($code);
}

# As behind a router, a dead machine is then silent, and not "unreachable".
sub add_host
{
	my ($self, $name) = @_;
	my $host = $self->{bed}->add($name);
	$host->must([ qw(ip neighbour replace dev eth0 nud permanent), $_->address, lladdr => $_->mac ])
	  for $self->members;
	return $host;
}

sub add_database
{
	my ($self) = @_;
	my $host = $self->{database} = $self->add_host('db');
	$host->make_proxy($self->members);
	my ($setting) = text_of('docs/reference/proxy.md') =~ /^ +(pg_quorum\.proxy_for = .*)/m;
	my ($passfile) = $setting =~ /passfile=([^;']+)/;
	$host->append_conf($self->with_our_addresses($setting));
	$host->write_file($passfile, '*:*:postgres:app_quorum:' . PASSWORD);
	$host->must("chown postgres $passfile && chmod 600 $passfile");
	$host->sql("CREATE ROLE app LOGIN PASSWORD '${\ PASSWORD}' IN ROLE quorum_writer");
	return;
}

sub add_application
{
	my ($self) = @_;
	my $host = $self->{application} = $self->add_host('app');

	# Its socket would be in /tmp, which all beds share.
	my $pooler = $self->block('PgBouncer', 'ini') . "unix_socket_dir =\n";
	my $database = 'host=' . $self->database->address . ' port=' . $self->database->port;
	my $second_pooler = $pooler =~ s/host=.*/$database/r =~ s/^server_tls.*\n//mgr;
	$second_pooler =~ s/listen_port = \K\d+/SECOND_POOLER/e;
	my %files = (
		'ca.crt' => $self->{members}[0]->read_file('/etc/pg_quorum/n1/tls/ca.crt'),
		'database.yml' => $self->block('ActiveRecord', 'yaml'),
		'haproxy.cfg' => $self->block('HAProxy', 'text'),
		'members.ini' => $pooler,
		'database.ini' => $second_pooler,
		'users.txt' => qq{"app" "${\ PASSWORD}"\n},
		pgpass => '*:*:*:app:' . PASSWORD);
	$host->must([ 'mkdir', FOLDER ]);
	$host->write_file(FOLDER . "/$_", $files{$_}) for keys %files;
	$host->must('cd ' . FOLDER . ' && chown -R postgres . && chmod 600 pgpass');

	# A driver that leaves a host only a millisecond would get by without a round trip.
	$host->delay(1);
	return;
}

sub stop_database
{
	my ($self) = @_;
	$self->database->must([ qw(pg_ctl stop -D), $self->database->data_dir ], user => 'postgres');
	return;
}

sub start_daemon
{
	my ($self, $port, $command) = @_;
	my $host = $self->application;
	my $job = $host->start('cd ' . FOLDER . " && exec $command", user => 'postgres', merge => 1);
	push(@{ $self->{daemons} }, $job);
	$self->{bed}->wait_until($command, sub { $host->must([ qw(ss -Hltn), "sport = :$port" ]) })
	  or croak $job->output;
	return;
}

sub daemon_logs
{
	my ($self) = @_;
	return map { $_->output } @{ $self->{daemons} };
}

# Start all between the application and the members anew, so that none remembers a failure.
sub restart_middle
{
	my ($self) = @_;
	$_->stop('KILL') for splice(@{ $self->{daemons} });
	$self->stop_database;
	$self->database->start_server;
	$self->start_daemon(5440, 'haproxy -db -f haproxy.cfg');
	$self->start_daemon(6432, 'pgbouncer members.ini');
	$self->start_daemon(SECOND_POOLER, 'pgbouncer database.ini');
	return;
}

# The connection string with which a driver takes one of the ways to the members
sub string
{
	my ($self, $driver, $way) = @_;
	my $printed = $self->{strings}{$driver};
	my $pooler = $self->block('PgBouncer', 'text') =~ s/\n//r;
	my %strings = (
		members => $printed,
		HAProxy => $printed =~ s{@\K[^/]+}{127.0.0.1:5440}r,
		PgBouncer => $pooler,
		proxy => $self->database->conninfo =~ s/user=.*/user=app/r,
		'PgBouncer and proxy' => $pooler =~ s/port=\K\d+/SECOND_POOLER/er);
	return $strings{$way} // croak "unknown way \"$way\"";
}

# Returns an Advice::Client.
sub start_client
{
	my ($self, $driver, $way, @command) = @_;
	my %env = (
		QUORUM => $self->string($driver, $way),
		DATABASE => $self->string('libpq', 'proxy'),
		$driver eq 'jdbc' ? (PGPASSFILE => FOLDER . '/pgpass') : (PGPASSWORD => PASSWORD));
	return Advice::Client->start($self->application, \%env, @command);
}

1;
