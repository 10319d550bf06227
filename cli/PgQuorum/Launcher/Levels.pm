# PgQuorum::Launcher::Levels - etcd's level for each message of the server.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Levels.pm

package PgQuorum::Launcher::Levels;

use strict;
use warnings;

my %LEVEL = (
	DEBUG => 'debug',
	INFO => 'info',
	NOTICE => 'info',
	LOG => 'warn',
	WARNING => 'warn',
	ERROR => 'error',
	FATAL => 'fatal',
	PANIC => 'fatal');

# PostgreSQL has the level LOG both for routine and for trouble.  This lists how the routine messages
# begin, so that no trouble is hidden because it was forgotten here.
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

# The level of the message that begins with this line; undef if the line continues a message.
# What is not in the server's form comes from a program that has failed.
sub of_line
{
	my ($line) = @_;
	return if $line =~ /\A\t/;
	my ($label, $text) = $line =~ /\A[^[]*\[\d+\] ([A-Z]+):  (.*)/ or return 'fatal';
	return $label eq 'LOG' && $text =~ /\A(?:$ROUTINE)/ ? 'info' : $LEVEL{$label};
}

# Programs wait for this line, which earlier releases show also at higher levels.
sub is_awaited { my ($line) = @_; return scalar($line =~ / LOG:  ready to serve client requests$/) }

1;
