# PgQuorum::Command::Membership - the commands "remove", "replace", "leave", "promote", "transfer"
# and "revoke --member".
#
# They change the members, or the leader, of a cluster that has a majority.  The leader refuses
# a change that would cost the majority.
#
# $member is the member on this machine (Member.pm), and $option the hash of the command's
# options.  $target is the row of quorum.members for the member that is changed.  SQL names it by
# its id, so that a change never hits a later member with the same name.  An "assessment" is what
# quorum.assess() says about a change; see Judge.pm.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Membership.pm

package PgQuorum::Command::Membership;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(any first);
use PgQuorum::Base::Address;
use PgQuorum::Base::ClientUrl;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Base::Pem;
use PgQuorum::Base::Quoting;
use PgQuorum::Cluster::Judge;
use PgQuorum::Cluster::Majority;
use PgQuorum::Cluster::Peers;
use PgQuorum::Cluster::Registry;
use PgQuorum::Command::Actions;
use PgQuorum::Command::Departure;
use PgQuorum::Member;
use PgQuorum::Member::Certificates;

# How long the leader may take to notice that a member is dead, a learner to catch up, and the
# members to elect a leader
use constant WAIT_SECONDS => 30;

# Returns the rows of quorum.members as hashes, ordered by name, after a linearizable read.
# Ends the command if the member takes no part in a cluster, or reaches no majority.
sub current_members
{
	my ($member) = @_;
	my $role = $member->must_run->role;
	if (!PgQuorum::Cluster::Peers::is_active_role($role))
	{
		fail("this member is $role, and cannot change the cluster",
			'Run this command on another member.');
	}
	my $json = PgQuorum::Cluster::Majority::change(
		$member,
		'nothing was changed',
		'SELECT json_agg(m ORDER BY name) FROM quorum.members m');
	return @{ JSON::PP->new->decode($json) };
}

# The row among @members that has $name as its name, or else as its id.  Ends the command if
# there is none.
sub find_member
{
	my ($name, @members) = @_;
	my $target = first { $_->{name} eq $name } @members;
	$target //= first { $_->{id} eq $name } @members;
	return $target if $target;

	my $names = join(', ', map { $_->{name} || $_->{id} } @members);
	return fail("the cluster has no member \"$name\"", "Its members are: $names.");
}

# Call quorum.$function() with the target's id.  Returns the error, or '' after a success.
sub try_change
{
	my ($member, $function, $target) = @_;
	my ($status, $output) = PgQuorum::Cluster::Majority::execute(
		$member,
		'the cluster has not confirmed the change',
		"SELECT quorum.$function('$target->{id}'::text)");
	return $status == 0 ? '' : $output;
}

# Remove the target from the cluster; with --force, even if too few members would be left
# running.  Returns the error, or '' after a success.
sub try_removal
{
	my ($member, $option, $target) = @_;
	my $error = try_change($member, 'member_remove', $target);
	if ($option->{force}
		&& PgQuorum::Base::Error::has_reason($error, qw(not_enough_started unhealthy)))
	{
		my $forced_removal = "SELECT quorum.member_remove('$target->{id}'::text, true)";
		my ($status, $output) = $member->execute($forced_removal);
		$error = $status == 0 ? '' : $output;
	}

	# An earlier attempt, whose answer was lost, may have removed the target.
	return '' if PgQuorum::Base::Error::has_reason($error, 'member_not_found');
	return $error;
}

# Remove the member of another machine.  Ends the command if the cluster refuses.
sub remove_other_member
{
	my ($member, $option, $target) = @_;
	my $error = try_removal($member, $option, $target);
	if ($error)
	{
		fail(
			"could not remove member \"$target->{name}\": "
			  . PgQuorum::Cluster::Peers::error_in_one_line($error),
			'See "pg_quorum doctor".');
	}
	return;
}

# After the removal of the member with this name: say whether its machine is shut out.
sub report_access
{
	my ($member, $name) = @_;
	return if !PgQuorum::Cluster::Registry::applies($member);
	my $obstacle = PgQuorum::Cluster::Registry::shut_out($member, $name);
	return say_line('Its machine has no access any more.') if !defined $obstacle;
	return warning("its machine still has access, because $obstacle\n"
		  . "Hint: Mend that, and run \"pg_quorum revoke --member $name\".");
}

