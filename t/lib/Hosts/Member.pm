# Hosts::Member - the command pg_quorum and SQL on a host; a part of Hosts::Host.
#
# A member has the name of its host.  Besides what the command makes, it gets the
# superuser "tester" with the password "tester", for sessions from other hosts.
#
# The programs are those of PG_BIN or PG_CONFIG, and the command is that of this
# tree, or of the folder PGQ_CLI_DIR.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Member.pm

package Hosts::Member;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use File::Basename 'dirname';
use Hosts::System;
use Psql;

my $cli = $ENV{PGQ_CLI_DIR} // abs_path(dirname(__FILE__) . '/../../../cli');
my $bin = $ENV{PG_BIN};

# The folder of PostgreSQL's programs.
sub bin
{
	return $bin //= Hosts::System::must($ENV{PG_CONFIG} // 'pg_config', '--bindir') =~ s/\n//r;
}

# From now on all hosts have the programs and the command of a release of Releases.pm.
sub use_release
{
	my ($release) = @_;
	($cli, $bin) = ("$release->{source}/cli", "$release->{postgres}/bin");
	return;
}

# What comes first in the PATH of a host.
sub folders { return ($cli, bin()) }

# Run the command as root; returns its output, and dies if it fails.
sub pg_quorum { my ($self, @arguments) = @_; return $self->must([ 'pg_quorum', @arguments ]) }

sub token { my ($self) = @_; return ($self->pg_quorum('token') =~ /(\S+)\s*\z/)[0] }

# What the other members dial
sub member_address
{
	my ($self) = @_;
	return $self->{bed}{by_name} ? $self->dns_name : $self->address;
}

# The options that "create" and "join" need.  Later ones override them.
# @options, after those for this host that they lack
sub own_options
{
	my ($self, @options) = @_;
	my %usual = ('--name' => $self->name, '--address' => $self->member_address, '--bin' => bin());
	delete @usual{@options};
	return (%usual{ sort keys %usual }, @options);
}

sub create
{
	my ($self, @options) = @_;

	# This saves the seconds of listening for survivors, which t/identity/survivors.pl tests.
	my $output = $self->pg_quorum(qw(create --force), $self->own_options(@options));
	$self->adopt_member;
	return $output;
}

# Join the cluster of the member on another host.
sub join_cluster
{
	my ($self, $other, @options) = @_;
	my $output = $self->must(
		[ 'pg_quorum', 'join', $self->own_options(@options), $other->member_file->{address} ],
		stdin => $other->token);
	$self->adopt_member;
	return $output;
}

# Let the bed know a member that the test has made with the command itself.
sub adopt_member
{
	my ($self) = @_;
	$self->{member} = $self->member_file;
	$self->add_tester;
	return;
}

sub add_tester
{
	my ($self) = @_;
	$self->sql(
		"SET client_min_messages = error; DROP ROLE IF EXISTS tester; CREATE ROLE tester SUPERUSER LOGIN PASSWORD 'tester'"
	);
	return;
}

# Make an application's server that is a proxy for the members on these hosts.  The
# methods below then mean that server.
sub make_proxy
{
	my ($self, @members) = @_;
	my $data = '/var/lib/postgresql/proxy';
	my $list = join('; ',
		map { 'host=' . $_->dns_name . ' port=' . $_->port . ' dbname=postgres user=tester' }
		  @members);
	$self->must(
		[
			qw(initdb --no-locale --encoding=UTF8 --auth-local=peer --auth-host=scram-sha-256 -D),
			$data
		],
		user => 'postgres');
	$self->must("umask 077; echo '*:*:*:tester:tester' >~/.pgpass", user => 'postgres');
	$self->{proxy} = { data => $data, port => 5432, user => 'postgres' };
	$self->append_file("$data/pg_hba.conf", "host all all all scram-sha-256\n");
	$self->append_conf(<<"CONF");
listen_addresses = '*'
port = 5432
unix_socket_directories = '$data'
shared_buffers = '32MB'
shared_preload_libraries = 'pg_quorum'
pg_quorum.proxy_for = '$list'
CONF
	$self->must([qw(sync -f /srv)]);
	$self->start_server;
	$self->sql('CREATE EXTENSION pg_quorum');
	$self->add_tester;
	return;
}

# Start the member or the proxy, if the host has one.
sub start_server
{
	my ($self) = @_;
	$self->pg_quorum('start') if $self->{member};
	$self->must([ qw(pg_ctl start -w -l /var/log/postgresql/proxy.log -D), $self->data_dir ],
		user => 'postgres')
	  if $self->{proxy};
	return;
}

