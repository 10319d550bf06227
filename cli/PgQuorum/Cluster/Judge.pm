# PgQuorum::Cluster::Judge - asking the server whether the cluster survives a step.
#
# A $step is a word such as "stop", "remove" or "replace".  quorum.assess() decides (src/judge), and
# docs/reference/membership.md lists the steps.  Its result is an "assessment", a hash with:
#
#   safe       whether the step does no harm
#   reason     a word such as "ok" or "costs_majority".  It is "unknown" if the member takes no
#              part in a cluster, and "no_answer" if its server runs, but could not be asked.
#   cause      the same as sentences for the operator
#   standing   how well the member in question works, if the server knows it
#
# $target is the name or the id of the member in question.  If it is undef, that is $member, the one
# of this machine, which is always the one that is asked.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Judge.pm

package PgQuorum::Cluster::Judge;

use strict;
use warnings;
use JSON::PP;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Peers;
use PgQuorum::Member;

# How long members that have just connected may take to count as working
use constant SETTLE_SECONDS => 30;

# How long a member may take to hear of another's start, or of an election
use constant RECHECK_SECONDS => 3;

# The reasons that let a step go on.  No majority depends on a member that takes no part, and the
# step may be what mends it.  A cluster of one or two voters can never spare one, so it could never
# be restarted.
my %ALLOWS_STEP = map { ($_ => 1) } qw(ok unknown too_few_voters);

# The assessment after a query has failed with $error.  A server that refuses this command's
# session may well be working for its cluster.
sub without_answer
{
	my ($member, $error) = @_;
	my $who = "Member \"$member->{name}\"";
	return { safe => 0, reason => 'unknown', cause => "$who does not run." }
	  if !$member->is_running;
	my $line = PgQuorum::Cluster::Peers::error_in_one_line($error);
	my $cause = "$who runs, but does not tell whether the cluster can spare it: $line.";
	return { safe => 0, reason => 'no_answer', cause => $cause };
}

# Returns the assessment of this moment.
sub ask_once
{
	my ($member, $step, $target) = @_;
	my $literal = defined $target ? PgQuorum::Member::quote($target) : 'NULL';
	my ($status, $output) = $member->ask_if_current("SELECT quorum.assess('$step', $literal)");
	return without_answer($member, $output) if $status != 0;

	# "stop" and "destroy" must get to their question whatever the server answers.
	my $assessment =
	  eval { JSON::PP->new->decode($output) } // return without_answer($member, $output);

	# The server puts two spaces between sentences, and the command one.
	$assessment->{cause} =~ s/\.  /. /g;
	return $assessment;
}

# The same as ask_once(), but it waits while the answer depends on members that have just connected.
sub ask
{
	my ($member, $step, $target) = @_;
	my $assessment;
	my $is_settled = sub {
		$assessment = ask_once($member, $step, $target);
		return 1 if $assessment->{reason} ne 'unsettled';
		progress('waiting for members that have only just connected');
		return 0;
	};
	wait_for(SETTLE_SECONDS, $is_settled);
	return $assessment;
}

# Does an assessment forbid the step?
sub is_refusal
{
	my ($assessment) = @_;
	return !$ALLOWS_STEP{ $assessment->{reason} };
}

# Say what harm a step does, and return only after a yes.  %how is for confirm().
sub confirm_harm
{
	my ($option, $harm, %how) = @_;
	return warning(lcfirst($harm)) if $option->{yes};
	plan($harm);
	return confirm($option, %how);
}

# End the command if a step is refused, and otherwise return the assessment.  These keys of $option
# overrule a refusal, except that of the last voter's removal:
#
#   force   at once
#   asks    with a yes, after a member that is coming back has had its time
sub require_safe
{
	my ($member, $option, $step, $target) = @_;
	my $assessment = ask_once($member, $step, $target);
	if (is_refusal($assessment) && !$option->{force})
	{
		my $is_allowed = sub {
			$assessment = ask($member, $step, $target);
			return !is_refusal($assessment);
		};
		wait_for(RECHECK_SECONDS, $is_allowed);
	}
	return $assessment if !is_refusal($assessment);

	my $message = "nothing was changed. $assessment->{cause}";
	if ($assessment->{reason} eq 'last_voter')
	{
		fail($message, 'To end the cluster, run "pg_quorum destroy".');
	}
	if (!$option->{force} && !$option->{asks})
	{
		fail($message, 'See "pg_quorum doctor". To go on all the same, add --force.');
	}
	confirm_harm({ yes => $option->{force} || $option->{yes} }, $assessment->{cause});
	return $assessment;
}

1;
