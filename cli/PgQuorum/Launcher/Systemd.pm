# PgQuorum::Launcher::Systemd - telling a unit of systemd with Type=notify how the member does.
#
# Without the variable NOTIFY_SOCKET, these functions do nothing.  A message that cannot be sent
# only gets a warning in the log.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Systemd.pm

package PgQuorum::Launcher::Systemd;

use strict;
use warnings;
use Socket qw(AF_UNIX SOCK_DGRAM pack_sockaddr_un);
use PgQuorum::Base::Common;
use PgQuorum::Launcher::Log;

my $has_been_ready;

# As sd_notify(3)
sub notify
{
	my ($state) = @_;
	my $path = $ENV{NOTIFY_SOCKET};
	return if !$path;

	# "@" stands for the abstract namespace.
	$path =~ s/\A@/\0/;
	if (socket(my $socket, AF_UNIX, SOCK_DGRAM, 0))
	{
		my $is_sent = send($socket, $state, 0, pack_sockaddr_un($path));
		return if $is_sent;
	}
	PgQuorum::Launcher::Log::line(warn => "could not notify systemd: $!");
	return;
}

# Say that the member serves clients.
sub report_ready
{
	$has_been_ready = 1;
	notify('READY=1');
	return;
}

# Ask for another minute to start.  A takeover or a recovery can outlast the start timeout, and
# would then begin again for ever.
sub extend_start_timeout
{
	return if $has_been_ready;

	# Only systemd sets this.  Other listeners may expect only what etcd sends.
	return if !$ENV{INVOCATION_ID};
	notify('EXTEND_TIMEOUT_USEC=60000000');
	return;
}

# For a server that keeps failing.  If it has served under systemd, print $message and end this
# process by SIGKILL: systemd is to decide about another start, and Debian's unit for etcd restarts
# only after a signal.  Returns in all other cases.
sub die_for_restart
{
	my ($message) = @_;
	return if !$has_been_ready || !$ENV{NOTIFY_SOCKET};
	warning("$message; ending by SIGKILL, so that systemd can start the member again");
	kill('KILL', $$);
	return;
}

1;
