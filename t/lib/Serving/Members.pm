# Serving::Members - members that know each other by name, each with its client.
#
# The setup is one of these:
#
#   created    by "pg_quorum create" and "join"
#   launched   by "pg_quorum etcd", with a peer certificate that has only names
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Serving/Members.pm

package Serving::Members;

use strict;
use warnings;
use Carp;
use Certificates 'issue_certificate';
use EtcdProcess 'member_flags';
use HTTP::Tiny;
use Hosts::System qw(read_file write_file);
use HostServers 'pg_ctl';
use Launched;
use Serving::Record;

use constant { CLIENT_URL => 'http://127.0.0.1:2379', DATA_DIR => '/srv/etcd', LEASE => 1 };

my %PORT = (created => 5440, launched => 2380);

# Arguments: bed, logs, size, setup, and sidecars, which is true if each host has one
sub new
{
	my ($class, %args) = @_;
	my $self = bless {%args}, $class;
	$self->{hosts} = [ map { $args{bed}->add("n$_", family => 4) } 1 .. $args{size} ];
	$_->start_sidecar($self->port) for $args{sidecars} ? $self->hosts : ();
	if ($self->is_launched) { $self->launch }
	else { $args{bed}->cluster($args{size}, '--client-url', CLIENT_URL, '--anonymous') }

	my $grant = sprintf('{"ID":%d,"TTL":86400}', LEASE);
	$args{bed}->wait_until(
		'a lease',
		sub { ask(($self->hosts)[0], POST => '/v3/lease/grant', $grant) =~ /"TTL"|already exists/ }
	) or croak 'the members grant no lease';
	$self->start_client($_) for $self->hosts;
	return $self;
}

sub hosts { my ($self) = @_; return @{ $self->{hosts} } }
sub is_launched { my ($self) = @_; return $self->{setup} eq 'launched' }
sub has_sidecars { my ($self) = @_; return $self->{sidecars} }

# That of PostgreSQL, which the members dial
sub port { my ($self) = @_; return $PORT{ $self->{setup} } }

# The body of the answer of a host's member, or the error
sub ask
{
	my ($host, $method, $path, $body) = @_;
	my $http = HTTP::Tiny->new(timeout => 10, no_proxy => '127.0.0.1');
	my %content = $body ? (content => $body) : ();
	return $host->from_here(sub { $http->request($method, CLIENT_URL . $path, \%content) })
	  ->{content};
}

# The hosts whose members say that they lead
sub leaders
{
	my ($self) = @_;
	return grep { ask($_, GET => '/metrics') =~ /^etcd_server_is_leader 1$/m } $self->hosts;
}

sub launch
{
	my ($self) = @_;
	my $folder = $self->{bed}{folder};
	my $names = join(',', map { 'DNS:' . $_->dns_name } $self->hosts);

	# "doctor" would warn of a short life.
	issue_certificate("$folder/ca", days => 3650);
	issue_certificate(
		"$folder/peer",
		issuer => "$folder/ca",
		days => 3650,
		extensions => ["subjectAltName=$names"]);
	for my $host ($self->hosts)
	{
		$host->write_file("/srv/$_", read_file("$folder/$_")) for qw(ca.crt peer.crt peer.key);
		$host->must('chown postgres /srv/peer.key && chmod 600 /srv/peer.key');
		$self->start($host);
	}
	$_->await_ready for values %{ $self->{launched} };
	return;
}

sub flags
{
	my ($self, $host) = @_;
	my %url = map { ($_->name => 'https://' . $_->dns_name . ':' . $self->port) } $self->hosts;
	my %flag = member_flags(
		name => $host->name,
		data_dir => DATA_DIR,
		client_url => CLIENT_URL,
		peer_url => $url{ $host->name },
		cluster => [ map { ($_ => $url{$_}) } sort keys %url ]);
	$flag{'--listen-peer-urls'} = 'https://0.0.0.0:' . $self->port;
	return (
		%flag{ sort keys %flag },
		qw(--peer-cert-file /srv/peer.crt --peer-key-file /srv/peer.key),
		qw(--peer-trusted-ca-file /srv/ca.crt --peer-client-cert-auth));
}

# Start a member, without a wait for a leader.
sub start
{
	my ($self, $host) = @_;
	return pg_ctl($host, 'start') if !$self->is_launched;
	$self->save_log($host);
	$self->{launched}{$host} = Launched->start($host, [ $self->flags($host) ], user => 'postgres');
	return;
}

sub stop
{
	my ($self, $host) = @_;
	return $self->is_launched ? $self->{launched}{$host}->stop : pg_ctl($host, 'stop');
}

# The machine dies, and its disk boots at a new address.
sub move
{
	my ($self, $host) = @_;
	$self->record($host)->read_on;
	$host->switch_off;
	$host->new_address;
	$host->power_on(member => 0);
	$host->start_sidecar($self->port) if $self->has_sidecars;
	$self->start($host);
	$self->start_client($host);
	return;
}

sub start_client
{
	my ($self, $host) = @_;
	my $conninfo =
	  $self->is_launched
	  ? 'host=' . DATA_DIR . '/pg_quorum/data dbname=postgres port=' . $self->port
	  : $host->psql_target;
	my $log = "$self->{logs}/" . $host->name . '/client.log';
	$self->{records}{$host} = Serving::Record->new($host, $log, $conninfo, LEASE);
	return;
}

sub record { my ($self, $host) = @_; return $self->{records}{$host} }

sub start_doctor
{
	my ($self, $host) = @_;
	my @choice = $self->is_launched ? ('--data', DATA_DIR) : ();
	return $host->start([ qw(pg_quorum doctor), @choice ], stdin => '', merge => 1);
}

# The log of a launched member is its output, which would vanish with the bed.
sub save_log
{
	my ($self, $host) = @_;
	my $member = delete $self->{launched}{$host} // return;
	write_file("$self->{logs}/" . $host->name . '/member.log', $member->output, '>>');
	return;
}

1;