# "pg_quorum remove NAME": ask the user, and remove the member with this name or id.  Ends the
# command if that is the member of this machine, or if the removal is refused.
sub remove
{
	my ($member, $option, $name) = @_;
	my $target = find_member($name, current_members($member));
	if ($target->{is_self})
	{
		my $hint =
		  $member->is_launched ? 'Run this command on another member.' : 'Run "pg_quorum leave".';
		fail("\"$name\" is the member of this machine", $hint);
	}

	my $assessment =
	  PgQuorum::Cluster::Judge::require_safe($member, $option, 'remove', $target->{id});
	my $standing = $assessment->{standing} // '';
	my $although = $standing eq 'works' || $standing eq 'fresh' ? ', although it works' : '';
	plan(   "Member \"$name\" will be removed from the cluster$although. "
		  . 'It can come back only with a token, and a fresh copy of the data.');
	plan($assessment->{cause}) if $assessment->{safe};
	PgQuorum::Cluster::Registry::announce_enforcement($member);
	confirm($option);

	remove_other_member($member, $option, $target);
	my $report = "Member \"$name\" is removed.";
	if (!$member->is_launched)
	{
		$report .= ' "pg_quorum leave" and then "pg_quorum destroy" remove its data there.';
	}
	say_line($report);
	report_access($member, $target->{name} || $name);
	return;
}

# Is a machine of this name known that is no member, or had a successor?  @records are the registry's.
sub has_former_machine
{
	my ($member, $name, @records) = @_;
	return 1
	  if any { $_->{name} eq $name && ($_->{kind} eq 'removal' || $_->{has_ended}) } @records;
	my %is_member = map { ($_->{id} => 1) } current_members($member);
	my $notes = notes_of(PgQuorum::Member::Certificates::read_tls_file($member, 'ca.key'));
	return any { /\A(\S+) \Q$name\E\z/ && !$is_member{$1} } noted('lost', $notes);
}

# "pg_quorum revoke --member NAME": end the access of a machine that no removal has ended, as after
# a recovery or an upgrade.  A member of this name is removed, unless it is that machine's successor.
sub revoke
{
	my ($member, $option) = @_;
	my $name = $option->{member};
	my $named = first { $_->{name} eq $name || $_->{id} eq $name } current_members($member);
	fail("member \"$member->{name}\" has certificates that pg_quorum has not made")
	  if !PgQuorum::Cluster::Registry::applies($member);
	my @records = PgQuorum::Cluster::Registry::records($member);
	if ($named && !has_former_machine($member, $name, @records))
	{
		fail("member \"$name\" is alive",
			'To shut it out all the same, run this on another member, with --force.')
		  if $named->{is_self} || (!$option->{force} && answers_this_machine($member, $named));
		return remove($member, $option, $name);
	}
	if (PgQuorum::Cluster::Registry::are_enforced(@records)
		&& !any { $_->{kind} ne 'client' && $_->{name} eq $name } @records)
	{
		fail("the cluster has no member \"$name\", and no key of one", 'Check the spelling.')
		  if !has_former_machine($member, $name, @records);
	}

	plan("The machine that was member \"$name\" will be shut out.");
	plan(   "The present member \"$name\" has joined later, and stays. "
		  . "If its machine is lost too, run \"pg_quorum remove $name\".")
	  if $named;
	PgQuorum::Cluster::Registry::announce_enforcement($member);
	confirm($option);
	my $obstacle = PgQuorum::Cluster::Registry::shut_out($member, $name);
	fail("the machine still has access, because $obstacle", 'Mend that, and repeat this command.')
	  if defined $obstacle;
	say_line('Its machine has no access any more.');
	return;
}

# Has "revoke --member" nothing to do for this name?
sub is_shut_out
{
	my ($member, $name) = @_;
	my $is_member = any { $_->{name} eq $name || $_->{id} eq $name } current_members($member);
	my @records = PgQuorum::Cluster::Registry::records($member);
	return 0 if !PgQuorum::Cluster::Registry::are_enforced(@records);
	return 0 if !has_former_machine($member, $name, @records);
	return $is_member || !PgQuorum::Cluster::Registry::has_keys($name, @records);
}

# Does the target answer this machine, as a member that takes part in a cluster?
sub answers_this_machine
{
	my ($member, $target) = @_;
	my $peer = PgQuorum::Cluster::Peers->at($member, $target);
	return 0 if !$peer->ask;
	return $peer->reported('member_id') eq $target->{id} && $peer->takes_part;
}

