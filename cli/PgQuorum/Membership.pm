# PgQuorum::Membership - changes of the members of a cluster that works.
#
# The leader refuses what would cost the majority.  A member is named to it by its id, so that
# a change never hits a successor with the same name.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Membership.pm

package PgQuorum::Membership;

use strict;
use warnings;
use JSON::PP;
use List::Util 'first';
use PgQuorum::Actions;
use PgQuorum::Certificates;
use PgQuorum::Common;
use PgQuorum::Majority;
use PgQuorum::Peers;

# How long the leader may take to notice that a member is dead, and a learner to catch up, in seconds
use constant PATIENCE => 30;

# The members, as of now.  Ends the command if the cluster can make no change.
sub current_members
{
	my ($member) = @_;
	my $role = $member->must_run->role;
	fail("this member is $role, and cannot change the cluster", 'Run this command on another member.') if $role !~ /\A(?:leader|follower|candidate|learner)\z/;
	return @{ JSON::PP->new->decode(PgQuorum::Majority::change($member, 'nothing was changed', 'SELECT json_agg(m ORDER BY name) FROM quorum.members m')) };
}

sub named
{
	my ($name, @members) = @_;
	return (first { $_->{name} eq $name } @members) // (first { $_->{id} eq $name } @members)
	  // fail("the cluster has no member \"$name\"", 'Its members are: ' . join(', ', map { $_->{name} || $_->{id} } @members) . '.');
}

# Call a function of the extension for a member.  Returns the cause if that fails.
sub try_change
{
	my ($member, $function, $target) = @_;
	my ($status, $output) = PgQuorum::Majority::execute($member, 'the cluster has not confirmed the change', "SELECT quorum.$function('$target->{id}'::text)");
	return $status == 0 ? '' : PgQuorum::Peers::cause($output);
}

sub take_out
{
	my ($member, $target) = @_;
	my $problem = try_change($member, 'member_remove', $target);
	# an attempt whose answer was lost may have removed it
	fail("could not remove member \"$target->{name}\": $problem", 'See "pg_quorum doctor".') if $problem && $problem !~ /member does not exist/;
	return;
}

sub remove
{
	my ($member, $option, $name) = @_;
	my @members = current_members($member);
	my $target  = named($name, @members);
	fail("\"$name\" is the member of this machine", $member->is_launched ? 'Run this command on another member.' : 'Run "pg_quorum leave".') if $target->{is_self};
	my $voters = grep { !$_->{is_learner} && $_ != $target } @members;
	plan("Member \"$name\" will be removed from the cluster. It can come back only with a fresh copy of the data.",
		"The cluster will have $voters voter" . ($voters == 1 ? '' : 's') . ', of which ' . (int(($voters - 1) / 2) || 'none') . ' may fail.');
	confirm($option);
	take_out($member, $target);
	say_line("Member \"$name\" is removed."
		  . ($member->is_launched ? '' : ' Its machine still has data and keys of the cluster, which "pg_quorum destroy" removes there.'));
	return;
}

# The present leader with its report, or this member if the leader gives none
sub witness
{
	my ($member) = @_;
	my ($leader) = map { PgQuorum::Peers->at($member, $_) } grep { $_->{is_leader} } current_members($member);
	return $leader && $leader->ask ? $leader : PgQuorum::Peers->own($member);
}

