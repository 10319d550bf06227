# PgQuorum::Base::Error - what psql has said when it failed, and the reason.
#
# A "reason" is one word for the kind of an error, such as "no_leader".  The extension sends it in
# the error's field for the name of a constraint; docs/reference/errors.md lists them.  For other
# errors, the tables below derive one.
#
# As a string, an object of this class is psql's usual output, which is for people.  The command
# decides by the reason alone.  This is the only module that may look for words in an error.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Error.pm

package PgQuorum::Base::Error;

use strict;
use warnings;
use List::Util qw(any pairs);
use PgQuorum::Base::Common;
use overload '""' => \&text, fallback => 1;

# A failed connection has no SQLSTATE, but only the text of libpq.  The first pattern that matches
# gives the reason.
my @OF_LIBPQ = (
	wrong_password => qr/password authentication failed/,
	untrusted_certificate => qr/certificate verify failed/,
	wrong_host => qr/does not match host name/,
	other_authority => qr/alert unknown ca/,
	unrecorded => qr/has no record of this certificate/,
	login_refused =>
	  qr/SSL error: .*alert|authentication failed|pg_hba\.conf|not permitted to log in|not accepted as a member/,
	no_connection => qr/connection to server/);

# PostgreSQL's own errors
my %OF_SQLSTATE = (
	'3F000' => 'undefined_schema',
	'42501' => 'permission_denied',
	'42883' => 'undefined_function',
	'57014' => 'canceled');

# The beginning of a line with a message.  In a script, psql names the place first.
my $MESSAGE_START = qr/^(?:psql:\S+ )?/m;

# Returns an error with this text.  The reason and the SQLSTATE may be undef.
sub new
{
	my ($class, $text, $reason, $sqlstate) = @_;
	return bless { text => $text, reason => $reason, sqlstate => $sqlstate }, $class;
}

sub text
{
	my ($self) = @_;
	return $self->{text};
}

sub reason_of_libpq
{
	my ($text) = @_;
	for my $entry (pairs(@OF_LIBPQ))
	{
		my ($reason, $pattern) = @$entry;
		return $reason if $text =~ $pattern;
	}
	return;
}

# The reason of the first error in psql's verbose output, or nothing
sub reason_in_output
{
	my ($output) = @_;
	my ($sqlstate, $rest) = $output =~ /$MESSAGE_START(?:ERROR|FATAL|PANIC):  ([0-9A-Z]{5}): (.*)/s;
	return reason_of_libpq($output) if !defined $sqlstate;

	# The field comes after the message, which may quote a text that looks like it.
	my @constraint_names = $rest =~ /^CONSTRAINT NAME:  (\w+)\nLOCATION:  /mg;
	return $constraint_names[-1] if @constraint_names;
	return $OF_SQLSTATE{$sqlstate};
}

# Returns the error in the output of a psql with VERBOSITY=verbose.  Its text lacks what that
# setting has added: the SQLSTATE, the names of objects, and the place in the server's source.
sub parse
{
	my ($class, $output) = @_;
	my $reason = reason_in_output($output);
	my ($sqlstate) = $output =~ /$MESSAGE_START(?:ERROR|FATAL|PANIC):  ([0-9A-Z]{5}): /;
	my $text = $output;
	$text =~ s/${MESSAGE_START}[A-Z]+:  \K[0-9A-Z]{5}: //g;
	$text =~ s/^(?:[A-Z]+ NAME|LOCATION):  .*\n?//mg;
	return $class->new($text, $reason, $sqlstate);
}

# Can a write have taken effect although it has failed with this SQLSTATE?  That is so for a lost
# connection (class 08, or no SQLSTATE at all), and for a cancel or a shutdown (class 57), except
# cannot_connect_now.
sub is_uncertain
{
	my ($sqlstate) = @_;
	return !defined $sqlstate || $sqlstate =~ /\A(?:08|57(?!P03))/;
}

# Run SQL as a user of the machine, with a command that ends with psql's options.  Returns the exit
# status and, if that is 0, the output, and otherwise an error of this class.
sub capture_psql
{
	my ($user, $sql, @psql) = @_;

	# libpq would translate the names of the fields.
	local $ENV{LANGUAGE} = 'C';
	my ($status, $output) = capture($user, $sql, @psql, '-v', 'VERBOSITY=verbose');
	return ($status, $output) if $status == 0;
	return ($status, __PACKAGE__->parse($output));
}

# Returns the reason in the second result of capture_psql(), or of a function that passes that on.
# It is empty after a success, if it is not known, and once the error was changed as a string.
sub reason
{
	my ($output) = @_;
	return '' if !ref $output;
	return $output->{reason} // '';
}

# Is the reason() of an output one of these?
sub has_reason
{
	my ($output, @reasons) = @_;
	my $actual = reason($output);
	return any { $_ eq $actual } @reasons;
}

# Returns why quorum.apply_logins() has failed for a role, from its output, or undef.  It reports
# that in a warning, of which only the text has the role's name.
sub of_role
{
	my ($output, $name) = @_;
	my ($cause) =
	  $output =~ /(?:ERROR:|WARNING:  role "\Q$name\E" does not follow the cluster:) +(.*)/;
	return $cause;
}

1;
