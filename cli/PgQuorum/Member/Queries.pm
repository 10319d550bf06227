# PgQuorum::Member::Queries - the methods of a member that talk to its running server.
#
# This is the base class of PgQuorum::Member.  Each query is one run of psql, as the superuser,
# through the server's Unix socket.  The methods that run SQL differ in how they fail:
#
#   execute()   returns the exit status and the error
#   try_sql()   returns undef
#   sql()       ends the command with psql's whole error; for queries that should never fail
#   answer()    ends the command with a message for the user; for what the user has asked for
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Queries.pm

package PgQuorum::Member::Queries;

use strict;
use warnings;
use JSON::PP;
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Migration;

# How long the raft worker may take to get ready after the server
use constant WORKER_START_SECONDS => 60;

# How long a new member with a small store may take to get its vote
use constant PROMOTION_SECONDS => 30;

# SQL that lets the views answer without a quorum.  As an option of the connection, the setting
# would keep the command out of a server that lacks it, and so from seeing that it is too old.
use constant READ_OWN_COPY => <<'SQL';
DO $$ BEGIN
  IF current_setting('pg_quorum.keys_consistency', true) IS NOT NULL THEN
    SET pg_quorum.keys_consistency = serializable;
  END IF;
END $$;
SQL

# Returns the command line of psql for a person, with @options at its end.
sub interactive_psql
{
	my ($self, @options) = @_;

	# The database has the user's name.  Beside -d, psql would ignore an argument such as "n2".
	my @connection = ('-h', $self->socket_folder, '-p', $self->{port}, '-U', 'postgres');
	return ("$self->{bin}/psql", @connection, @options);
}

# Returns the command line of psql for this program, with @options at its end.  Its queries must
# not find functions that other roles have created, nor get the quorum.prefix of the database or
# the server.
sub psql
{
	my ($self, @options) = @_;
	my $conninfo =
	  "dbname=postgres connect_timeout=30 options='-csearch_path=pg_catalog -cquorum.prefix='";
	return $self->interactive_psql('-X', '-q', '-v', 'ON_ERROR_STOP=1', '-d', $conninfo, @options);
}

# Execute $sql, with these further options of psql.  Returns psql's exit status, and then its
# output if that is 0, or else a PgQuorum::Base::Error.  SQL that names the schema quorum fails unless
# the extension exists.
sub execute
{
	my ($self, $sql, @options) = @_;
	$sql = REQUIRE_EXTENSION . READ_OWN_COPY . $sql if $sql =~ /\bquorum\./;
	return PgQuorum::Base::Error::capture_psql($self->{user}, $sql, $self->psql(@options));
}

# Like execute(), with unaligned rows, for a query that commands send to any server.  It fails
# after 30 seconds, and for a server to which Migration.pm objects.
sub ask_if_current
{
	my ($self, $sql) = @_;
	my $before = "SET statement_timeout = '30s';\n" . PgQuorum::Migration::REQUIRE_CURRENT_SQL;
	return $self->execute($before . $sql, '-A', '-t');
}

# Execute $sql.  Returns its rows, unaligned and without the last line break, or undef if it fails.
sub try_sql
{
	my ($self, $sql) = @_;
	my ($status, $output) = $self->execute($sql, '-A', '-t');
	chomp $output;
	return $status == 0 ? $output : undef;
}

# Like try_sql(), but a failure ends the command.
sub sql
{
	my ($self, $sql) = @_;
	my ($status, $output) = $self->execute($sql, '-A', '-t');
	chomp $output;
	fail('a query failed', $output) if $status != 0;
	return $output;
}

# Like sql(), but the message of a failure begins with $outcome, which says what that means for
# the user, such as "nothing was changed".
sub answer
{
	my ($self, $outcome, $sql) = @_;
	my ($status, $output) = $self->execute($sql, '-A', '-t');
	return $self->output_or_fail($outcome, $status, $output);
}

# Takes what execute() has returned.  After a success, returns the output without its last line
# break.  Otherwise ends the command with $outcome and the server's message.
sub output_or_fail
{
	my (undef, $outcome, $status, $output) = @_;
	return $output =~ s/\n\z//r if $status == 0;

	my ($message) = $output =~ /(?:ERROR|FATAL): +(.*)/;
	$message //= $output =~ s/\s+\z//r;
	my @details = $output =~ /^(?:DETAIL|HINT): +(.*)/mg;
	my $hint = join(' ', @details);
	return fail("$outcome: $message", $hint || undef);
}

