# Fleet::Site - what the workers connect to: three members, PgBouncer and a proxy, with their gauges.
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
use Fleet::Gauge;
use Hosts;

use constant { POOLER_PORT => 6432, PASSWORD => 'only-for-this-test' };

# The machines are small, so that filling them is cheap.
sub new
{
	my ($class) = @_;
	my $bed = Hosts->new(volatile_disks => 1);
	$bed->add("n$_")->set_size(2) for 1 .. 3;
	my @members = $bed->cluster(3);
	my $proxy = make_proxy($bed->add('proxy'), @members);

	# The test's own sessions outlast the timeouts that it sets.
	$_->sql('ALTER ROLE postgres SET idle_session_timeout = 0') for @members, $proxy;
	Psql::keep_all_sessions();
	return bless {
		bed => $bed,
		members => \@members,
		sound => [@members],    # those that the test can ask
		crowds => { map { $_->name => Fleet::Crowd->new($_) } @members },
		gauges => { map { $_->name => Fleet::Gauge->of_member($_) } @members },
		login_gauge => Fleet::Gauge->of_logins($proxy)
	}, $class;
}

# It has an ordinary login on the members, and a synchronous standby that never answers.
sub make_proxy
{
	my ($host, @members) = @_;
	$_->sql("CREATE ROLE app_proxy LOGIN PASSWORD '${\ PASSWORD}' IN ROLE quorum_writer")
	  for @members;
	$host->make_proxy(@members);
	$host->must("echo '*:*:*:app_proxy:${\ PASSWORD}' >>~/.pgpass", user => 'postgres');
	my $list = $host->sql('SHOW pg_quorum.proxy_for') =~ s/tester/app_proxy/gr;
	$host->append_conf(<<"CONF");
pg_quorum.proxy_for = '$list'
max_connections = 200
synchronous_standby_names = absent
synchronous_commit = local
CONF
	$host->must([ qw(pg_ctl stop -D), $host->data_dir ], user => 'postgres');
	$host->start_server;
	$host->sql('CREATE TABLE orders ()');
	return $host;
}

sub members { my ($self) = @_; return @{ $self->{members} } }
sub host { my ($self, $name) = @_; return $self->{bed}->host($name) // $self->{bed}->add($name) }

sub proxy { my ($self) = @_; return $self->host('proxy') }

# The member that a fault hits
sub victim
{
	my ($self, $dice) = @_;
	return $dice->chance(0.5) ? $self->{bed}->leader : $dice->one_of($self->members);
}

sub await_voters
{
	my ($self) = @_;
	my $statement = 'SELECT count(*), count(*) FILTER (WHERE is_learner) FROM quorum.members';
	for my $host ($self->members)
	{
		$self->{bed}
		  ->wait_until('three voters', sub { ($host->try_sql($statement) // '') eq '3|0' })
		  or croak $host->name . ' does not know the others';
	}
	return;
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
