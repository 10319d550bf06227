# Hosts::Sidecar - a TCP proxy on a host, as a service mesh has; a part of Hosts::Host.
#
#   my $sidecar = $host->start_sidecar(2380);
#   $sidecar->signal('STOP');
#
# The host's kernel acknowledges all that a program sends to the proxy, whatever becomes of it.
# So a stopped proxy accepts connections and bytes, and forwards nothing until the signal CONT.
# A test needs "haproxy" in its header.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Sidecar.pm

package Hosts::Sidecar;

use strict;
use warnings;
use Carp;

use constant FIRST_PORT => 15_000;

# New connections to this port of other hosts pass a new proxy, until the host's power goes.
# Existing ones keep their way, also through an earlier proxy.  Returns the proxy's Hosts::Job.
sub start_sidecar
{
	my ($self, $port) = @_;
	croak 'haproxy finds the original destination only with IPv4' if $self->ipv6;
	my $own_port = FIRST_PORT + $self->{sidecars_started}++;
	my $file = "/run/sidecar$own_port.cfg";
	$self->write_file($file, <<"CONFIG");
global
  maxconn 400
  nbthread 1
listen outgoing
  mode tcp
  bind 127.0.0.1:$own_port
  timeout connect 10s
  timeout client 1h
  timeout server 1h
  server original 0.0.0.0
CONFIG
	my $proxy = $self->start([ qw(haproxy -db -f), $file ], user => 'haproxy', merge => 1);
	$self->{bed}->wait_until('the start of haproxy',
		sub { $self->must([ qw(ss -Htln), "sport = :$own_port" ]) })
	  or croak 'haproxy does not listen: ' . $proxy->output;
	$self->nft(
		'add table ip mesh',
		'add chain ip mesh outgoing { type nat hook output priority -100; }',
		'flush chain ip mesh outgoing',
		"add rule ip mesh outgoing oifname eth0 tcp dport $port meta skuid != haproxy redirect to $own_port"
	);
	return $self->{sidecar} = $proxy;
}

# The newest one
sub sidecar { my ($self) = @_; return $self->{sidecar} }

1;