# Returns the member's role in quorum.status.  That is "stopped" until the raft worker is ready,
# which this waits for.  Ends the command if the server does not answer.
sub role
{
	my ($self) = @_;
	my $role;
	wait_for(
		WORKER_START_SECONDS,
		sub {
			$role = $self->sql('SELECT role FROM quorum.status');
			return $role ne 'stopped';
		});
	return $role;
}

# Does the member know a leader?  False also if its server does not answer.
sub has_leader
{
	my ($self) = @_;
	my $answer = $self->try_sql('SELECT leader IS NOT NULL FROM quorum.status') // '';
	return $answer eq 't';
}

# For a member that takes no part in a cluster: returns the reason (see Error.pm) with which it
# refuses a read, or '' if it does not.  That error stays out of the server's log.
sub read_refusal_reason
{
	my ($self) = @_;
	my ($status, $output) =
	  $self->execute("SET log_min_messages = log; SET pg_quorum.request_timeout = '10ms';\n"
		  . 'SELECT true FROM quorum.revision()');
	return $status == 0 ? '' : PgQuorum::Base::Error::reason($output);
}

# If the member takes no part in a cluster until a person does something, returns a message and
# a hint for fail().  Otherwise, or if its server does not answer, returns an empty list.
sub obstacle
{
	my ($self) = @_;
	my $row = $self->try_sql(<<'SQL');
SELECT role, coalesce(quarantined, reason) FROM quorum.status
WHERE role IN ('removed', 'idle')
	OR role = 'quarantined' AND current_setting('pg_quorum.auto_rejoin', true) IS DISTINCT FROM 'on'
SQL
	my ($role, $explanation) = split(/\|/, $row // '', 2);
	return if !$role;

	if ($role eq 'idle')
	{
		return if $self->read_refusal_reason ne 'misconfigured';
		return ($explanation, 'Correct it, and run "pg_quorum stop" and "pg_quorum start".');
	}
	if ($role eq 'quarantined')
	{
		return ("member \"$self->{name}\" is quarantined: $explanation",
			'Run "pg_quorum doctor". In most cases it advises "pg_quorum rejoin".');
	}
	return (
		"member \"$self->{name}\" was removed from its cluster, and still has its old data",
		'Run "pg_quorum rejoin", which needs a token and replaces the data. ' . $self->AFTER_LEAVE);
}

# Wait until the member knows a leader.  Ends the command after $seconds, or as soon as there is
# an obstacle().
# The function $advise, if given, returns further sentences for the hint.
sub await_leader
{
	my ($self, $seconds, $advise) = @_;
	my $has_leader = wait_for(
		$seconds,
		sub {
			return 1 if $self->has_leader;
			my ($message, $hint) = $self->obstacle;
			fail($message, $hint) if defined $hint;
			return 0;
		});
	return if $has_leader;

	my $explanation = $self->try_sql('SELECT reason FROM quorum.status');
	my $hint = join(' ', $explanation || (), $advise ? $advise->() : (), 'Run "pg_quorum doctor".');
	return fail("the member has not found a leader within $seconds seconds", $hint);
}

# Returns the members as this one knows them, ordered by name; that needs no majority.  Each is a
# hash with name, conninfo, is_self and is_learner of quorum.members, and with the host and the
# port of its conninfo, which are undef if it has none.  Ends the command if the query fails.
sub records
{
	my ($self) = @_;
	my $json = $self->sql(q{SELECT coalesce(json_agg(m), '[]') FROM }
		  . '(SELECT name, conninfo, is_self, is_learner FROM quorum.members ORDER BY name) m');
	my @records = @{ JSON::PP->new->decode($json) };
	for my $row (@records)
	{
		($row->{host}, $row->{port}) = PgQuorum::Base::Address::of_conninfo($row->{conninfo} // '');
	}
	return @records;
}

# Wait until the cluster has made this member a voter.  Returns false if it is still a learner
# after PROMOTION_SECONDS.
sub has_vote
{
	my ($self) = @_;
	return wait_for(
		PROMOTION_SECONDS,
		sub {
			my $answer = $self->try_sql('SELECT NOT is_learner FROM quorum.members WHERE is_self')
			  // '';
			return $answer eq 't';
		});
}

1;