# Returns the assessment of replacing the target.  Without --force, ends the command if the
# target is alive.  This machine asks it too, because it may only be cut off from the leader.
sub assess_replacement
{
	my ($member, $option, $target) = @_;
	my $answers = answers_this_machine($member, $target);
	if (!$answers && !$option->{force})
	{
		# Give the leader the time to notice that the target is dead.
		wait_for(
			WAIT_SECONDS,
			sub {
				my $assessment = PgQuorum::Cluster::Judge::ask($member, 'replace', $target->{id});
				return $assessment->{reason} ne 'member_works';
			});
	}

	my $assessment =
	  PgQuorum::Cluster::Judge::require_safe($member, $option, 'replace', $target->{id});
	my $standing = $assessment->{standing} // '';
	my $is_broken = $standing eq 'damaged' || $standing eq 'suspended';
	if ($answers && !$is_broken && !$option->{force})
	{
		fail(
			"member \"$target->{name}\" is alive: it answers this machine",
			'See "pg_quorum doctor" there. To replace it all the same, add --force.');
	}
	return $assessment;
}

# Ask the user whether the target, which the user has called $name, shall be replaced.  Returns
# only if the command may go on.
sub confirm_replacement
{
	my ($member, $option, $target, $name) = @_;
	if ($target->{is_self})
	{
		fail("member \"$name\" is alive: it is the one on this machine",
			'To take it out, run "pg_quorum leave".');
	}

	progress("asking member $name");
	my $assessment = assess_replacement($member, $option, $target);
	my $state = 'does not answer';
	if (($assessment->{standing} // 'silent') ne 'silent')
	{
		$state = 'still answers at its address ("pg_quorum doctor" there may know a way back)';
	}
	plan(   "Member \"$name\" $state. "
		  . 'It will be removed from the cluster, so that a new one can join with its name.');
	PgQuorum::Cluster::Registry::announce_enforcement($member);
	confirm($option);
	return;
}

# The text of a client URL of a member at $host, with ADDRESS in place of that.  What only its own
# machine could reach stays so.
sub url_of_successor
{
	my ($url, $host) = @_;
	return $url->{text} if lc($url->{host} // '') ne lc($host);
	return $url->{text} if PgQuorum::Base::ClientUrl::is_local($url);
	return $url->{text} =~ s{//\[?\K\Q$url->{host}\E}{ADDRESS}ir;
}

# The options of "join" for a member that applications find where they found the target
sub options_of_successor
{
	my ($target) = @_;
	my ($host, $port) = PgQuorum::Base::Address::of_conninfo($target->{conninfo} // '');
	my @options = ('--name', $target->{name}, qw(--address ADDRESS));
	return "@options" if !defined $host;

	push(@options, '--port', $port) if $port != PgQuorum::Member::DEFAULT_PORT;
	my @urls = map { PgQuorum::Base::ClientUrl::of_setting($_) } @{ $target->{client_urls} // [] };
	my $urls = join(',', map { url_of_successor($_, $host) } @urls);
	push(@options, '--client-url', PgQuorum::Base::Quoting::for_shell($urls)) if @urls;
	return "@options";
}

# "pg_quorum replace NAME": remove a dead member, and print the command with which a new one
# joins under its name.  Can be repeated after an interruption.
sub replace
{
	my ($member, $option, $name) = @_;
	my @members = current_members($member);

	# The file has the name that the last "replace" was given.  A repeated command can so tell
	# a member that is removed already from a mistyped name.  A second line has the options of
	# "join", for which the cluster then has no record.
	my $file = $member->file('replaced');
	my ($last_name, $successor) = -e $file ? split(/\n/, read_file($file)) : ();
	my $is_member = any { $_->{name} eq $name || $_->{id} eq $name } @members;
	if ($is_member || !defined $last_name || $last_name ne $name)
	{
		my $target = find_member($name, @members);
		confirm_replacement($member, $option, $target, $name);
		$successor = options_of_successor($target);
		write_file($file, "$name\n$successor\n", oct(644));
		remove_other_member($member, $option, $target);

		# The user may have given the id.
		$name = $target->{name};
	}
	$successor //= options_of_successor({ name => $name });

	say_line("Member \"$name\" is removed. "
		  . 'If its machine is used again, run "pg_quorum destroy" there first.');
	report_access($member, $name);
	say_line('If it served etcd\'s API with --anonymous, give "join" that option too.')
	  if $successor =~ / --client-url /;
	PgQuorum::Command::Actions::invite($member, $option, $successor);
	return;
}

# Remove the member of this machine from its cluster, unless it is removed already.  Ends the
# command if the cluster refuses.
sub remove_local_member
{
	my ($member, $option) = @_;
	my $outcome = 'the member has not left the cluster';
	return if $member->role eq 'removed';

	# If an interrupted command has removed the member, it may learn of that only by this query.
	my ($status, $output) =
	  PgQuorum::Cluster::Majority::execute($member, $outcome,
		'SELECT member_id FROM quorum.status');
	return if $member->role eq 'removed';
	my $id = $member->output_or_fail($outcome, $status, $output);

	my $assessment = PgQuorum::Cluster::Judge::require_safe($member, $option, 'remove');
	plan($assessment->{cause}) if $assessment->{safe};
	confirm($option) if PgQuorum::Cluster::Registry::announce_enforcement($member);
	my $error = try_removal($member, $option, { id => $id });
	if ($error && $member->role ne 'removed')
	{
		fail($outcome, PgQuorum::Cluster::Peers::error_in_one_line($error));
	}
	return;
}

# "pg_quorum leave": remove the member of this machine from its cluster, and stop it.  Its data
# stays.  Can be repeated after an interruption.
sub leave
{
	my ($member, $option) = @_;
	$member->start;
	plan("Member \"$member->{name}\" will leave the cluster, and stop.");
	remove_local_member($member, $option);
	$member->stop;

	# With the old authority's key, the machine could pose as a member to clients.
	PgQuorum::Member::Certificates::make($member, authority => 1);
	PgQuorum::Command::Departure::note($member);
	say_line("Member \"$member->{name}\" has left the cluster. "
		  . 'Its data is still there; "pg_quorum destroy" removes it.');
	return;
}

# "pg_quorum promote NAME": make a learner a voter.  Ends the command if the learner does not
# catch up in time, or the cluster refuses for another reason.
sub promote
{
	my ($member, undef, $name) = @_;
	my $target = find_member($name, current_members($member));
	if (!$target->{is_learner})
	{
		say_line("Member \"$name\" has a vote already.");
		return;
	}

	plan("Member \"$name\" will get a vote.");
	my $error;
	wait_for(
		WAIT_SECONDS,
		sub {
			$error = try_change($member, 'member_promote', $target);
			return !PgQuorum::Base::Error::has_reason($error, 'learner_not_ready');
		});

	# An earlier attempt, whose answer was lost, may have promoted the target.
	if ($error && !PgQuorum::Base::Error::has_reason($error, 'not_a_learner'))
	{
		fail(
			"could not promote member \"$name\": "
			  . PgQuorum::Cluster::Peers::error_in_one_line($error),
			'See "pg_quorum status".');
	}
	say_line("Member \"$name\" has a vote.");
	return;
}

# Wait until the cluster has a leader.  Returns its row of quorum.members, and then all rows.
sub await_members_with_leader
{
	my ($member) = @_;
	my (@members, $leader);
	my $has_leader = wait_for(
		WAIT_SECONDS,
		sub {
			@members = current_members($member);
			$leader = first { $_->{is_leader} } @members;
			return defined $leader;
		});
	fail('the members are electing a leader', 'See "pg_quorum doctor".') if !$has_leader;
	return ($leader, @members);
}

# The members to which "transfer" offers the leadership, in this order.  Without a name, its aim
# is that this machine does not lead, so any other leader may stay.
sub transfer_candidates
{
	my ($name, $leader, @members) = @_;
	return find_member($name, @members) if defined $name;
	return $leader if !$leader->{is_self};

	my @other_voters = grep { !$_->{is_learner} && !$_->{is_self} } @members;
	my @longest_log_first =
	  sort { ($b->{match_index} // 0) <=> ($a->{match_index} // 0) } @other_voters;
	return @longest_log_first;
}

# "pg_quorum transfer [NAME]": hand the leadership over to the named member, or else to a voter
# on another machine.  Ends the command if no candidate takes it.
sub transfer
{
	my ($member, undef, $name) = @_;
	my ($leader, @members) = await_members_with_leader($member);
	my @candidates = transfer_candidates($name, $leader, @members);
	fail('no other member has a vote') if !@candidates;
	if ($candidates[0] == $leader)
	{
		say_line("Member \"$leader->{name}\" leads already.");
		return;
	}
	if ($candidates[0]{is_learner})
	{
		fail(
			"member \"$name\" is a learner, and cannot lead",
			"Run \"pg_quorum promote $name\" first.");
	}

	my $successor = defined $name ? "\"$name\"" : 'another voter';
	plan("Member \"$leader->{name}\" will hand the leadership over to $successor.");
	my @problems;
	for my $target (@candidates)
	{
		my $error = try_change($member, 'move_leader', $target);
		if (!$error)
		{
			say_line("Member \"$target->{name}\" leads.");
			return;
		}
		push(@problems, "$target->{name}: " . PgQuorum::Cluster::Peers::error_in_one_line($error));
	}
	return fail(join("\n  ", 'the leadership was not transferred', @problems),
		'See "pg_quorum doctor".');
}

1;
