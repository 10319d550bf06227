# PgQuorum::Launcher::Log - the log of the launcher and of its server.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Log.pm

package PgQuorum::Launcher::Log;

use strict;
use warnings;
use File::Basename 'basename';
use IO::File;
use JSON::PP;
use POSIX 'strftime';
use Socket qw(AF_UNIX SOCK_DGRAM pack_sockaddr_un);
use Time::HiRes 'gettimeofday';
use PgQuorum::Common;
use PgQuorum::Files;
use PgQuorum::Launcher::Levels;

use constant JOURNAL => '/run/systemd/journal/socket';

# As in syslog(3)
my %priority = (debug => 7, info => 6, warn => 4, error => 3, panic => 2, fatal => 2);
my %label = (info => 'LOG', warn => 'WARNING');

my $least = 'info';
my $is_json;
my @outputs = output('stderr');
my %is_failing;

# As etcd's flags say; see Etcd/LogFlags.pm
sub open_outputs
{
	my ($options) = @_;
	$least = $options->{'log-level'};
	$is_json = $options->{'log-format'} eq 'json';
	@outputs = map { output($_, $options->{log_rotation}) } @{ $options->{'log-outputs'} };
	return;
}

# A function that takes a line and its level, and returns false and $! if it fails
sub output
{
	my ($name, $rotation) = @_;
	return \&to_journal if $name eq 'systemd/journal';
	my $file = { stderr => \*STDERR, stdout => \*STDOUT }->{$name};
	if (!$file && $rotation)
	{
		require PgQuorum::Launcher::Rotation;
		my $rotated = PgQuorum::Launcher::Rotation->new($name, $rotation);
		return sub { $rotated->append($_[0]) };
	}
	$file //= IO::File->new($name, '>>') // fail("could not open log file \"$name\": $!");
	return sub { write_all($file, $_[0]) };
}

# In the native protocol of journald.  As in etcd, what that does not take goes to the standard error.
sub to_journal
{
	my ($line, $level) = @_;
	my $entry =
		"PRIORITY=$priority{$level}\nSYSLOG_IDENTIFIER="
	  . basename($0)
	  . "\nMESSAGE\n"
	  . pack('V x4 a*', length($line) - 1, $line);
	my $socket;
	return
	  socket($socket, AF_UNIX, SOCK_DGRAM, 0) && send($socket, $entry, 0, pack_sockaddr_un(JOURNAL))
	  || write_all(\*STDERR, $line);
}

# With etcd's fields, in its order.  Bytes that are not UTF-8 count as Latin-1.
sub as_json
{
	my ($level, $line) = @_;
	my ($seconds, $micro) = gettimeofday();
	my $text = $line =~ s/\A\d[^[]*\[\d+\] (?:(?:LOG|WARNING):  )?//r =~ s/\n\z//r;
	utf8::decode($text);
	return sprintf(
		qq({"level":"%s","ts":"%s.%06dZ","msg":%s}\n),
		$level, strftime('%FT%T', gmtime($seconds)),
		$micro, JSON::PP->new->ascii->allow_nonref->encode($text));
}

# A log that cannot be written is no reason to stop the member.
sub emit
{
	my ($level, $line) = @_;
	return
	  if $priority{$level} > $priority{$least} && !PgQuorum::Launcher::Levels::is_awaited($line);
	$line = as_json($level, $line) if $is_json;
	for my $output (@outputs)
	{
		if ($output->($line, $level)) { delete $is_failing{$output} }
		elsif (!$is_failing{$output}++) { warning("could not write the log: $!") }
	}
	return;
}

# Of the server's last message, whose further lines can come later
my $server_level = 'fatal';

# Whole lines of the server
sub pass_on
{
	my ($text) = @_;
	for my $line (split(/^/, $text))
	{
		$server_level = PgQuorum::Launcher::Levels::of_line($line) // $server_level;
		emit($server_level, $line =~ s/\n?\z/\n/r);
	}
	return;
}

# A line in the form of the server's.  The level is "info" or "warn".
sub line
{
	my ($level, $text) = @_;
	my ($seconds, $micro) = gettimeofday();
	return emit($level,
		strftime('%F %T', gmtime($seconds))
		  . sprintf(".%03d GMT [%d] %s:  %s\n", $micro / 1000, $$, $label{$level}, $text));
}

1;
