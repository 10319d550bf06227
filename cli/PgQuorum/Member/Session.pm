# PgQuorum::Member::Session - a session on a member's server that lasts for several queries.
#
# Each query of Queries.pm has a session of its own.  This one keeps its temporary tables and its
# cursors while the command asks a question.  It ends with its first error, or with the command.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Session.pm

package PgQuorum::Member::Session;

use strict;
use warnings;
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;

# psql prints this line after each query.
use constant END_OF_ANSWER => "end of answer\n";

# The server's own limits would end the session while a person thinks.  The context of an error of
# COPY quotes the row, which must not get into the log.
my $SETTINGS = REQUIRE_EXTENSION . <<'SQL';
SET statement_timeout = 0;
SET idle_session_timeout = 0;
SET client_connection_check_interval = '100ms';
SET log_error_verbosity = terse;
SQL

# Begin a session.  A failure shows in the first query.
sub start
{
	my ($class, $member) = @_;
	my $self = bless {}, $class;
	my @psql = $member->psql(qw(-A -t -v VERBOSITY=verbose -v SHOW_CONTEXT=never));

	# libpq would translate the names of the fields of an error.
	local $ENV{LANGUAGE} = 'C';
	$self->{child} = PgQuorum::Base::Child->start(
		[ as_user($member->{user}, @psql) ],
		output => \$self->{output},
		errors => \$self->{errors});
	return $self->feed($SETTINGS);
}

# Send SQL that returns nothing, or data for COPY.  A failure shows in the next query.
sub feed
{
	my ($self, $text) = @_;
	$self->{child}->feed($text);
	return $self;
}

# Execute statements, each of which ends with a semicolon.  Returns the same as Queries::execute().
sub execute
{
	my ($self, $sql) = @_;
	my $child = $self->{child};
	$child->feed("$sql\n\\echo " . END_OF_ANSWER);
	my $length = length(END_OF_ANSWER);
	if ($child->read_until(sub { substr($self->{output}, -$length) eq END_OF_ANSWER }))
	{
		my $answer = substr($self->{output}, 0, -$length);
		$self->{output} = '';
		return (0, $answer);
	}
	my $status = $child->finish;
	my $cause = $self->{errors} || $child->error || "psql has ended with status $status";
	return ($status || 1, PgQuorum::Base::Error->parse($cause));
}

# For a handler of signals: cancel the query.
sub cancel
{
	my ($self) = @_;
	$self->{child}->signal('INT');
	return;
}

1;
