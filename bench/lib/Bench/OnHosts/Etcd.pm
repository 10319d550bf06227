# Bench::OnHosts::Etcd - three members of etcd with TLS between them, on the hosts e1 to e3.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts/Etcd.pm

package Bench::OnHosts::Etcd;

use strict;
use warnings;
use parent 'Bench::OnHosts';
use Bench::Common 'capture';
use EtcdProcess 'member_flags';
use List::Util 'sum';

use constant LOG => '/var/log/etcd.log';
use constant PEER_PORT => 2380;

sub start
{
	my ($class, $bed, $program, @flags) = @_;
	my ($version) = capture($program, '--version') =~ /etcd Version: (\S+)/
	  or die "$program is not an etcd\n";
	my @hosts = map { $bed->host("e$_") // $bed->add("e$_") } 1 .. 3;
	my %url = map { ($_->name => 'https://' . $_->member_address . ':' . PEER_PORT) } @hosts;
	my @cluster = map { ($_ => $url{$_}) } sort keys %url;
	my $self = bless { name => "etcd $version", hosts => \@hosts }, $class;
	for my $host (@hosts)
	{
		my @member = member_flags(
			name => $host->name,
			data_dir => '/srv/etcd',
			client_url => 'http://' . Bench::OnHosts::ENDPOINT,
			peer_url => $url{ $host->name },
			cluster => \@cluster);

		# etcd listens on no name
		push @member, '--listen-peer-urls', 'https://0.0.0.0:' . PEER_PORT if $bed->{by_name};
		$self->{commands}{$host} =
		  [ $program, @member, qw(--peer-auto-tls --logger zap --log-outputs), LOG, @flags ];
		$self->start_member($host);
	}
	return $self;
}

# The processes of the members, as this one sees them
sub servers
{
	my ($self) = @_;
	return map { $_->pid } values %{ $self->{servers} };
}

sub stop_member
{
	my ($self, $host) = @_;
	(delete $self->{servers}{$host})->stop;
	return;
}

# Does not wait for the member.
sub start_member
{
	my ($self, $host) = @_;
	$self->{servers}{$host} = $host->start($self->{commands}{$host});
	return;
}

sub crash_member
{
	my ($self, $host) = @_;
	(delete $self->{servers}{$host})->stop('KILL');
	return;
}

# Also serve clients of other hosts, with TLS on this port.
sub serve_tls
{
	my ($self, $port) = @_;
	for my $host ($self->hosts)
	{
		my $urls = 'http://' . Bench::OnHosts::ENDPOINT . ',https://' . $host->address . ":$port";
		push @{ $self->{commands}{$host} }, '--listen-client-urls', $urls, '--auto-tls';
		$self->stop_member($host);
		$self->start_member($host);
		$self->settle;
	}
	return;
}

# How many snapshots the members have begun to send
sub snapshots_sent
{
	my ($self) = @_;
	return sum(map { scalar(() = $_->read_file(LOG) =~ /"sending database snapshot"/g) }
		  $self->hosts);
}

1;
