# Fleet::Site - what the workers connect to: three members, PgBouncer and a proxy.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Site.pm

package Fleet::Site;

use strict;
use warnings;
use Carp;
use Fleet::Crowd;
use Hosts;

use constant { POOLER_PORT => 6432, PASSWORD => 'only-for-this-test' };

# The machines are small, so that filling them is cheap.
sub new
{
	my ($class) = @_;
	my $bed = Hosts->new;
	$bed->add("n$_")->set_size(2) for 1 .. 3;
	my @members = $bed->cluster(3);
	Psql::keep_all_sessions();
	return bless {
		bed => $bed,
		members => \@members,
		sound => [@members],    # those that the test can ask
		crowds => { map { $_->name => Fleet::Crowd->new($_) } @members }
	}, $class;
}

sub members { my ($self) = @_; return @{ $self->{members} } }
sub host { my ($self, $name) = @_; return $self->{bed}->host($name) // $self->{bed}->add($name) }

sub proxy
{
	my ($self) = @_;
	my $host = $self->host('proxy');
	$host->make_proxy($self->members) if !$host->{proxy};
	return $host;
}

# A statement that may be repeated
sub sql
{
	my ($self, $statement) = @_;
	my ($status, $output, $errors);
	$self->{bed}->wait_until(
		'an answer',
		sub {
			($status, $output, $errors) = $self->{sound}[0]->psql($statement, timeout => 30);
			$status == 0;
		}) or croak "$statement: $errors";
	return $output;
}

# Each member is two of its databases, such as n1_transaction and n1_session.
sub configure_pooler
{
	my ($self, $pool_size, @roles) = @_;
	my $host = $self->host('pooler');
	my $databases = '';
	for my $member ($self->members)
	{
		my $server = 'host=' . $member->address . ' port=' . $member->port . ' dbname=postgres';
		$databases .= $member->name . "_$_\n"
		  for "transaction = $server pool_mode=transaction pool_size=$pool_size",
		  "session = $server";
	}
	$host->write_file('/srv/roles', join('', map { qq{"$_" "${\ PASSWORD}"\n} } @roles));
	$host->write_file('/srv/pgbouncer.ini', <<"INI");
[databases]
$databases
[pgbouncer]
listen_addr = *
listen_port = ${\ POOLER_PORT}
unix_socket_dir =
logfile = /var/log/postgresql/pgbouncer.log
auth_type = md5
auth_file = /srv/roles
ignore_startup_parameters = options, extra_float_digits, statement_timeout, lock_timeout, idle_in_transaction_session_timeout, search_path
server_tls_sslmode = require
server_login_retry = 1
server_connect_timeout = 5
tcp_keepidle = 2
tcp_keepintvl = 2
INI
	chmod(oct(644), map { $host->path("/srv/$_") } qw(roles pgbouncer.ini));
	return;
}

sub start_pooler
{
	my ($self) = @_;
	$self->{pooler} = $self->host('pooler')
	  ->start([ 'pgbouncer', '/srv/pgbouncer.ini' ], user => 'postgres', merge => 1);
	$self->{pooler}->hear(qr/process up/) or croak 'PgBouncer has not started';
	return;
}

sub stop_pooler
{
	my ($self) = @_;
	(delete $self->{pooler})->stop('KILL') if $self->{pooler};
	return;
}

1;
