# PgQuorum::Launcher::Levels - etcd's log level for each message of the server.
#
# The flag --log-level and the log in JSON have etcd's levels: debug, info, warn, error and fatal.
# A line of the server has PostgreSQL's severity, as in "2026-03-01 12:30:05.123 GMT [57] LOG:
# text".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Levels.pm

package PgQuorum::Launcher::Levels;

use strict;
use warnings;

my %LEVEL_OF_SEVERITY = (
	DEBUG => 'debug',
	INFO => 'info',
	NOTICE => 'info',
	LOG => 'warn',
	WARNING => 'warn',
	ERROR => 'error',
	FATAL => 'fatal',
	PANIC => 'fatal');

# PostgreSQL has the severity LOG both for routine and for trouble.  This lists how the routine
# messages begin, so that no trouble is hidden because it was forgotten here.
my $ROUTINE = join('|', split(/\n/, <<'PATTERNS'));
starting PostgreSQL
(?:listening|gateway listens) on
database system (?:was shut down|is ready|is shut down)
redo (?:starts|done|is not required)
received (?:fast shutdown request|SIGHUP)
aborting any active transactions
background worker "logical replication launcher" .* exit code 1$
shutting down
member ".*" is (?:to found|let into|taken in)
.* founding members know each other
instance asks to join
joined the cluster
(?:became|no longer) leader
(?:following|talking to|handing leadership over to) member
cluster version raised
(?:(?:receiving|streaming) the )?state at index
(?:found a|loading the|loaded \d+ changes of keys from the) data directory of etcd
etcd is taken over
gateway has loaded
ready to serve client requests
PATTERNS

# The level of the message that begins with this line.  Returns undef in scalar context if the line
# continues a message, as an indented line, a DETAIL or a HINT does.
sub of_line
{
	my ($line) = @_;
	return if $line =~ /\A\t/;
	my ($severity, $text) = $line =~ /\A[^[]*\[\d+\] ([A-Z]+):  (.*)/;

	# What is not in the server's form comes from a program that has failed.
	return 'fatal' if !defined $severity;
	return 'info' if $severity eq 'LOG' && $text =~ /\A(?:$ROUTINE)/;
	return $LEVEL_OF_SEVERITY{$severity};
}

# Does this line say that the member is ready?  Programs wait for it, so it is shown at every level.
sub is_ready_line
{
	my ($line) = @_;
	return scalar($line =~ / LOG:  ready to serve client requests$/);
}

1;
