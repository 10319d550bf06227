# PgQuorum::Command::Drivers - the connection strings that "role" prints, in the syntax of each driver.
#
# A driver gets only the options that it knows: pgx and asyncpg would send any other to the server
# as a setting, which refuses the login.  The functions take a hash $login:
#
#   name      the role's name
#   method    "password" or "certificate"
#   servers   hashes with "host" and "port"; one of them may have "is_self"
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Drivers.pm

package PgQuorum::Command::Drivers;

use strict;
use warnings;
use List::Util qw(any first pairmap uniq);
use Socket qw(AF_INET6 inet_pton);
use URI::Escape 'uri_escape';
use PgQuorum::Base::Address;

use constant LEAVE_MEMBER => (options => '-c pg_quorum.require_leader=always');
use constant KEEPALIVES => (keepalives_idle => 2, keepalives_interval => 1);

my $SEE_MANUAL = 'see "Connect an application" in the manual.';
my $USE_HAPROXY = "To fail over, name HAProxy on the application's machine instead; $SEE_MANUAL";

# For each driver, the function that makes its string, and what its users must know
my %DRIVERS = (
	libpq => { string => \&for_libpq, notes => [] },
	jdbc => {
		string => \&for_jdbc,
		notes => ['Raise socketTimeout for calls that wait longer than 4 seconds.']
	},
	pgx => {
		string => \&for_pgx,
		notes => ["To notice a silent member, pgx needs a dialer; $SEE_MANUAL"]
	},
	asyncpg => {
		string => \&for_asyncpg,
		notes => [
			'asyncpg does not get past a host that is silent.',
			'asyncpg before 0.32 also stops at a member that is cut off from the others.',
			$USE_HAPROXY
		]
	},
	'node-postgres' => {
		string => \&for_node_postgres,
		notes => [
			'node-postgres takes one host, so this string names only one member.',
			$USE_HAPROXY,
			'Raise query_timeout for calls that wait longer than 5 seconds.'
		]
	});

sub string { my ($driver, $login) = @_; return $DRIVERS{$driver}{string}->($login) }
sub notes { my ($driver) = @_; return @{ $DRIVERS{$driver}{notes} } }

# The string without --driver.  Scripts pass it on to poolers, which refuse
# pg_quorum.require_leader.
sub plain_string
{
	my ($login) = @_;
	return keywords($login, connect_timeout => 5, tcp_user_timeout => 5000, KEEPALIVES);
}

# ---------------------------------------------------------------------------
# The two syntaxes.  Options are lists of names and values.
# ---------------------------------------------------------------------------

sub tls_options
{
	my ($login) = @_;
	my @options = (sslmode => 'verify-full', sslrootcert => 'ca.crt');
	return @options if $login->{method} ne 'certificate';
	return (@options, sslcert => "$login->{name}.crt", sslkey => "$login->{name}.key");
}

sub keywords
{
	my ($login, @options) = @_;
	my @hosts = map { $_->{host} } @{ $login->{servers} };
	my @ports = map { $_->{port} } @{ $login->{servers} };

	# libpq takes a single port for all hosts.
	@ports = ($ports[0]) if uniq(@ports) == 1;
	my @all = (
		host => join(',', @hosts),
		port => join(',', @ports),
		dbname => 'postgres',
		user => $login->{name},
		tls_options($login), @options);
	return join(' ', pairmap { $b =~ / / ? "$a='$b'" : "$a=$b" } @all);
}

sub escaped
{
	my ($text) = @_;
	return uri_escape($text, '^A-Za-z0-9_.,:-');
}

sub query
{
	my (@options) = @_;
	return join('&', pairmap { "$a=" . escaped($b) } @options);
}

sub host_list
{
	my (@servers) = @_;
	return join(',', map { PgQuorum::Base::Address::with_port($_->{host}, $_->{port}) } @servers);
}

sub url
{
	my ($login, $hosts, @options) = @_;
	my $user = escaped($login->{name});
	return "postgresql://$user\@$hosts/postgres?" . query(tls_options($login), @options);
}

# ---------------------------------------------------------------------------
# The drivers
# ---------------------------------------------------------------------------

# Some drivers on libpq, such as Ruby's, end the whole attempt at connect_timeout.  They go on to
# the next host only if the kernel gives up first.
sub for_libpq
{
	my ($login) = @_;
	my @timeouts = (connect_timeout => 5, tcp_user_timeout => 4000, KEEPALIVES);
	return keywords($login, @timeouts, LEAVE_MEMBER);
}

sub for_pgx
{
	my ($login) = @_;
	return keywords($login, connect_timeout => 3, LEAVE_MEMBER);
}

# JDBC compares a host with those of a certificate as text, and Java writes all eight groups.
sub in_javas_spelling
{
	my ($server) = @_;
	my $packed = inet_pton(AF_INET6, $server->{host}) // return $server;
	return { %$server, host => join(':', map { sprintf('%x', $_) } unpack('n8', $packed)) };
}

# All hosts share one connectTimeout, so a silent host must not always be the first.  It costs
# twice the socketTimeout, since Java waits again when it closes a connection with TLS.
sub for_jdbc
{
	my ($login) = @_;
	my $hosts = host_list(map { in_javas_spelling($_) } @{ $login->{servers} });
	my @options = (user => $login->{name}, tls_options($login));
	push(@options, pemKeyAlgorithm => 'EC') if $login->{method} eq 'certificate';
	push(@options, connectTimeout => 1, socketTimeout => 4, loadBalanceHosts => 'true');
	return "jdbc:postgresql://$hosts/postgres?" . query(@options, LEAVE_MEMBER);
}

# Python's parser of URLs refuses an IPv6 address in a list, so that goes into the query.
sub for_asyncpg
{
	my ($login) = @_;
	my $hosts = host_list(@{ $login->{servers} });
	my $has_ipv6 = any { $_->{host} =~ /:/ } @{ $login->{servers} };
	return $has_ipv6
	  ? url($login, '', host => $hosts, LEAVE_MEMBER)
	  : url($login, $hosts, LEAVE_MEMBER);
}

sub for_node_postgres
{
	my ($login) = @_;
	my @servers = @{ $login->{servers} };
	my $server = (first { $_->{is_self} } @servers) // $servers[0];
	return url($login, host_list($server), query_timeout => 5000, LEAVE_MEMBER);
}

1;
