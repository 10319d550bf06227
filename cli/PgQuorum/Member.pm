# PgQuorum::Member - a member on this machine: a PostgreSQL instance of its own.
#
# Its description and its certificates are in a folder that bears its name, below
# /etc/pg_quorum, or below ~/.pg_quorum for a user who is not root.  Where Debian's
# tools for clusters are installed, root uses them, so that the instance starts with
# the machine and appears in pg_lsclusters.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member.pm

package PgQuorum::Member;

use strict;
use warnings;
use File::Path qw(make_path remove_tree);
use File::Spec;
use FindBin;
use IO::Socket::INET;
use PgQuorum::Common;

use constant DEFAULT_PORT => 5440;

# Settings for an instance that does nothing else.
my %settings = (
	shared_preload_libraries => 'pg_quorum',
	shared_buffers           => '32MB',
	max_wal_size             => '512MB',
	wal_compression          => 'on',
	authentication_timeout   => '10s',
	autovacuum_naptime       => '5min',
	jit                      => 'off',
	ssl                      => 'on');

sub home { return $ENV{PG_QUORUM_HOME} // ($> == 0 ? '/etc/pg_quorum' : (getpwuid($>))[7] . '/.pg_quorum') }
sub names { return sort map { m{([^/]+)/member$} } glob(home() . '/*/member') }

# The member with this name, or the only one.
sub find
{
	my ($class, $name) = @_;
	my @names = names();
	if (!defined $name)
	{
		fail('there is no member on this machine', 'Create one with "pg_quorum create" or "pg_quorum join".') unless @names;
		fail('there are several members on this machine: ' . join(', ', @names), 'Choose one with --name.') if @names > 1;
		$name = $names[0];
	}
	fail("there is no member \"$name\" on this machine") unless grep { $_ eq $name } @names;
	my $self = bless { name => $name }, $class;
	for (split(/\n/, read_file($self->file('member'))))
	{
		$self->{$1} = $2 if /^(\w+) = (.*)$/;
	}
	return $self;
}

# The description of a new member.  Nothing is written before save().
sub describe
{
	my ($class, %what) = @_;
	my $self = bless {%what}, $class;
	$self->{bin} //= newest_postgres();
	($self->{version}) = run(undef, undef, "$self->{bin}/postgres", '--version') =~ /\) (\d+)/;
	if ($> == 0)
	{
		$self->{user} = 'postgres';
		fail('the user "postgres" does not exist', 'Install PostgreSQL first.') unless defined getpwnam('postgres');
		# the units of systemd do not accept a hyphen
		$self->{cluster} = 'quorum_' . $self->{name} =~ s/\W/_/gr if -x '/usr/bin/pg_createcluster' && $self->{bin} =~ m{^/usr/lib/postgresql/};
	}
	else { $self->{user} = getpwuid($>) }
	$self->{data} //= $self->{cluster} ? "/var/lib/postgresql/$self->{version}/$self->{cluster}" :
	  $> == 0 ? "/var/lib/pg_quorum/$self->{name}" : $self->file('data');
	$self->{data} = File::Spec->rel2abs($self->{data});
	return $self;
}

sub newest_postgres
{
	my @found = sort { ($b =~ m{(\d+)/bin$})[0] <=> ($a =~ m{(\d+)/bin$})[0] }
	  grep { has_extension($_) } map { m{(.*)/postgres$} } glob('/usr/lib/postgresql/*/bin/postgres /usr/pgsql-*/bin/postgres');
	my ($path) = grep { -x "$_/postgres" } split(/:/, $ENV{PATH});
	fail('no PostgreSQL with pg_quorum was found', 'Install the package postgresql-NN-quorum, or name the folder of its programs with --bin.')
	  unless @found || $path;
	return $found[0] // $path;
}

sub has_extension
{
	my ($bin) = @_;
	my ($status, $folder) = capture(undef, undef, "$bin/pg_config", '--pkglibdir');
	($folder) = map { "$_/../lib" } $bin if $status != 0;
	chomp $folder;
	return -e "$folder/pg_quorum.so";
}

sub file { my ($self, $name) = @_; return home() . "/$self->{name}/$name" }

# Save the description of a member that is going to be made.  From then on its data
# folder belongs to it, so that must not have other contents.
sub save
{
	my ($self) = @_;
	# PostgreSQL starts if it can use one of several addresses, here perhaps only IPv6
	IO::Socket::INET->new(LocalAddr => '0.0.0.0', LocalPort => $self->{port}, Listen => 1, ReuseAddr => 1)
	  or fail("port $self->{port} cannot be used: $!", 'Choose another one with --port.');
	fail("folder \"$self->{data}\" is not empty", 'Name a folder that does not exist yet with --data.')
	  if -d $self->{data} && run(undef, undef, 'ls', '-A', $self->{data}) ne '';
	make_path($self->file(''), { mode => 0755 });
	write_file($self->file('member'), join('', map { "$_ = $self->{$_}\n" } grep { defined $self->{$_} } qw(address port version bin user cluster data)), 0644);
	return;
}