# Refuse if this machine or the leader hears from the member.  Returns what is known of its end.
sub require_dead
{
	my ($member, $target) = @_;
	my $old = PgQuorum::Peers->at($member, $target);
	$old->ask;
	my $is_there = $old->says('member_id') eq $target->{id};
	my $hint = "To take it out all the same, run \"pg_quorum remove $target->{name}\", and add another with \"pg_quorum token\".";
	fail("member \"$target->{name}\" is alive", $hint) if $is_there && $old->takes_part;

	my $witness;
	wait_for(PATIENCE, sub {
			$witness = witness($member) if !($witness && $witness->ask && $witness->says('role') eq 'leader');
			return $witness->{report} && !($witness->record_of($target->{name}) // {})->{is_heard} || PgQuorum::Peers::pause();
		})
	  or fail("member \"$target->{name}\" is alive: member \"$witness->{name}\" hears from it", $hint);
	return $is_there ? 'is ' . $old->says('role') . ' ("pg_quorum rejoin" on its machine may bring it back)' : 'does not answer';
}

sub replace
{
	my ($member, $option, $name) = @_;
	my @members = current_members($member);

	# after an interruption, this file tells a member that was removed from a mistyped name
	my $file = $member->file('replaced');
	if (!(-e $file && read_file($file) eq "$name\n") || first { $_->{name} eq $name } @members)
	{
		my $target = named($name, @members);
		fail("member \"$name\" is alive: it is the one on this machine", 'To take it out, run "pg_quorum leave".') if $target->{is_self};
		progress("asking member $name");
		my $end = require_dead($member, $target);
		plan("Member \"$name\" $end. It will be removed from the cluster, so that a new one can join with its name.");
		confirm($option);
		write_file($file, "$name\n", oct(644));
		take_out($member, $target);
		$name = $target->{name};
	}
	say_line("Member \"$name\" is removed. If its machine is used again, run \"pg_quorum destroy\" there first.");
	my $urls = $member->sql('SHOW pg_quorum.listen_client_urls');
	say_line("This member serves etcd's API at $urls. The new one serves it only if its \"join\" has --client-url.") if $urls ne '';
	PgQuorum::Actions::invite($member, $option, $name);
	return;
}

sub leave
{
	my ($member) = @_;
	$member->start;
	plan("Member \"$member->{name}\" will leave the cluster, and stop.");
	# it may have left before an interruption, and learn of that only now
	my $has_left = sub { $member->role eq 'removed' };
	my ($status, $output) = $has_left->() ? 0 : PgQuorum::Majority::execute($member, 'the member has not left the cluster', 'SELECT quorum.leave()');
	fail('the member has not left the cluster', $output =~ s/\s+\z//r) if $status != 0 && !$has_left->();
	$member->stop;
	# the machine keeps nothing with which it could log in to the others
	PgQuorum::Certificates::make($member, authority => 1);
	say_line("Member \"$member->{name}\" has left the cluster. Its data is still there; \"pg_quorum destroy\" removes it.");
	return;
}

sub promote
{
	my ($member, undef, $name) = @_;
	my $target = named($name, current_members($member));
	return say_line("Member \"$name\" has a vote already.") if !$target->{is_learner};
	plan("Member \"$name\" will get a vote.");
	my $problem;
	wait_for(PATIENCE, sub { ($problem = try_change($member, 'member_promote', $target)) !~ /not caught up/ });
	fail("could not promote member \"$name\": $problem", 'See "pg_quorum status".') if $problem && $problem !~ /only a learner/;
	return say_line("Member \"$name\" has a vote.");
}

sub transfer
{
	my ($member, undef, $name) = @_;
	my (@members, $leader);
	wait_for(PATIENCE, sub { $leader = first { $_->{is_leader} } @members = current_members($member) })
	  or fail('the members are electing a leader', 'See "pg_quorum doctor".');
	my @targets = defined $name ? named($name, @members) :
	  !$leader->{is_self} ? $leader :
	  sort { ($b->{match_index} // 0) <=> ($a->{match_index} // 0) } grep { !$_->{is_learner} && !$_->{is_self} } @members;
	fail('no other member has a vote') if !@targets;
	return say_line("Member \"$leader->{name}\" leads already.") if $targets[0] == $leader;
	fail("member \"$name\" is a learner, and cannot lead", "Run \"pg_quorum promote $name\" first.") if $targets[0]{is_learner};
	plan("Member \"$leader->{name}\" will hand the leadership over to " . (defined $name ? "\"$name\"." : 'another voter.'));
	my @problems;
	for my $target (@targets)
	{
		my $problem = try_change($member, 'move_leader', $target) or return say_line("Member \"$target->{name}\" leads.");
		push(@problems, "$target->{name}: " . ($problem =~ /too few members/ ? 'the leader does not hear from it, or its disk is low' : $problem));
	}
	return fail(join("\n  ", 'the leadership was not transferred', @problems), 'See "pg_quorum doctor".');
}

1;
