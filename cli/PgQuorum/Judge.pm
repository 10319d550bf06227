# PgQuorum::Judge - asking the server whether the cluster survives a step.
#
# The extension decides (src/judge).  docs/operate/cluster.md lists the steps and the reasons.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Judge.pm

package PgQuorum::Judge;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(any first);
use PgQuorum::Common;
use PgQuorum::Diagnosis;
use PgQuorum::Error;
use PgQuorum::Library;

# How long members that have just connected may take to settle, in seconds
use constant PATIENCE => 30;

# How long a member may take to hear of a start or an election, in seconds
use constant NEWS => 3;

# The server runs the library of a release, which has no judge.  Its last restart must not cost the majority.
sub of_release
{
	my ($member, $step, $name) = @_;
	my $diagnosis = PgQuorum::Diagnosis::ask($member);
	my @members = @{ $diagnosis->{members} };
	my $target =
	  first { defined $name ? $_->{id} eq $name || ($_->{name} // '') eq $name : $_->{is_self} }
	  @members;
	return if !$diagnosis->{leader} || !$target || !$target->{reachable};
	return (reason => 'member_works', cause => "Member \"$target->{name}\" is alive.")
	  if $step eq 'replace';
	my @voters = grep { $_->{role} !~ /\A(?:learner|awaited)\z/ } @members;
	my $rest = grep { $_ != $target && $_->{reachable} && $_->{role} ne 'suspended' } @voters;
	return if $step ne 'stop' && $step ne 'move' || @voters < 2 || $rest > @voters / 2;
	return (
		reason => @voters == 2 ? 'too_few_voters' : 'costs_majority',
		cause => 'The cluster would have no majority without this member.');
}

sub ask_once
{
	my ($member, $step, $name) = @_;
	my ($status, $output) = $member->execute(
		"SET statement_timeout = '30s';\n" . PgQuorum::Library::call('assess', $step, $name),
		'-A', '-t');
	return {
		safe => 0,
		reason => 'unknown',
		cause => "Member \"$member->{name}\" cannot tell.",
		PgQuorum::Error::has_reason($output, 'undefined_function')
		? of_release($member, $step, $name)
		: ()
	  }
	  if $status != 0;
	my $ruling = JSON::PP->new->decode($output);
	$ruling->{cause} =~ s/\.  /. /g;
	return $ruling;
}

# What quorum.assess() says about a step of the member with this name or id, or else of this one.
# If the server gives no answer, the reason is "unknown".
sub ask
{
	my ($member, $step, $name) = @_;
	my $ruling;
	wait_for(
		PATIENCE,
		sub {
			$ruling = ask_once($member, $step, $name);
			return 1 if $ruling->{reason} ne 'unsettled';
			progress('waiting for members that have only just connected');
			return 0;
		});
	return $ruling;
}

# Is the step refused?  Not if the member cannot tell, for the step may be what mends it.  Nor in a
# cluster of one or two, which can never spare a member.
sub objects
{
	my ($ruling) = @_;
	return !any { $_ eq $ruling->{reason} } qw(ok unknown too_few_voters);
}

# End the command if the step is refused.  With --force, only warn; with "insists" too, but not
# before a member that is coming back has had its time.  "if_typed" insists unless a person is
# there.  Returns the ruling.
sub require_safe
{
	my ($member, $option, $step, $name) = @_;
	my $ruling = ask_once($member, $step, $name);
	wait_for(NEWS, sub { !objects($ruling = ask($member, $step, $name)) })
	  if objects($ruling) && !$option->{force};
	return $ruling if !objects($ruling);
	fail("nothing was changed. $ruling->{cause}", 'To end the cluster, run "pg_quorum destroy".')
	  if $ruling->{reason} eq 'last_voter';
	my $goes_on =
		 $option->{force}
	  || $option->{insists}
	  || $option->{if_typed} && !is_stopped_by_person($ruling->{cause});
	fail("nothing was changed. $ruling->{cause}",
		'See "pg_quorum doctor". To go on all the same, add --force.')
	  if !$goes_on;
	warning(lcfirst($ruling->{cause}));
	return $ruling;
}

1;
