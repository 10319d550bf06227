# PgQuorum::Member::Control - how a command asks the supervisor of a member to start or stop its server.
#
# The "supervisor" is a process with --foreground (Foreground.pm).  It locks the folder
# .NAME.supervisor beside the member's own, which need not exist, and listens on a socket in there.
# A connection has one request and one answer, each a line:
#
#   start     start the server; the answer is "ok" when it accepts connections, or else the cause
#   stop      stop it until a "start"; the answer is "ok" when it has ended
#   pause     the same, but it also starts when the connection ends.  So a command that is killed
#             in the middle of a restart does not leave the member stopped.
#   explain   the answer says what the supervisor waits for, and may be empty
#
# A supervisor outlasts an upgrade of the command, so requests keep their meaning.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Control.pm

package PgQuorum::Member::Control;

use strict;
use warnings;
use Fcntl qw(O_DIRECTORY O_RDONLY :flock);
use IO::Select;
use Socket qw(AF_UNIX SOCK_STREAM SOL_SOCKET SOMAXCONN SO_PEERCRED pack_sockaddr_un);
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Base::Procfs;

# A command sends its request as soon as it is connected.
use constant REQUEST_SECONDS => 2;

# How long an answer may take.  A recovery and a last checkpoint have an hour, as in the unit.
my %ANSWER_SECONDS = (start => 3600, stop => 3600, pause => 3600, explain => 10);

sub folder_of
{
	my ($home, $name) = @_;
	return "$home/.$name.supervisor";
}

# The address of the socket in an open folder.  Its real path may be too long for a socket.
sub socket_path
{
	my ($folder) = @_;
	return '/proc/self/fd/' . fileno($folder) . '/socket';
}

# A line without its end; undef if the connection ends, or is silent for so many seconds
sub receive_line
{
	my ($connection, $seconds) = @_;
	my $line = '';
	while ($line !~ /\n\z/)
	{
		return if !IO::Select->new($connection)->can_read($seconds);
		my $count = sysread($connection, $line, 4096, length($line));
		next if !defined $count && $!{EINTR};
		return if !$count;
	}
	return $line =~ s/\n\z//r;
}

sub send_line
{
	my ($connection, $text) = @_;
	local $SIG{PIPE} = 'IGNORE';
	my $line = join(' ', split(' ', $text));
	write_all($connection, "$line\n");    # unchecked: the other side may have gone
	return;
}

# ---------------------------------------------------------------------------
# The side of the commands

# A connection to the supervisor of the member with this name; undef if it has none
sub connect_to
{
	my ($home, $name) = @_;
	sysopen(my $folder, folder_of($home, $name), O_RDONLY | O_DIRECTORY) or return;
	socket(my $connection, AF_UNIX, SOCK_STREAM, 0) or fail("could not make a socket: $!");
	connect($connection, pack_sockaddr_un(socket_path($folder))) or return;
	return $connection;
}

sub has_supervisor
{
	my ($home, $name) = @_;
	return connect_to($home, $name) ? 1 : 0;
}

# The names for which a supervisor runs
sub supervised_names
{
	my ($home) = @_;
	my @names = map { /\A\.(.+)\.supervisor\z/ } -r $home ? files_in($home) : ();
	return grep { has_supervisor($home, $_) } @names;
}

# End the command if a signal has stopped the supervisor, which then would never answer.
sub require_awake
{
	my ($connection, $name) = @_;
	my $pid = unpack('i', getsockopt($connection, SOL_SOCKET, SO_PEERCRED));
	my ($process) = PgQuorum::Base::Procfs::process_tree($pid);
	return if !$process || $process->{state} ne 'T';
	return fail("a signal has stopped the supervisor of member \"$name\"",
		"Continue it with \"kill -CONT $pid\".");
}

# Returns the answer to a request, and the connection.  Returns nothing if there is no supervisor,
# or if it ends without an answer.  Ends the command if it stays silent.
sub ask
{
	my ($home, $name, $request) = @_;
	my $connection = connect_to($home, $name) // return;
	require_awake($connection, $name);
	send_line($connection, $request);

	my $seconds = $ANSWER_SECONDS{$request};
	my $deadline = PgQuorum::Base::Common::now() + $seconds;
	while (!IO::Select->new($connection)->can_read(1))
	{
		require_awake($connection, $name);
		fail("the supervisor of member \"$name\" has not answered in $seconds seconds")
		  if PgQuorum::Base::Common::now() > $deadline;
	}
	my $answer = receive_line($connection, REQUEST_SECONDS) // return;
	return ($answer, $connection);
}

# Remove the folder, unless a supervisor uses it.
sub clear_up
{
	my ($home, $name) = @_;
	remove_folder(folder_of($home, $name)) if !has_supervisor($home, $name);
	return;
}

# ---------------------------------------------------------------------------
# The side of the supervisor

# Become the supervisor of a name, for as long as the object exists.  Ends the command if there is
# another one.
sub new
{
	my ($class, $home, $name) = @_;
	my $path = folder_of($home, $name);
	make_folder($path, oct(700));
	sysopen(my $folder, $path, O_RDONLY | O_DIRECTORY) or fail("could not open \"$path\": $!");
	if (!flock($folder, LOCK_EX | LOCK_NB) && $!{EWOULDBLOCK})
	{
		fail("another process runs member \"$name\" in the foreground", 'Stop that one first.');
	}

	unlink(socket_path($folder));    # unchecked: bind() fails if it stays
	socket(my $listener, AF_UNIX, SOCK_STREAM, 0) or fail("could not make a socket: $!");
	bind($listener, pack_sockaddr_un(socket_path($folder)))
	  or fail("could not make a socket in \"$path\": $!");
	listen($listener, SOMAXCONN) or fail("could not listen in \"$path\": $!");
	return bless { folder => $folder, listener => $listener }, $class;
}

# Returns the next request and its connection; nothing if none comes within so many seconds.
sub next_request
{
	my ($self, $seconds) = @_;
	while (IO::Select->new($self->{listener})->can_read($seconds))
	{
		accept(my $connection, $self->{listener}) or return;
		my $request = receive_line($connection, REQUEST_SECONDS);
		return ($request, $connection) if defined $request;

		# That was has_supervisor().
		$seconds = 0;
	}
	return;
}

# Has the command closed the connection of a request?
sub is_closed
{
	my ($connection) = @_;
	my @readable = IO::Select->new($connection)->can_read(0);
	return @readable > 0;
}

1;
