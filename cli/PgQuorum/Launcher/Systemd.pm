# PgQuorum::Launcher::Systemd - telling a unit with Type=notify how the start goes.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Systemd.pm

package PgQuorum::Launcher::Systemd;

use strict;
use warnings;
use Socket qw(AF_UNIX SOCK_DGRAM pack_sockaddr_un);
use PgQuorum::Launcher::Log;

my $is_ready;

# As sd_notify(3)
sub notify
{
	my ($state) = @_;
	my $path = $ENV{NOTIFY_SOCKET} or return;
	my $socket;
	socket($socket, AF_UNIX, SOCK_DGRAM, 0) and send($socket, $state, 0, pack_sockaddr_un($path =~ s/\A@/\0/r))
	  or PgQuorum::Launcher::Log::line(warn => "could not notify systemd: $!");
	return;
}

sub ready { $is_ready = 1; return notify('READY=1') }

# A takeover or a recovery can outlast the start timeout, and would then begin again for ever.
# Listeners other than systemd may expect only what etcd sends.
sub still_working
{
	notify('EXTEND_TIMEOUT_USEC=60000000') if !$is_ready && $ENV{INVOCATION_ID};
	return;
}

1;
