# PgQuorum::Launcher::Systemd - telling a unit with Type=notify how the member does.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Systemd.pm

package PgQuorum::Launcher::Systemd;

use strict;
use warnings;
use Socket qw(AF_UNIX SOCK_DGRAM pack_sockaddr_un);
use PgQuorum::Common;
use PgQuorum::Launcher::Log;

my $is_ready;

# As sd_notify(3)
sub notify
{
	my ($state) = @_;
	my $path = $ENV{NOTIFY_SOCKET} or return;
	my $socket;
	socket($socket, AF_UNIX, SOCK_DGRAM, 0)
	  and send($socket, $state, 0, pack_sockaddr_un($path =~ s/\A@/\0/r))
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

# The server keeps failing.  If it has served, systemd is to decide about another start, as for an etcd
# that was killed.  Debian's unit does so only after a signal.  Returns in all other cases.
sub give_up
{
	my ($cause) = @_;
	return if !$is_ready || !$ENV{NOTIFY_SOCKET};
	warning("$cause; ending by SIGKILL, so that systemd can start the member again");
	kill('KILL', $$);
	return;
}

1;
