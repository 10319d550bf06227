# PgQuorum::Launcher::FreePort - a free port for peers in place of the port 0.
#
# etcd lets the kernel choose if --listen-peer-urls has the port 0.  PostgreSQL does not take that
# port.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/FreePort.pm

package PgQuorum::Launcher::FreePort;

use strict;
use warnings;
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;

# While this socket is open, the kernel chooses its port for nobody else.  It does not listen, so
# the server can.
my $reservation;

# If "listen-peer-urls" of the options has the port 0, put a free port into these URLs, which all
# have the same one (Etcd/PeerPort.pm).  Calls fail() if there is no free port.
sub replace_port_zero
{
	my ($options) = @_;
	my $urls = $options->{'listen-peer-urls'};
	return if $urls->[0] !~ /\Ahttp.*:0\z/;

	$reservation //= bind_free_port('::') // bind_free_port('0.0.0.0');
	fail("could not find a free port for peers: $!") if !$reservation;
	my $port = $reservation->sockport;
	for my $url (@$urls)
	{
		$url =~ s/0\z/$port/;
	}
	return;
}

# Returns the socket; undef and $! if that fails.
sub bind_free_port
{
	my ($address) = @_;
	return PgQuorum::Base::Address::open_socket(
		LocalHost => $address,
		LocalPort => 0,
		ReuseAddr => 1,
		V6Only => 0);
}

1;
