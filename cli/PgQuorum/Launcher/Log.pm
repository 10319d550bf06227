# PgQuorum::Launcher::Log - the log of the launcher and of its server.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Log.pm

package PgQuorum::Launcher::Log;

use strict;
use warnings;
use IO::File;
use POSIX 'strftime';
use Time::HiRes 'gettimeofday';
use PgQuorum::Common;
use PgQuorum::Files;

my %rank = (debug => 0, info => 1, warn => 2, error => 3, panic => 4, fatal => 5);
my %label = (info => 'LOG', warn => 'WARNING');

my $least = $rank{info};
my @outputs = (\*STDERR);
my %is_failing;

# As etcd's --log-level and --log-outputs
sub open_outputs
{
	my ($level, @names) = @_;
	my %standard = (stderr => \*STDERR, stdout => \*STDOUT);
	$least = $rank{$level};
	@outputs = map { $standard{$_} // IO::File->new($_, '>>') // fail("could not open log file \"$_\": $!") } @names;
	return;
}

# A log that cannot be written is no reason to stop the member.
sub pass_on
{
	my ($text) = @_;
	for my $output (@outputs)
	{
		if    (write_all($output, $text)) { delete $is_failing{$output} }
		elsif (!$is_failing{$output}++)   { warning("could not write the log: $!") }
	}
	return;
}

# A line in the form of the server's.  The level is "info" or "warn".
sub line
{
	my ($level, $text) = @_;
	my ($seconds, $micro) = gettimeofday();
	pass_on(strftime('%F %T', gmtime($seconds)) . sprintf(".%03d GMT [%d] %s:  %s\n", $micro / 1000, $$, $label{$level}, $text))
	  if $rank{$level} >= $least;
	return;
}

1;
