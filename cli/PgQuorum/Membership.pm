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
use PgQuorum::Error;
use PgQuorum::Judge;
use PgQuorum::Library;
use PgQuorum::Lost;
use PgQuorum::Majority;
use PgQuorum::Peers;

# How long the leader may take to notice that a member is dead, and a learner to catch up, in seconds
use constant PATIENCE => 30;

# The members, as of now.  Ends the command if the cluster can make no change.
sub current_members
{
	my ($member) = @_;
	my $role = $member->must_run->role;
	fail("this member is $role, and cannot change the cluster",
		'Run this command on another member.')
	  if $role !~ /\A(?:leader|follower|candidate|learner)\z/;
	return @{ JSON::PP->new->decode(
			PgQuorum::Majority::change(
				$member,
				'nothing was changed',
				'SELECT json_agg(m ORDER BY name) FROM quorum.members m'))
	};
}

sub named
{
	my ($name, @members) = @_;
	return (first { $_->{name} eq $name } @members) // (first { $_->{id} eq $name } @members)
	  // fail("the cluster has no member \"$name\"",
		'Its members are: ' . join(', ', map { $_->{name} || $_->{id} } @members) . '.');
}

# Call a function of the extension for a member.  Returns the error if that fails.
sub try_change
{
	my ($member, $function, $target) = @_;
	my ($status, $output) = PgQuorum::Majority::execute(
		$member,
		'the cluster has not confirmed the change',
		"SELECT quorum.$function('$target->{id}'::text)");
	return $status == 0 ? '' : $output;
}

sub try_removal
{
	my ($member, $option, $target) = @_;
	my $error = try_change($member, 'member_remove', $target);
	if ($option->{force} && PgQuorum::Error::has_reason($error, qw(not_enough_started unhealthy)))
	{
		my ($status, $output) =
		  $member->execute(PgQuorum::Library::call('member_remove', $target->{id}, 'true'));
		$error = $status == 0 ? '' : $output;
	}
	# an attempt whose answer was lost may have removed it
	return PgQuorum::Error::has_reason($error, 'member_not_found') ? '' : $error;
}

sub take_out
{
	my ($member, $option, $target) = @_;
	PgQuorum::Lost::note_lost($member, $target);
	my $error = try_removal($member, $option, $target);
	fail("could not remove member \"$target->{name}\": " . PgQuorum::Peers::cause($error),
		'See "pg_quorum doctor".')
	  if $error;
	return;
}

