# PgQuorum::Majority - running SQL that needs a majority of the members.
#
# An election is waited for.  But a member that finds too few voters for one says so soon.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Majority.pm

package PgQuorum::Majority;

use strict;
use warnings;
use PgQuorum::Common;
use PgQuorum::Diagnosis;
use PgQuorum::Error;

# How long the members have to elect a leader, and a new leader to hear from all, in seconds
use constant PATIENCE => 30;
use constant NEW_TERM => 5;

# A read, which brings the member up to date.  It waits for as long as a member may take to notice
# that its leader is gone.
use constant READ => <<'SQL';
DO $$ BEGIN
  PERFORM set_config('pg_quorum.request_timeout', (2 * setting::int)::text, true) FROM pg_settings WHERE name = 'pg_quorum.election_timeout';
  PERFORM quorum.revision();
END $$;
SQL

my @NO_ANSWER = qw(no_leader no_quorum member_impaired worker_not_running);
my @UNKNOWN = qw(outcome_unknown transfer_pending);
my @UNHEARD = qw(not_enough_started unhealthy);

# Execute SQL that does no harm if it is repeated, after a read.  Returns what Member::execute()
# does.  Without a majority it ends the command, with a message that begins with the outcome.
sub execute
{
	my ($member, $outcome, $sql) = @_;
	my ($status, $output);
	my $times_alone = 0;
	my $attempt = sub {
		($status, $output) =
		  $member->execute(READ . "SET pg_quorum.request_timeout = '${\ PATIENCE}s'; $sql",
			'-A', '-t');
		return 1 if !PgQuorum::Error::has_reason($output, @NO_ANSWER, @UNKNOWN);

		# once is not enough: the others seem silent after a pause of this machine, too
		$times_alone =
		  PgQuorum::Diagnosis::has_finding(PgQuorum::Diagnosis::ask($member), 'no-quorum')
		  ? $times_alone + 1
		  : 0;
		fail(
			(PgQuorum::Error::has_reason($output, @UNKNOWN) ? 'the outcome is unknown' : $outcome)
			. ': this member reaches no majority',
			'Run "pg_quorum doctor", which names the missing members and the way out.'
		) if $times_alone == 2;
		return 0;
	};
	my $is_final =
	  sub { !wait_for(PATIENCE, $attempt) || !PgQuorum::Error::has_reason($output, @UNHEARD) };

	# a new leader takes those that it has not heard yet for dead
	$is_final->() or wait_for(NEW_TERM, $is_final);
	return ($status, $output);
}

# The same for SQL that must succeed.  Returns its result.
sub change
{
	my ($member, $outcome, $sql) = @_;
	return $member->result($outcome, execute($member, $outcome, $sql));
}

1;
