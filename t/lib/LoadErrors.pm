# LoadErrors - the errors that the clients of a load may get while members fail.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/LoadErrors.pm

package LoadErrors;

use strict;
use warnings;
use Exporter 'import';

our @EXPORT_OK = qw(odd_errors crashes NO_EXTENSION LOCK_ERRORS);

# The member cannot serve, the outcome is unknown (docs/reference/errors.md#errors), or the session has ended
use constant OUTAGE => qw(57P03 08007 57P01 57P02 lost);

# Of a new instance, until its extension is created and its worker has noticed that
use constant NO_EXTENSION => qw(3F000 42883 55000_not_active 55000_no_store);

# The lockers cancel waits and let them time out, and their short leases can expire.
use constant LOCK_ERRORS => qw(57014 55P03 40001 55000);

# The counters of errors that are neither an outage nor expected, as text
sub odd_errors
{
	my ($counters, @expected) = @_;
	my %is_allowed = map { ("state_$_" => 1) } OUTAGE, @expected;
	my @odd = grep { /^state_/ && !$is_allowed{$_} } sort keys %$counters;
	return join(' ', map { "$_=$counters->{$_}" } @odd);
}

# To a client, a crash looks like the kill of a test.  Returns the lines of server logs that tell of
# SIGILL, SIGABRT, SIGBUS, SIGFPE or SIGSEGV.
sub crashes
{
	my (@logs) = @_;
	my @crashed = grep { /was terminated by signal (?:4|6|7|8|11)\b/ } @logs;
	return join('',
		map { /^.*(?:TRAP:|PANIC:|was terminated by signal|Failed process was running).*\n/mg }
		  @crashed);
}

1;