sub remove
{
	my ($member, $option, $name) = @_;
	my @members = current_members($member);
	my $target = named($name, @members);
	fail("\"$name\" is the member of this machine",
		$member->is_launched ? 'Run this command on another member.' : 'Run "pg_quorum leave".')
	  if $target->{is_self};
	my $ruling = PgQuorum::Judge::require_safe($member, $option, 'remove', $target->{id});
	plan(
		"Member \"$name\" will be removed from the cluster"
		  . (($ruling->{standing} // '') =~ /\A(?:works|fresh)\z/ ? ', although it works' : '')
		  . '. It can come back only with a fresh copy of the data.',
		$ruling->{safe} ? $ruling->{cause} : ());
	confirm($option);
	take_out($member, $option, $target);
	say_line(
		"Member \"$name\" is removed."
		  . (
			$member->is_launched
			? ''
			: ' Its machine still has data and keys of the cluster, which "pg_quorum destroy" removes there.'
		  ));
	PgQuorum::Lost::advise($member, $option, $target->{name} || $name);
	return;
}

# The judge's ruling, when the leader has had the time to miss the member.  One that is only cut
# off from the leader may still answer this machine.
sub judge_replacement
{
	my ($member, $option, $target) = @_;
	my $old = PgQuorum::Peers->at($member, $target);
	my $answers = $old->ask && $old->says('member_id') eq $target->{id} && $old->takes_part;
	wait_for(PATIENCE,
		sub { PgQuorum::Judge::ask($member, 'replace', $target->{id})->{reason} ne 'member_works' })
	  if !$answers && !$option->{force};
	my $ruling = PgQuorum::Judge::require_safe($member, $option, 'replace', $target->{id});
	fail(
		"member \"$target->{name}\" is alive: it answers this machine",
		'See "pg_quorum doctor" there. To replace it all the same, add --force.')
	  if $answers
	  && !$option->{force}
	  && ($ruling->{standing} // '') !~ /\A(?:damaged|suspended)\z/;
	return $ruling;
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
		fail("member \"$name\" is alive: it is the one on this machine",
			'To take it out, run "pg_quorum leave".')
		  if $target->{is_self};
		progress("asking member $name");
		my $standing = judge_replacement($member, $option, $target)->{standing} // 'silent';
		my $end =
		  $standing eq 'silent'
		  ? 'does not answer'
		  : 'still answers at its address ("pg_quorum doctor" there may know a way back)';
		plan(
			"Member \"$name\" $end. It will be removed from the cluster, so that a new one can join with its name."
		);
		confirm($option);
		write_file($file, "$name\n", oct(644));
		take_out($member, $option, $target);
		$name = $target->{name};
	}
	say_line(
		"Member \"$name\" is removed. If its machine is used again, run \"pg_quorum destroy\" there first."
	);
	PgQuorum::Lost::advise($member, $option, $name);
	my $urls = $member->sql('SHOW pg_quorum.listen_client_urls');
	say_line(
		"This member serves etcd's API at $urls. The new one serves it only if its \"join\" has --client-url."
	) if $urls ne '';
	PgQuorum::Actions::invite($member, $option, $name);
	return;
}

sub leave
{
	my ($member, $option) = @_;
	$member->start;
	plan("Member \"$member->{name}\" will leave the cluster, and stop.");
	# it may have left before an interruption, and learn of that only now
	my $has_left = sub { $member->role eq 'removed' };
	my ($status, $output) = $has_left->() ? 0 : PgQuorum::Majority::execute(
		$member,
		'the member has not left the cluster',
		'SELECT member_id FROM quorum.status');
	if (!$has_left->())
	{
		my $id = $member->result('the member has not left the cluster', $status, $output);
		my $ruling = PgQuorum::Judge::require_safe($member, $option, 'remove');
		plan($ruling->{cause}) if $ruling->{safe};
		my $error = try_removal($member, $option, { id => $id });
		fail('the member has not left the cluster', PgQuorum::Peers::cause($error))
		  if $error && !$has_left->();
	}
	$member->stop;
	# the machine keeps nothing with which it could log in to the others
	PgQuorum::Certificates::make($member, authority => 1);
	say_line(
		"Member \"$member->{name}\" has left the cluster. Its data is still there; \"pg_quorum destroy\" removes it."
	);
	return;
}

sub promote
{
	my ($member, undef, $name) = @_;
	my $target = named($name, current_members($member));
	return say_line("Member \"$name\" has a vote already.") if !$target->{is_learner};
	plan("Member \"$name\" will get a vote.");
	my $error;
	wait_for(
		PATIENCE,
		sub {
			!PgQuorum::Error::has_reason($error = try_change($member, 'member_promote', $target),
				'learner_not_ready');
		});
	fail("could not promote member \"$name\": " . PgQuorum::Peers::cause($error),
		'See "pg_quorum status".')
	  if $error && !PgQuorum::Error::has_reason($error, 'not_a_learner');
	return say_line("Member \"$name\" has a vote.");
}

sub transfer
{
	my ($member, undef, $name) = @_;
	my (@members, $leader);
	wait_for(
		PATIENCE,
		sub {
			$leader = first { $_->{is_leader} } @members = current_members($member);
		}) or fail('the members are electing a leader', 'See "pg_quorum doctor".');
	my @targets =
		defined $name ? named($name, @members)
	  : !$leader->{is_self} ? $leader
	  : sort { ($b->{match_index} // 0) <=> ($a->{match_index} // 0) }
	  grep { !$_->{is_learner} && !$_->{is_self} } @members;
	fail('no other member has a vote') if !@targets;
	return say_line("Member \"$leader->{name}\" leads already.") if $targets[0] == $leader;
	fail("member \"$name\" is a learner, and cannot lead", "Run \"pg_quorum promote $name\" first.")
	  if $targets[0]{is_learner};
	plan("Member \"$leader->{name}\" will hand the leadership over to "
		  . (defined $name ? "\"$name\"." : 'another voter.'));
	my @problems;
	for my $target (@targets)
	{
		my $problem = try_change($member, 'move_leader', $target)
		  or return say_line("Member \"$target->{name}\" leads.");
		push(@problems, "$target->{name}: " . PgQuorum::Peers::cause($problem));
	}
	return fail(join("\n  ", 'the leadership was not transferred', @problems),
		'See "pg_quorum doctor".');
}

1;
