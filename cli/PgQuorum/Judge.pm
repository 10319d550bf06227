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
use List::Util qw(any);
use PgQuorum::Common;
use PgQuorum::Library;

# How long members that have just connected may take to settle, in seconds
use constant PATIENCE => 30;

sub ask_once
{
	my ($member, $step, $name) = @_;
	my ($status, $output) = $member->execute("SET statement_timeout = '30s';\n" . PgQuorum::Library::call('assess', $step, $name), '-A', '-t');
	return { safe => 0, reason => 'unknown', cause => "Member \"$member->{name}\" cannot tell.", error => $output } if $status != 0;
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
	wait_for(PATIENCE, sub {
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

# End the command if the step is refused.  With --force, only warn.  Returns the ruling.
sub require_safe
{
	my ($member, $option, $step, $name) = @_;
	my $ruling = $option->{force} ? ask_once($member, $step, $name) : ask($member, $step, $name);
	return $ruling if !objects($ruling);
	fail("nothing was changed. $ruling->{cause}", 'See "pg_quorum doctor". To go on all the same, add --force.') if !$option->{force};
	warning(lcfirst($ruling->{cause}));
	return $ruling;
}

1;
