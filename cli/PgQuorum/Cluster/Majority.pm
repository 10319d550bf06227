# PgQuorum::Cluster::Majority - running SQL that needs a majority of the members.
#
# The SQL is repeated while the cluster elects a leader, so it must do no harm if it runs twice.
# If the member reaches too few voters for an election, the command ends without that wait.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Majority.pm

package PgQuorum::Cluster::Majority;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Cluster::Diagnosis;

# How long the members have to elect a leader, and to answer a request
use constant ELECTION_SECONDS => 30;

# How long a new leader has to hear from all members
use constant NEW_LEADER_SECONDS => 5;

# SQL that brings the member up to date.  It waits for twice the election timeout, which is how
# long a member may take to notice that its leader is gone.  Five heartbeats are its least value.
use constant LINEARIZABLE_READ => <<'SQL';
DO $$ BEGIN
  PERFORM set_config('pg_quorum.request_timeout', (2 * greatest(e.setting::int, 5 * h.setting::int))::text, true)
  FROM pg_settings e, pg_settings h WHERE e.name = 'pg_quorum.election_timeout' AND h.name = 'pg_quorum.heartbeat_interval';
  PERFORM quorum.revision();
END $$;
SQL

# Reasons of errors (see Error.pm) after which the request has had no effect
my @NOT_EXECUTED = qw(no_leader no_quorum member_impaired worker_not_running);

# Reasons after which the request may have taken effect
my @OUTCOME_UNKNOWN = qw(outcome_unknown transfer_pending);

# Reasons with which the leader refuses a change because it has not heard from enough members
my @MEMBERS_NOT_HEARD = qw(not_enough_started unhealthy);

# End the command, after an attempt that has failed with the error $error.
sub fail_without_majority
{
	my ($outcome, $error) = @_;
	$outcome = 'the outcome is unknown'
	  if PgQuorum::Base::Error::has_reason($error, @OUTCOME_UNKNOWN);
	return fail("$outcome: this member reaches no majority",
		'Run "pg_quorum doctor", which names the missing members and the way out.');
}

# Execute $sql on the member, after a linearizable read.  Returns psql's exit status and its
# output or error, as Queries::execute() does.
#
# Ends the command if the member reaches no majority.  The message then begins with $outcome,
# which says what that means for the user, such as "nothing was changed".
sub execute
{
	my ($member, $outcome, $sql) = @_;
	my $set_timeout = "SET pg_quorum.request_timeout = '" . ELECTION_SECONDS . "s'; ";
	my ($status, $output);
	my $times_without_quorum = 0;

	# One attempt.  Returns whether the cluster has answered, be it with a refusal.
	my $attempt = sub {
		($status, $output) = $member->execute(LINEARIZABLE_READ . $set_timeout . $sql, '-A', '-t');
		return 1 if !PgQuorum::Base::Error::has_reason($output, @NOT_EXECUTED, @OUTCOME_UNKNOWN);

		# The diagnosis must say so twice in a row, because the other members also seem
		# silent for a moment after this machine has paused.
		my $diagnosis = PgQuorum::Cluster::Diagnosis::ask($member);
		if (PgQuorum::Cluster::Diagnosis::has_finding($diagnosis, 'no-quorum'))
		{
			$times_without_quorum++;
		}
		else
		{
			$times_without_quorum = 0;
		}
		fail_without_majority($outcome, $output) if $times_without_quorum == 2;
		return 0;
	};

	# Attempts for the length of an election.  Returns whether their result is final.  It is not
	# if a new leader has refused only because it takes the members for dead that it has not
	# heard from yet.
	my $attempt_until_answer = sub {
		my $has_answer = wait_for(ELECTION_SECONDS, $attempt);
		return 1 if !$has_answer;
		return !PgQuorum::Base::Error::has_reason($output, @MEMBERS_NOT_HEARD);
	};

	my $is_final = $attempt_until_answer->();
	wait_for(NEW_LEADER_SECONDS, $attempt_until_answer) if !$is_final;
	return ($status, $output);
}

# Like execute(), for SQL that must succeed.  Returns its output.  Any error ends the command,
# with a message that begins with $outcome.
sub change
{
	my ($member, $outcome, $sql) = @_;
	my ($status, $output) = execute($member, $outcome, $sql);
	return $member->output_or_fail($outcome, $status, $output);
}

1;
