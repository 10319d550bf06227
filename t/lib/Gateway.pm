# Gateway - change the settings of a member, and wait until its gateway uses them.
#
#   reload_gateway($node, '127.0.0.1:2379', cors => '*');
#
# The settings lack their prefix "pg_quorum.".  The endpoint is one without TLS.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Gateway.pm

package Gateway;

use strict;
use warnings;
use Carp;
use Exporter 'import';
use RawClient;

our @EXPORT_OK = qw(reload_gateway);

sub reload_gateway
{
	my ($node, $endpoint, %settings) = @_;
	$node->append_conf('postgresql.conf', "pg_quorum.$_ = '$settings{$_}'") for sort keys %settings;
	$node->reload;

	# The postmaster passes the signal on before it starts another session.
	my $session = RawClient->new('127.0.0.1:' . $node->port);
	shutdown($session->socket, 1);
	$session->is_closed(120) or croak 'the postmaster does not answer';

	# The gateway reloads between two turns, and the first request may fall into the one before.
	for (1 .. 2)
	{
		my $client = RawClient->new($endpoint);
		$client->send("GET /version HTTP/1.0\r\n\r\n");
		$client->is_closed(120) or croak "the gateway at $endpoint does not answer";
	}
	return;
}

1;
