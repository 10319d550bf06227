# PgQuorum::Repeat - a "join" that has succeeded can be repeated, whatever has changed since.
#
# Playbooks run it each time, also after "promote", "serve" or an upgrade of PostgreSQL.  But an
# option that was never fulfilled must fail.  So the file "fulfilled" in the member's folder has a
# line for each that was.  A member that a release has made lacks the file, and gets only warnings.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Repeat.pm

package PgQuorum::Repeat;

use strict;
use warnings;
use List::Util qw(all uniq);
use PgQuorum::Common;

# "through" is the address of the member that is joined.
my @OPTIONS = qw(anonymous bin client-url data learner through);

sub line_of { my ($option, $name) = @_; return "$name = " . ($option->{$name} // '') . "\n" }

sub begin { my ($member) = @_; return write_file($member->file('fulfilled'), '', oct(644)) }

sub note_success
{
	my ($member, $option) = @_;
	my $file = $member->file('fulfilled');
	return if !-e $file;
	my $old = read_file($file);
	my $new = join('', uniq(split(/^/, $old), map { line_of($option, $_) } @OPTIONS));
	write_file($file, $new, oct(644)) if $new ne $old;
	return;
}

sub was_fulfilled
{
	my ($member, $option, @names) = @_;
	my $file = $member->file('fulfilled');
	return !$member->stage if !-e $file;
	my %has_line = map { ($_ => 1) } split(/^/, read_file($file));
	return all { $has_line{ line_of($option, $_) } } @names;
}

# The member is not as the options with these names say.  Fail, unless it once was.
sub report_difference
{
	my ($member, $option, $names, $message, $hint) = @_;
	fail($message, $hint) if !was_fulfilled($member, $option, @$names);
	return warning("$message; it stays so");
}

1;
