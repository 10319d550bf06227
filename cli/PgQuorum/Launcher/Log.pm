# PgQuorum::Launcher::Log - the log of "pg_quorum etcd": the launcher's own lines, and the server's.
#
# Each line has one of etcd's levels.  If --log-level lets it pass, it goes to each "output" of
# --log-outputs: the standard error or output, the journal of systemd, or a file.  Until
# open_outputs() is called, lines go to the standard error.  A log that cannot be written does not
# stop the member.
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
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Launcher::Levels;

use constant JOURNAL_SOCKET => '/run/systemd/journal/socket';

# As in syslog(3): the lower the number, the more urgent the line
my %PRIORITY_OF_LEVEL = (debug => 7, info => 6, warn => 4, error => 3, panic => 2, fatal => 2);

# PostgreSQL's words for the levels of the launcher's own lines
my %SEVERITY_OF_LEVEL = (info => 'LOG', warn => 'WARNING');

my $least_level = 'info';
my $is_json;
my @outputs = (open_output('stderr'));

# The outputs whose last write has failed, and has got its warning
my %is_failing;

# The level of the server's last message, whose further lines can come later
my $server_level = 'fatal';

# Set the log up as the options say, which Etcd/LogFlags.pm has completed.  Calls fail() if a file
# cannot be opened.
sub open_outputs
{
	my ($options) = @_;
	$least_level = $options->{'log-level'};
	$is_json = $options->{'log-format'} eq 'json';
	@outputs = map { open_output($_, $options->{log_rotation}) } @{ $options->{'log-outputs'} };
	return;
}

# Returns an output: a function that takes a line and its level, and returns false and $! if it
# fails.
sub open_output
{
	my ($name, $rotation_limits) = @_;
	return \&write_to_journal if $name eq 'systemd/journal';
	return output_to_handle(\*STDERR) if $name eq 'stderr';
	return output_to_handle(\*STDOUT) if $name eq 'stdout';
	if ($rotation_limits)
	{
		require PgQuorum::Launcher::Rotation;
		my $rotated_file = PgQuorum::Launcher::Rotation->new($name, $rotation_limits);
		return sub { my ($line) = @_; return $rotated_file->append($line) };
	}
	my $file = IO::File->new($name, '>>') // fail("could not open log file \"$name\": $!");
	return output_to_handle($file);
}

sub output_to_handle
{
	my ($handle) = @_;
	return sub { my ($line) = @_; return write_all($handle, $line) };
}

# In the native protocol of journald.  As in etcd, what that does not take goes to the standard
# error.
sub write_to_journal
{
	my ($line, $level) = @_;

	# MESSAGE is in the binary form: a length of 64 bits, which does not count the final newline,
	# and the text.
	my $entry = "PRIORITY=$PRIORITY_OF_LEVEL{$level}\n";
	$entry .= 'SYSLOG_IDENTIFIER=' . basename($0) . "\n";
	$entry .= "MESSAGE\n" . pack('V x4 a*', length($line) - 1, $line);
	if (socket(my $socket, AF_UNIX, SOCK_DGRAM, 0))
	{
		my $is_sent = send($socket, $entry, 0, pack_sockaddr_un(JOURNAL_SOCKET));
		return 1 if $is_sent;
	}
	return write_all(\*STDERR, $line);
}

# A line as an object with etcd's fields, in its order
sub as_json
{
	my ($level, $line) = @_;
	my ($seconds, $microseconds) = gettimeofday();
	my $time = strftime('%FT%T', gmtime($seconds)) . sprintf('.%06dZ', $microseconds);

	# Drop the time, the process id, and a severity that says no more than the level.
	my $text = $line =~ s/\A\d[^[]*\[\d+\] (?:(?:LOG|WARNING):  )?//r;
	$text =~ s/\n\z//;

	# Bytes that are not UTF-8 count as Latin-1.
	utf8::decode($text);
	my $message = JSON::PP->new->ascii->allow_nonref->encode($text);
	return qq({"level":"$level","ts":"$time","msg":$message}\n);
}

sub write_line
{
	my ($level, $line) = @_;
	my $is_below_level = $PRIORITY_OF_LEVEL{$level} > $PRIORITY_OF_LEVEL{$least_level};
	return if $is_below_level && !PgQuorum::Launcher::Levels::is_ready_line($line);

	$line = as_json($level, $line) if $is_json;
	for my $output (@outputs)
	{
		my $is_written = $output->($line, $level);
		warning("could not write the log: $!") if !$is_written && !$is_failing{$output};
		$is_failing{$output} = !$is_written;
	}
	return;
}

# Log a text of whole lines that the server has written.
sub server_output
{
	my ($text) = @_;
	for my $line (split(/^/, $text))
	{
		$server_level = PgQuorum::Launcher::Levels::of_line($line) // $server_level;
		write_line($server_level, $line =~ /\n\z/ ? $line : "$line\n");
	}
	return;
}

# Log a message of the launcher, in the form of the server's lines.  The level is "info" or "warn".
sub line
{
	my ($level, $text) = @_;
	my ($seconds, $microseconds) = gettimeofday();
	my $time = strftime('%F %T', gmtime($seconds)) . sprintf('.%03d GMT', $microseconds / 1000);
	write_line($level, sprintf("%s [%d] %s:  %s\n", $time, $$, $SEVERITY_OF_LEVEL{$level}, $text));
	return;
}

1;