# The command's description of the member, as a hash.
sub member_file
{
	my ($self) = @_;
	my $text = $self->read_file('/etc/pg_quorum/' . $self->name . '/member')
	  // croak $self->name . ' has no member';
	return { $text =~ /^(\w+) = (.*)$/mg };
}

sub member { my ($self) = @_; return $self->{member} // $self->{proxy} // $self->member_file }
sub port { my ($self) = @_; return $self->member->{port} }
sub data_dir { my ($self) = @_; return $self->member->{data} }

sub server_user { my ($self) = @_; return $self->member->{user} }

# The folder of postgresql.conf and pg_hba.conf.  An earlier release may have made one of Debian's
# clusters.
sub config_dir
{
	my ($self) = @_;
	my $member = $self->member;
	return $member->{cluster}
	  ? "/etc/postgresql/$member->{version}/$member->{cluster}"
	  : $member->{data};
}

# Add settings; they need a reload or a restart.
sub append_conf
{
	my ($self, $text) = @_;
	return $self->append_file($self->config_dir . '/postgresql.conf', "$text\n");
}

# The log of the member's server.
sub server_log
{
	my ($self) = @_;
	my $member = $self->member;
	return Hosts::System::read_file("$self->{logs}/postgresql/proxy.log") if $self->{proxy};
	return Hosts::System::read_file("$self->{logs}/server.log") if !$self->is_on;
	return $self->read_file("$member->{data}/server.log");
}

# Copy that log from the host's disk, which may hang, to the logs that outlast the bed.
sub save_log
{
	my ($self) = @_;
	return if !$self->{member};
	my $copy = 'timeout -s KILL 5 cp --no-preserve=mode "$0" "$1" 2>/dev/null';
	system('sh', '-c', $copy, $self->path($self->data_dir . '/server.log'),
		"$self->{logs}/server.log");
	return;
}

# How other hosts, and the test itself, reach the member.
sub conninfo
{
	my ($self) = @_;
	return
		'host='
	  . $self->address
	  . ' port='
	  . $self->port
	  . ' dbname=postgres user=tester password=tester';
}

# Where psql connects to from here.  "on" is another host or a conninfo; the default
# is this host's member, through its socket.
sub psql_target
{
	my ($self, $on) = @_;
	return $on->conninfo if ref $on;
	return $on // 'host='
	  . ($self->member->{cluster} ? '/run/postgresql' : $self->data_dir)
	  . ' port='
	  . $self->port
	  . ' dbname=postgres user=postgres';
}

# Only the server's user gets in through its socket.
sub psql_user { my ($self, $on) = @_; return defined $on ? 'postgres' : $self->server_user }

# The command and the options with which psql runs here.
sub psql_command
{
	my ($self, %args) = @_;
	return (
		[ qw(psql -X -q -A -t -w), @{ $args{options} // [] }, '-d', $self->psql_target($args{on}) ],
		user => $self->psql_user($args{on}),
		%args);
}

# Run SQL up to its first error.  Returns what run() does; errors have their SQLSTATE.
sub psql
{
	my ($self, $sql, %args) = @_;
	return $self->run(
		$self->psql_command(
			options => [qw(-v ON_ERROR_STOP=1 -v VERBOSITY=verbose)],
			%args, stdin => $sql)
	) if !Psql::takes($sql) || !$self->is_running || grep { !/^(?:on|timeout)$/ } keys %args;

	my $psql = Psql->of($self->psql_target($args{on}),
		$self->command(['psql'], user => $self->psql_user($args{on})));
	my ($status, @texts) =
	  $psql->run($sql, timeout => $args{timeout} // 300, VERBOSITY => 'verbose');
	return ($status // 137, @texts);
}

# The result of SQL; dies if it fails.
sub sql
{
	my ($self, $sql, %args) = @_;
	my ($status, $output, $errors) = $self->psql($sql, %args);
	croak $self->name . ": \"$sql\" ended with status $status: $errors" if $status != 0;
	return $output;
}

# The same, but undef if it fails or takes more than 20 seconds.
sub try_sql
{
	my ($self, $sql, %args) = @_;
	my ($status, $output) = $self->psql($sql, timeout => 20, %args);
	return $status == 0 ? $output : undef;
}

# A psql that stays open: a Hosts::Job, for query(), send_line() and hear().
sub session
{
	my ($self, %args) = @_;
	return $self->start(
		$self->psql_command(options => [qw(-v VERBOSITY=verbose)], %args, merge => 1));
}

1;
