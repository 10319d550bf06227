# PgQuorum::Error - what psql has said when it failed, and the reason.
#
# As a string, an error is psql's usual output, which is for people.  The command decides by
# reason() alone.  This is the only module that may look for words in an error.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Error.pm

package PgQuorum::Error;

use strict;
use warnings;
use List::Util qw(any pairs);
use PgQuorum::Common;
use overload '""' => sub { $_[0]{text} }, fallback => 1;

# A failed connection has nothing but its text.
my @OF_LIBPQ = (
	wrong_password => qr/password authentication failed/,
	untrusted_certificate => qr/certificate verify failed/,
	wrong_host => qr/does not match host name/,
	other_authority => qr/alert unknown ca/,
	login_refused =>
	  qr/SSL error: .*alert|authentication failed|pg_hba\.conf|not permitted to log in|not accepted as a member/,
	no_connection => qr/connection to server/);

# Up to version 1.1 of the extension, the library gave no reasons.
my @OF_RELEASES = (
	no_leader => qr/\Ano leader is known/,
	no_quorum => qr/\Ano quorum of members answered/,
	member_impaired => qr/\Athe member cannot work/,
	worker_not_running => qr/\Athe raft worker is not running/,
	misconfigured => qr/\Athe configuration of pg_quorum has an error/,
	diverged => qr/\Amember is quarantined\n.*lost acknowledged writes/,
	outcome_unknown => qr/\Aoutcome of the request is unknown/,
	transfer_pending => qr/\Aleadership has not been handed over yet/,
	not_enough_started => qr/\Athe change would leave the cluster without a running quorum/,
	unhealthy => qr/\Atoo few members have been connected/,
	member_not_found => qr/\Amember does not exist/,
	learner_not_ready => qr/\Alearner has not caught up/,
	not_a_learner => qr/\Aonly a learner can be promoted/,
	not_loaded => qr/\Athe contents of the store are not loaded yet/,
	import_not_empty => qr/\Athe store is not empty/,
	import_revision => qr/\Athe store has gone beyond revisions/,
	import_damaged => qr/\A(?:copy|snapshot file) is damaged/);

# PostgreSQL's own errors
my %OF_SQLSTATE = (
	'42883' => 'undefined_function',
	'3F000' => 'undefined_schema',
	'42501' => 'permission_denied',
	'57014' => 'canceled');

sub new
{
	my ($class, $text, $reason) = @_;
	return bless { text => $text, reason => $reason }, $class;
}

sub look_up
{
	my ($text, @table) = @_;
	return (map { $text =~ $_->value ? $_->key : () } pairs(@table))[0];
}

# The error in the output of a psql with VERBOSITY=verbose
sub parse
{
	my ($class, $output) = @_;
	my $place = qr/^(?:psql:\S+ )?/m;
	my ($sqlstate, $rest) = $output =~ /$place(?:ERROR|FATAL|PANIC):  ([0-9A-Z]{5}): (.*)/s;
	my $reason =
	  !defined $sqlstate
	  ? look_up($output, @OF_LIBPQ)
	  : ($rest =~ /^CONSTRAINT NAME:  (\w+)\nLOCATION:  /mg)[-1] // $OF_SQLSTATE{$sqlstate}
	  // look_up($rest, @OF_RELEASES);
	$output =~ s/$place[A-Z]+:  \K[0-9A-Z]{5}: //g;
	$output =~ s/^(?:[A-Z]+ NAME|LOCATION):  .*\n?//mg;
	return $class->new($output, $reason);
}

# capture() for a command that ends with psql's options.  If that fails, its output is an error.
sub capture_psql
{
	my ($user, $sql, @psql) = @_;
	local $ENV{LANGUAGE} = 'C';    # libpq would translate the names of the fields
	my ($status, $output) = capture($user, $sql, @psql, '-v', 'VERBOSITY=verbose');
	return ($status, $status == 0 ? $output : __PACKAGE__->parse($output));
}

# The reason in the output of an execute(), as it was returned: a word of docs/reference/errors.md
# or of the tables above.  It is empty after a success, and if it is not known.
sub reason { my ($output) = @_; return ref $output ? $output->{reason} // '' : '' }

sub has_reason
{
	my ($output, @reasons) = @_;
	return any { $_ eq reason($output) } @reasons;
}

# Why quorum.apply_logins() has failed for a role, or undef.  Only the text of its warnings has the name.
sub of_role
{
	my ($output, $name) = @_;
	return $output =~ /(?:ERROR:|WARNING:  role "\Q$name\E" does not follow the cluster:) +(.*)/
	  ? $1
	  : undef;
}

1;
