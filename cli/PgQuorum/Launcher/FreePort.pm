# PgQuorum::Launcher::FreePort - a port for peers in place of 0, which PostgreSQL does not take.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/FreePort.pm

package PgQuorum::Launcher::FreePort;

use strict;
use warnings;
use PgQuorum::Address;
use PgQuorum::Common;

# While this socket is open, the kernel chooses its port for nobody else.  It does not listen, so the
# server can.
my $reservation;

sub reserve
{
	my ($options) = @_;
	my $urls = $options->{'listen-peer-urls'};
	return if $urls->[0] !~ /\Ahttp.*:0\z/;
	$reservation //=
	  PgQuorum::Address::open_socket(LocalHost => $_, LocalPort => 0, ReuseAddr => 1, V6Only => 0)
	  for '::', '0.0.0.0';
	fail("could not find a free port for peers: $!") if !$reservation;
	s/0\z/$reservation->sockport/e for @$urls;
	return;
}

1;