sub exists { my ($self) = @_; return -e "$self->{data}/PG_VERSION" }

# Was make() interrupted after initdb?
sub lacks_settings { my ($self) = @_; return $self->exists && -e $self->file('unfinished') }

sub config_folder { my ($self) = @_; return $self->{cluster} ? "/etc/postgresql/$self->{version}/$self->{cluster}" : $self->{data} }
sub socket_folder { my ($self) = @_; return $self->{cluster} ? '/var/run/postgresql' : $self->{data} }

# The address that the other members use
sub conninfo { my ($self) = @_; return "host=$self->{address} port=$self->{port}" }

# A value in SQL, and in a file of settings, where a backslash begins an escape
sub quote { my ($value) = @_; return "'" . $value =~ s/'/''/gr . "'" }
sub quote_setting { my ($value) = @_; return quote($value =~ s/\\/\\\\/gr) }

# Make the instance, with these settings of pg_quorum.
sub make
{
	my ($self, %own) = @_;
	write_file($self->file('unfinished'), '', 0644);
	# it may have been started with the machine, without its settings
	$self->exists ? $self->stop : $self->initdb;
	$self->configure(%own);
	$self->start_with_machine if !$self->{cluster} && $> == 0 && -d '/run/systemd/system';
	unlink($self->file('unfinished')) or fail('could not remove "' . $self->file('unfinished') . "\": $!");
	return;
}

sub initdb
{
	my ($self) = @_;
	if ($self->{cluster})
	{
		run(undef, undef, 'pg_createcluster', '--port', $self->{port}, '--datadir', $self->{data}, $self->{version}, $self->{cluster}, '--',
			'--locale=C.UTF-8', '--encoding=UTF8', '--data-checksums');
	}
	else
	{
		make_path($self->{data}, { mode => 0700, owner => $self->{user} });
		run($self->{user}, undef, "$self->{bin}/initdb", '-D', $self->{data}, '-U', 'postgres', '--no-locale', '--encoding=UTF8',
			'--data-checksums', '--auth=peer');
	}
	return;
}

sub unit { my ($self) = @_; return "pg_quorum-$self->{name}.service" }

# Let systemd start and stop the member.  Debian's clusters have units already.
sub start_with_machine
{
	my ($self) = @_;
	my $program = "$FindBin::RealBin/$FindBin::Script";
	write_file('/etc/systemd/system/' . $self->unit, <<"UNIT", 0644);
[Unit]
Description=Member $self->{name} of a pg_quorum cluster
After=network-online.target
Wants=network-online.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=$program start --name $self->{name}
ExecStop=$program stop --name $self->{name}

[Install]
WantedBy=multi-user.target
UNIT
	run(undef, undef, 'systemctl', 'enable', $self->unit);
	# systemd stops only what it has started.  If this fails, start() says why.
	capture(undef, undef, 'systemctl', 'start', $self->unit);
	return;
}

# Write the settings and the rules for logins.
sub configure
{
	my ($self, %own) = @_;
	my $folder = $self->config_folder;
	my %all = (
		%settings, %own,
		port             => $self->{port},
		listen_addresses => '*',
		unix_socket_directories => $self->socket_folder,
		ssl_ca_file      => $self->file('tls/ca.crt'),
		ssl_cert_file    => $self->file('tls/member.crt'),
		ssl_key_file     => $self->file('tls/member.key'),
		'pg_quorum.member_name'   => $self->{name},
		'pg_quorum.peer_conninfo' => 'user=quorum_peer sslmode=verify-full sslrootcert=' . $self->file('tls/ca.crt')
		  . ' sslcert=' . $self->file('tls/member.crt') . ' sslkey=' . $self->file('tls/member.key'));
	write_file("$folder/pg_quorum.conf", "# Written by pg_quorum when it created this member.\n"
		  . join('', map { "$_ = " . quote_setting($all{$_}) . "\n" } sort keys %all), 0644, $self->{user});
	my $main = read_file("$folder/postgresql.conf", $self->{user});
	write_file("$folder/postgresql.conf", "$main\ninclude = 'pg_quorum.conf'\n", 0644, $self->{user})
	  unless $main =~ /^include = 'pg_quorum.conf'/m;
	my $map = $self->{user} eq 'postgres' ? '' : ' map=owner';
	write_file("$folder/pg_ident.conf", "owner $self->{user} postgres\n", 0640, $self->{user}) if $map;
	write_file("$folder/pg_hba.conf", <<"HBA", 0640, $self->{user});
# type   database  user         address  method
local    all       postgres              peer$map
local    all       all                   peer
# the other members, by their certificate
hostssl  all       quorum_peer  all      cert
# new members, by the token that "pg_quorum token" has made
hostssl  postgres  quorum_join  all      scram-sha-256
# applications
hostssl  all       all          all      scram-sha-256
HBA
	return;
}

sub is_running
{
	my ($self) = @_;
	return (capture($self->{user}, undef, "$self->{bin}/pg_ctl", '-D', $self->{data}, 'status'))[0] == 0;
}

sub control
{
	my ($self, $action) = @_;
	# options for pg_ctl would make it bypass systemd
	return run(undef, undef, 'pg_ctlcluster', $self->{version}, $self->{cluster}, $action) if $self->{cluster};
	return run($self->{user}, undef, "$self->{bin}/pg_ctl", '-D', $self->{data}, '-l', "$self->{data}/server.log", '-w', '-m', 'fast', $action);
}

sub start
{
	my ($self) = @_;
	return if $self->is_running;
	$self->control('start');
	# Debian's unit ignores the exit status of the program that starts the server
	$self->is_running or fail("member \"$self->{name}\" has not started", 'See the log of its server.');
	return;
}

sub stop { my ($self) = @_; $self->control('stop') if $self->is_running; return }

# psql as the superuser, for a person
sub interactive_psql
{
	my ($self, @options) = @_;
	return ("$self->{bin}/psql", '-h', $self->socket_folder, '-p', $self->{port}, '-U', 'postgres', '-d', 'postgres', @options);
}

# The same for this program.  Its queries must not find functions that others have created.
sub psql
{
	my ($self, @options) = @_;
	return $self->interactive_psql('-X', '-q', '-v', 'ON_ERROR_STOP=1', '-d', 'dbname=postgres options=-csearch_path=pg_catalog', @options);
}

# Execute SQL as the superuser, with these options of psql.  Returns what capture() does.
sub execute
{
	my ($self, $sql, @options) = @_;
	$sql = REQUIRE_EXTENSION . $sql if $sql =~ /\bquorum\./;
	return capture($self->{user}, $sql, $self->psql(@options));
}

# The same for a plain result.  Returns undef if it failed.
sub try_sql
{
	my ($self, $sql) = @_;
	my ($status, $output) = $self->execute($sql, '-A', '-t');
	chomp $output;
	return $status == 0 ? $output : undef;
}

sub sql
{
	my ($self, $sql) = @_;
	my ($status, $output) = $self->execute($sql, '-A', '-t');
	chomp $output;
	fail('a query failed', $output) unless $status == 0;
	return $output;
}

# Create the extension, and wait until the member takes part in its cluster.  With
# temporary tables, every role could take all of the member's shared buffers.
sub settle
{
	my ($self) = @_;
	$self->sql('CREATE EXTENSION IF NOT EXISTS pg_quorum; ALTER ROLE quorum_peer LOGIN;
		REVOKE TEMPORARY ON DATABASE postgres FROM PUBLIC');
	wait_for(60, sub { ($self->try_sql('SELECT leader IS NOT NULL FROM quorum.status') // '') eq 't' })
	  or fail('the member has not found a leader within a minute', $self->try_sql('SELECT reason FROM quorum.status') || 'Run "pg_quorum doctor".');
	return;
}

# Has the cluster given this member a vote?  It waits for that as long as a small store
# takes.
sub has_vote
{
	my ($self) = @_;
	return wait_for(20, sub { ($self->try_sql('SELECT NOT is_learner FROM quorum.members WHERE is_self') // '') eq 't' });
}

# Remove the member.  A folder without an instance is not its own, and stays.
sub remove
{
	my ($self) = @_;
	if ($self->{cluster}) { run(undef, undef, 'pg_dropcluster', '--stop', $self->{version}, $self->{cluster}) if $self->exists }
	else
	{
		if ($self->exists)
		{
			$self->stop;
			run($self->{user}, undef, 'find', $self->{data}, '-mindepth', 1, '-delete');
		}
		rmdir($self->{data});
		if (-e '/etc/systemd/system/' . $self->unit)
		{
			run(undef, undef, 'systemctl', 'disable', $self->unit);
			unlink('/etc/systemd/system/' . $self->unit);
		}
	}
	remove_tree($self->file(''));
	return;
}

1;
