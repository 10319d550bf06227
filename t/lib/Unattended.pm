# Unattended - gives the command pg_quorum a terminal at which nobody sits, as "ssh -t" does.
#
# Releases.pm loads it into a copy of the command.  The output still goes to the test, and input
# that the test passes stays.  A question without an answer ends after a second.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Unattended.pm

package Unattended;

use strict;
use warnings;
use Carp;
use IO::Poll qw(POLLIN POLLHUP);
use IO::Pty;
use POSIX ();
use PgQuorum::Common ();

# The process that passes the standard error on, and its parent
my ($relay, $owner);

sub has_input
{
	return -s STDIN if !-p STDIN;
	my $poll = IO::Poll->new;
	$poll->mask(\*STDIN, POLLIN);
	$poll->poll(1);
	return $poll->events(\*STDIN) != POLLHUP;
}

# These become other programs, or wait for a secret in each release.
sub is_exempt
{
	return
	  scalar grep { /\A(?:psql|etcd|--password)\z/ || $_ eq 'join' && !$ENV{PG_QUORUM_TOKEN} }
	  @ARGV;
}

sub import
{
	return if PgQuorum::Terminal::in_session() || is_exempt();

	# The command does not ask if all of its output goes to files.
	if (-f STDERR)
	{
		open($relay, '|-', 'exec cat >&2')    ## no critic (RequireBriefOpen)
		  or croak("could not start cat: $!");
		open(STDERR, '>&', $relay) or croak("could not redirect the standard error: $!");
		$owner = $$;
	}
	my $terminal = IO::Pty->new;
	$terminal->make_slave_controlling_terminal or croak('could not take the terminal');

	# Perl closes its handles before it exits, which would hang up.
	POSIX::dup(fileno($terminal)) // croak("could not keep the terminal: $!");
	if (!has_input())
	{
		open(STDIN, '<&', $terminal->slave) or croak("could not read from the terminal: $!");
	}
	$PgQuorum::Common::SILENCE_TO_GO_ON = $PgQuorum::Common::SILENCE_TO_GIVE_UP = 1;
	return;
}

END
{
	local $? = 0;
	close($_) for $relay && $owner == $$ ? (\*STDERR, $relay) : ();
}

1;
