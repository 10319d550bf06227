# PgQuorum::Command::Recover - the command "recover": a new cluster from the newest survivor, when the
# majority is lost.
#
# The command asks all members that it can find, makes a plan, lets one member found a new cluster
# with its data, and has the other survivors join that.  Lineage.pm tells how clusters are related.
#
#   $local      the member on this machine, as a peer of Peers.pm
#   survivor    a peer that answers, and is a member of the same cluster as $local
#   founder     the survivor with the newest log, which founds the new cluster
#   follower    another survivor, which replaces its data by a copy of the founder's
#   missing     a member of the old cluster that is left out of the new one
#
# The "plan" is a hash:
#
#   founder     its name and conninfo, and the mark, cluster_id and role that it has reported
#   followers   an array with the same for each follower
#   missing     an array of names
#   removed     an array with the names of those whose removal the founder has not applied yet
#   has_all     1 if the founder has all acknowledged writes, else 0
#
# The founder forgets the old members.  So the plan is written to the file "recovery" before
# the founding, and a repeated command goes on from there.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Recover.pm

package PgQuorum::Command::Recover;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(any first uniq);
use PgQuorum::Backup::Discard;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Judge;
use PgQuorum::Cluster::Lineage
  qw(names lineage finding are_together descends former_members has_other_authority move_into_cluster LOST_ACCESS);
use PgQuorum::Cluster::Peers;

# With this for the revisions to skip, a cluster takes its revision from the clock.
use constant SKIP_TO_CLOCK => -2;

# How long a leader may outlive its majority, and a follower may take to get its vote
use constant WAIT_SECONDS => 30;

# A numeric field of the peer's report; 0 if it is not known
sub reported_number
{
	my ($peer, $field) = @_;
	return $peer->reported($field) || 0;
}

sub is_damaged
{
	my ($peer) = @_;
	return finding($peer, 'damaged') ? 1 : 0;
}

# Has the peer a log and a list of members, from which it could found a cluster?
sub has_data
{
	my ($peer) = @_;
	return $peer->members > 0 && reported_number($peer, 'last_log_index') > 0;
}

# The rows of the voters in the peer's list of members; in scalar context, their number
sub voters_of
{
	my ($peer) = @_;
	return grep { !$_->{is_learner} } $peer->members;
}

# How many of the voters that $newest lists are among @peers
sub count_voters_among
{
	my ($newest, @peers) = @_;
	my %is_present = map { ($_->reported('member_id') => 1) } @peers;
	return scalar grep { $is_present{ $_->{id} } } voters_of($newest);
}

# @peers in Raft's order of logs.  Among equal logs, a sound member comes first, and then one that
# takes part.  At last the name decides, so that commands on several machines choose the same.
sub newest_first
{
	my (@peers) = @_;
	my @sorted = sort {
			 reported_number($b, 'last_log_term') <=> reported_number($a, 'last_log_term')
		  || reported_number($b, 'last_log_index') <=> reported_number($a, 'last_log_index')
		  || is_damaged($a) <=> is_damaged($b)
		  || $b->takes_part <=> $a->takes_part
		  || $a->{name} cmp $b->{name}
	} @peers;
	return @sorted;
}

# End the command with $message and $hint.  With --force, only warn.
sub refuse_unless_forced
{
	my ($option, $message, $hint) = @_;
	fail($message, "$hint To go on all the same, add --force.") if !$option->{force};
	warning($message);
	return;
}

# For a peer in another cluster: has the cluster of $local taken the place of that one?
sub is_in_superseded_cluster
{
	my ($local, $peer) = @_;
	return 0 if $peer->reported('leader');
	return 1 if descends($local, $peer);

	# The diagnosis names a related cluster that answers, and says whether that one should stay.
	my $relative = lineage($local)->{relative};
	return 1 if $relative && !$relative->{stays} && !descends($peer, $local);

	# If no ancestry is known, the terms tell, for a peer that waits to be taken in.
	my $its_record = $local->record_of($peer->{name});
	my $is_awaited = $its_record && $its_record->{state} eq 'awaited';
	return 0 if !$is_awaited && $peer->reported('role') ne 'quarantined';
	return reported_number($peer, 'last_log_term') < reported_number($local, 'last_log_term');
}

# Refuse the recovery because of a peer in another cluster, which should go on instead.
sub refuse_second_cluster
{
	my ($local, $option, $peer) = @_;
	my $cause =
	  descends($local, $peer)
	  ? "the old cluster still works: member \"$peer->{name}\" is in it"
	  : "the cluster was recovered already: member \"$peer->{name}\" is in the new one";
	my $hint =
	  $peer->reported('leader')
	  ? 'Run "pg_quorum rejoin" here.'
	  : 'That has no leader either. Run "pg_quorum recover" there, and then "pg_quorum rejoin" here.';
	refuse_unless_forced($option, "$cause, and a second recovery would make two clusters", $hint);
	return;
}

# The survivors among $local and @others, the newest first.  Refuses the recovery if one of
# @others is in a cluster that should go on instead.
sub find_survivors
{
	my ($local, $option, @others) = @_;
	return $local if $local->reported('role') eq 'removed';

	# A member that asks to join any cluster reports no cluster id.  If $local is one of those,
	# the newest peer that has an id determines the cluster.
	my @answered = grep { $_->{report} } @others;
	my $reference = first { $_->reported('cluster_id') } $local, newest_first(@answered);
	my @survivors = ($local);
	for my $peer (@answered)
	{
		if (!$peer->reported('cluster_id') || are_together($peer, $reference))
		{
			push(@survivors, $peer);
		}
		elsif (!is_in_superseded_cluster($local, $peer))
		{
			refuse_second_cluster($local, $option, $peer);
		}
	}
	return newest_first(@survivors);
}

# Was the peer removed from the cluster?  It may not have heard of that itself, so the survivor
# that has applied the most entries decides.  That need not be the one with the newest log.
sub is_removed
{
	my ($peer, @survivors) = @_;
	return 1 if $peer->reported('role') eq 'removed';

	my @with_members = grep { $_->members } @survivors;
	my ($best_informed) =
	  sort { reported_number($b, 'applied_index') <=> reported_number($a, 'applied_index') }
	  @with_members;
	return 0 if !$best_informed;
	my $peer_index =
	  reported_number($peer, 'applied_index') || reported_number($peer, 'last_log_index');
	return 0 if reported_number($best_informed, 'applied_index') <= $peer_index;

	my $its_record = $best_informed->record_of($peer->{name});
	return 1 if !$its_record;

	# Another instance may have got its name.
	return $its_record->{id} ne $peer->reported('member_id')
	  && !$peer->is_at($its_record->{conninfo});
}

# The data of a removed member is used only with --force, and only if it is the last copy.
sub refuse_on_removed_member
{
	my ($option, @others) = @_;
	my $message = 'this member was removed from its cluster';
	my $hint = 'Run "pg_quorum recover" on one of the members, or "pg_quorum rejoin" here.';
	my $has_other_copy = any { $_->members && $_->reported('role') ne 'removed' } @others;
	$has_other_copy ||= any { ($_->{reason} // '') eq 'machine_removed' } @others;
	fail($message, $hint) if $has_other_copy;
	refuse_unless_forced($option, $message, $hint);
	return;
}

sub counts_on_majority
{
	my ($peer) = @_;
	return $peer->reported('leader') || finding($peer, 'election');
}

# Members notice dead machines only after a while, and one at a time.  Wait until no survivor
# counts on a majority, but stop at the first one that goes on doing so.
sub await_loss_of_majority
{
	my (@survivors) = @_;
	for my $peer (@survivors)
	{
		next if !counts_on_majority($peer);
		my $has_lost_it = $peer->await(WAIT_SECONDS, sub { !counts_on_majority($peer) });
		last if !$has_lost_it;
	}
	return;
}

# Can the peer, which takes part in its cluster, expect an election to succeed?  If its diagnosis
# cannot tell yet, or is missing, $has_majority decides: the command's own count.
sub expects_election
{
	my ($peer, $has_majority) = @_;
	return 1 if finding($peer, 'election');
	my $cannot_tell = finding($peer, 'starting') || !$peer->reported('diagnosis');
	return $cannot_tell && $has_majority;
}

# Refuse the recovery if the cluster has a leader, or can elect one.  The first of @survivors is
# the newest.
sub refuse_if_cluster_works
{
	my ($local, $option, @survivors) = @_;
	my $newest = $survivors[0];
	my @running = grep { $_->takes_part } @survivors;
	my $voter_count = voters_of($newest);
	my $has_majority = count_voters_among($newest, @running) > $voter_count / 2;

	await_loss_of_majority(@survivors) if !$has_majority;
	my $with_leader = first { $_->reported('leader') } @survivors;
	if ($with_leader)
	{
		my $leader = $with_leader->reported('leader');
		my $hint =
		  $local->takes_part
		  ? 'See "pg_quorum doctor". For a dead member, run "pg_quorum replace NAME".'
		  : 'To get this member back into it, run "pg_quorum rejoin".';
		fail(
			"the cluster works, and a recovery would make a second one: its leader is member \"$leader\"",
			$hint);
	}

	if (any { expects_election($_, $has_majority) } @running)
	{
		refuse_unless_forced(
			$option,
			'a majority of the voters runs, so nothing is lost: ' . names(@running),
			'They elect a leader when they reach each other. If they do not, run "pg_quorum doctor" on each.'
		);
	}
	PgQuorum::Cluster::Judge::require_safe($local->{member}, $option, 'new_cluster');
	return;
}

# Refuse the recovery if a server with another certificate authority has a member's address.  If
# $local takes part, its server sees that on its own connections, and has been asked already.
sub refuse_if_other_authority_answers
{
	my ($local, $option, @others) = @_;
	return if $local->takes_part;
	for my $peer (@others)
	{
		next if !$local->record_of($peer->{name}) || !has_other_authority($peer);
		refuse_unless_forced(
			$option,
			"a server with another authority answers at the address of member \"$peer->{name}\"",
			'Run "pg_quorum doctor" there.');
	}
	return;
}

# Refuse the recovery if a server of the cluster runs, but reports nothing although its store is
# not damaged.  It may have the newest log.
sub refuse_if_log_is_unknown
{
	my ($option, @others) = @_;
	my $peer =
	  first { $_->{server} && !$_->reported('role') && ($_->{reason} // '') ne 'store_damaged' }
	  @others;
	return if !$peer;

	# The hint below takes the place of the problem's own advice.
	my $problem = $peer->{problem} // 'it has not started';
	$problem =~ s/; run .*//;
	refuse_unless_forced(
		$option,
		"member \"$peer->{name}\" runs, but does not tell what it has: $problem",
		'Run "pg_quorum recover" there. To go on without its data, run "pg_quorum stop" there, '
		  . 'and repeat this command.');
	return;
}

# The damaged survivors that are newer than all sound ones; @survivors has the newest first.  They
# are left out: a cluster that one of them founded would have no sound copy, and as followers they
# would lose what only they have.  If no sound survivor has data, none is left out.
sub damaged_and_newer
{
	my (@survivors) = @_;
	my @damaged;
	for my $peer (@survivors)
	{
		if (is_damaged($peer))
		{
			push(@damaged, $peer);
		}
		elsif (has_data($peer))
		{
			return @damaged;
		}
	}
	return;
}

# The ids of the members whose removal is in the peer's log, but is not applied yet.  Such a
# removal may have been acknowledged.
sub pending_removals
{
	my ($peer) = @_;
	my $decimal_ids = $peer->call('pending_removals') // '';
	return map { sprintf('%016x', $_) } split(/\n/, $decimal_ids);
}

# Decide what becomes of the members other than the founder.  Returns three arrays: the followers,
# the records of the missing members, and the names of the removed ones.  @$removed_peers are
# those that are known to be removed already.
sub classify_members
{
	my ($founder, $survivors, $removed_peers) = @_;
	my %is_being_removed = map { ($_ => 1) } pending_removals($founder);

	my @followers;
	for my $peer (@$survivors)
	{
		next if $peer == $founder || $is_being_removed{ $peer->reported('member_id') };
		my $its_record = $founder->record_of($peer->{name});
		push(@followers, $peer) if $its_record && $peer->is_at($its_record->{conninfo});
	}

	my %has_answered = map { ($_->{name} => 1) } $founder, @followers, @$removed_peers;
	my @removed_names = map { $_->{name} } @$removed_peers;
	my @missing;
	for my $row ($founder->members)
	{
		if ($is_being_removed{ $row->{id} })
		{
			push(@removed_names, $row->{name}) if $row->{name} ne $founder->{name};
		}
		elsif (!$has_answered{ $row->{name} })
		{
			push(@missing, $row);
		}
	}
	return (\@followers, \@missing, [ uniq(@removed_names) ]);
}

# Each acknowledged write is on a majority.  So the founder has all of them if the absent voters
# are no majority, and cannot have changed who the voters are.  A survivor that takes no part
# counts as absent, because a quarantined member may have forgotten writes.
sub has_all_writes
{
	my ($founder, @survivors) = @_;
	my @running = grep { $_->takes_part } @survivors;
	my $voter_count = voters_of($founder);
	my $absent_count = $voter_count - count_voters_among($founder, @running);
	return 0 if $absent_count > $voter_count / 2;

	my $has_pending_change = $founder->call('has_pending_change') // '';
	return $has_pending_change eq 'f' ? 1 : 0;
}

# What the plan keeps about the founder or a follower
sub plan_entry
{
	my ($peer) = @_;
	return {
		name => $peer->{name},
		conninfo => $peer->{conninfo},
		mark => $peer->reported('mark'),
		cluster_id => $peer->reported('cluster_id'),
		role => $peer->reported('role'),
	};
}

# The peer for such an entry
sub peer_of_entry
{
	my ($local, $entry) = @_;
	return $local if $local->is_at($entry->{conninfo});
	return PgQuorum::Cluster::Peers->at($local->{member}, $entry);
}

sub describe_survivor
{
	my ($peer) = @_;
	my $line = "  $peer->{name} has answered: ";
	if (is_damaged($peer))
	{
		$line .= 'it is damaged; ';
	}
	elsif (!$peer->takes_part)
	{
		$line .= 'it is ' . $peer->reported('role') . '; ';
	}
	return $line . 'it has no log' if !reported_number($peer, 'last_log_index');

	my $index = $peer->reported('last_log_index');
	my $term = $peer->reported('last_log_term');
	return $line . "its log ends at entry $index of term $term";
}

sub describe_missing
{
	my ($row, @others) = @_;
	my $peer = first { !$_->{report} && $_->is_at($row->{conninfo}) } @others;
	return "  $row->{name} has not answered as this member of this cluster" if !$peer;
	my $problem = $peer->{problem} =~ s/no member answers at //r;
	return "  $row->{name} has not answered: $problem";
}

# Sentences on what the plan will do, and what will be lost
sub describe_plan
{
	my ($plan, $local) = @_;
	my $founder = $plan->{founder}{name};
	my @followers = @{ $plan->{followers} };
	my @sentences =
	  ("Member \"$founder\" has the newest data, and will found a new cluster with it.");

	my $follower_names = names(@followers);
	if ($follower_names)
	{
		push(@sentences,
			"These members will join it, and replace their data by a copy: $follower_names.");
	}

	my $remote_names = names(grep { $_->{name} ne $local->{name} } $plan->{founder}, @followers);
	if ($remote_names)
	{
		push(@sentences,
				"This command keeps a copy only of this member's data. "
			  . "To save that of $remote_names, run \"pg_quorum backup --stale FILE\" there.");
	}

	my $missing_names = join(', ', @{ $plan->{missing} });
	if ($missing_names)
	{
		push(@sentences,
			"These will be left out: $missing_names. If they can be started, start them instead. "
			  . 'If they still run and are only cut off, stop them first, or there may be two clusters.'
		);
	}

	if ($plan->{has_all})
	{
		push(@sentences,
			'No acknowledged write will be lost, unless the missing members have had a recovery '
			  . 'of their own: each majority had one of those that have answered.');
	}
	else
	{
		push(@sentences,
				"Acknowledged writes that have not reached \"$founder\" will be lost. "
			  . 'Whoever has got a lock by such a write may still act as its holder. '
			  . LOST_ACCESS);
	}

	push(@sentences,
			'So that no revision and no token of a lock is given out twice, '
		  . 'the revision will jump ahead. '
		  . 'That discards the history of the keys, and watches must read them again.');
	return @sentences;
}

# Ask the members, and decide.  Returns the plan, and then the lines that describe it.  Changes
# nothing, and ends the command if no recovery is needed or possible.
sub make_plan
{
	my ($local, $option) = @_;
	if (!$local->ask)
	{
		fail(
			"this member cannot tell what it has: $local->{problem}",
			'Stop it, and run "pg_quorum recover" on another survivor.');
	}
	my @others = $local->survey($local->members, former_members($local));
	my @survivors = find_survivors($local, $option, @others);
	my @removed_peers = grep { $_ != $local && is_removed($_, @survivors) } @survivors;
	my $is_refused = any { ($_->{reason} // '') eq 'machine_removed' } @others;
	refuse_on_removed_member($option, @others) if $is_refused || is_removed($local, @survivors);
	refuse_if_cluster_works($local, $option, @survivors);
	refuse_if_other_authority_answers($local, $option, @others);
	refuse_if_log_is_unknown($option, @others);

	# If there was a leader, the survivors have been asked again meanwhile.  Their logs may have
	# grown, and some may no longer answer.
	my %is_removed_peer = map { ($_ => 1) } @removed_peers;
	@survivors = newest_first(grep { $_->{report} && !$is_removed_peer{$_} } @survivors);
	my %is_left_out_damaged = map { ($_->{name} => 1) } damaged_and_newer(@survivors);
	@survivors = grep { !$is_left_out_damaged{ $_->{name} } } @survivors;

	my $founder = $survivors[0] // $local;
	if (!has_data($founder))
	{
		fail(
			'no member that has answered has any data',
			'Run "pg_quorum recover" on a member that has, '
			  . 'or make a cluster from a backup with "pg_quorum create --restore".');
	}

	my ($followers, $missing, $removed_names) =
	  classify_members($founder, \@survivors, \@removed_peers);
	my %is_known_as_removed = map { ($_->{name} => 1) } @removed_peers;
	my %plan = (
		founder => plan_entry($founder),
		followers => [ map { plan_entry($_) } @$followers ],
		missing => [ map { $_->{name} } @$missing ],
		removed =>
		  [ grep { $founder->record_of($_) && !$is_known_as_removed{$_} } @$removed_names ],
		has_all => has_all_writes($founder, @survivors));

	my @lines = map { describe_survivor($_) } @survivors;
	for my $row (@$missing)
	{
		if ($is_left_out_damaged{ $row->{name} })
		{
			push(@lines, "  $row->{name} has a newer log, but is damaged; it keeps its data");
		}
		else
		{
			push(@lines, describe_missing($row, @others));
		}
	}
	push(@lines, "  $_ was removed, and stays out") for @$removed_names;
	return (\%plan, @lines, describe_plan(\%plan, $local));
}

# A text that differs if two plans differ in their members, or in the logs of these
sub plan_fingerprint
{
	my ($plan) = @_;
	my @logs = map { [ $_->{name}, $_->{mark} ] } $plan->{founder}, @{ $plan->{followers} };
	return JSON::PP->new->encode([ $plan->{missing}, $plan->{has_all}, @logs ]);
}

# Make a plan, let the user confirm it, and write it to $file.  Returns it.
sub agree_on_plan
{
	my ($local, $option, $file) = @_;
	my ($plan, @lines) = make_plan($local, $option);
	PgQuorum::Backup::Discard::announce($local->{member}, $option,
		plan => [ 'The cluster has lost its majority.', @lines ]);

	# The members may have changed while a person was thinking.
	if (!$option->{yes})
	{
		my ($current_plan) = make_plan($local, $option);
		if (plan_fingerprint($current_plan) ne plan_fingerprint($plan))
		{
			fail('the members have changed since they were asked; nothing was changed',
				'Repeat this command.');
		}
	}
	write_file($file, JSON::PP->new->canonical->encode($plan) . "\n", oct(644));
	return $plan;
}

# Ask the founder whether it is in a new cluster now.  False also if it does not answer.
sub has_founded
{
	my ($founder, $plan) = @_;
	return 0 if !$founder->ask;
	my $cluster_id = $founder->reported('cluster_id');
	return $cluster_id && $cluster_id ne $plan->{founder}{cluster_id};
}

# The plan of an interrupted command in $file, if its cluster was founded and works; else undef
sub interrupted_plan
{
	my ($local, $file) = @_;
	return if !-e $file;
	my $plan = JSON::PP->new->decode(read_file($file));
	my $founder = peer_of_entry($local, $plan->{founder});
	return $plan if has_founded($founder, $plan) && $founder->await_leader(WAIT_SECONDS);
	if (!$founder->{report})
	{
		warning("an interrupted recovery has chosen member \"$founder->{name}\", "
			  . 'which may have founded a cluster, and does not answer now');
	}
	return;
}

# Tell the founder to found the cluster.  It refuses if its log has changed since the plan was
# made.  Returns why the call has failed, or undef.
sub request_founding
{
	my ($founder, $option, $plan) = @_;
	my $function = $option->{force} ? 'found_by_force' : 'found';
	return if defined $founder->call($function, $plan->{founder}{mark}, SKIP_TO_CLOCK);
	return $founder->{problem};
}

# Let the followers join the founder's cluster.  Returns a sentence for each that has not joined.
sub add_followers
{
	my ($local, $founder, $plan) = @_;
	my @peers;
	for my $entry (@{ $plan->{followers} })
	{
		my $peer = peer_of_entry($local, $entry);

		# move_into_cluster() passes over a peer with a "problem", so an old one must not remain.
		delete $peer->{problem};
		my $report = $peer->ask;
		next if $report && are_together($peer, $founder);
		if ($peer->reported('cluster_id') && $peer->reported('mark') ne $entry->{mark})
		{
			$peer->{problem} = 'its log has changed since it was asked';
		}
		$peer->{is_learner} = $entry->{role} eq 'learner';
		push(@peers, $peer);
	}

	my $ask_to_join = sub {
		my ($peer) = @_;
		return $peer->call('follow', $peer->reported('mark'));
	};
	return move_into_cluster($founder, $ask_to_join, @peers);
}

# Wait until the followers that were voters are voters again.  Returns false if they are not
# after WAIT_SECONDS, but waits on for as long as a member receives a snapshot.
sub await_votes
{
	my ($founder, $plan) = @_;
	my $voting_followers = grep { $_->{role} ne 'learner' } @{ $plan->{followers} };
	my $all_have_votes = sub {
		my $voter_count = voters_of($founder);
		return $voter_count >= 1 + $voting_followers;
	};
	while (!$founder->await(WAIT_SECONDS, $all_have_votes))
	{
		my $sends_snapshot = any { $_->{state} eq 'snapshot' } $founder->members;
		return 0 if !$sends_snapshot;
	}
	return 1;
}

# Tell the user the result, the sentences @problems, and what is left to do.
sub report_result
{
	my ($founder, $plan, @problems) = @_;
	summary('The cluster works again. Its voters are: ' . names(voters_of($founder)) . '.');
	for my $entry (@{ $plan->{followers} })
	{
		next if $entry->{role} ne 'learner';
		say_line("Member \"$entry->{name}\" is a learner, as before. "
			  . "\"pg_quorum promote $entry->{name}\" gives it a vote.");
	}
	say_line($_) for @problems;
	return if !@{ $plan->{missing} };

	my $missing_names = join(', ', @{ $plan->{missing} });
	say_line("If one of $missing_names comes back, run \"pg_quorum rejoin\" there. "
		  . 'If it is lost, "pg_quorum revoke --member NAME" ends its access. '
		  . 'To add new machines, run "pg_quorum token".');
	return;
}

# "pg_quorum recover", for the member of this machine and the hash of the command's options.
# Ends the command if the recovery is refused or fails.  Also exits with status 1 if the cluster
# works again, but a follower has not joined or has no vote yet.
sub recover
{
	my ($member, $option) = @_;
	my $file = $member->file('recovery');
	$member->start;
	my $local = PgQuorum::Cluster::Peers->own($member);

	my $plan = interrupted_plan($local, $file);
	my $is_resumed = defined $plan;
	if ($is_resumed)
	{
		plan(
			"An interrupted recovery has founded a cluster on member \"$plan->{founder}{name}\". It will be finished."
		);
	}
	else
	{
		$plan = agree_on_plan($local, $option, $file);
	}

	# The founder's state decides, because a call that has failed may still have taken effect.
	my $founder = peer_of_entry($local, $plan->{founder});
	progress("member $founder->{name} founds the cluster");
	my $problem = $is_resumed ? undef : request_founding($founder, $option, $plan);
	if (!has_founded($founder, $plan))
	{
		$problem //= 'it does not answer any more';
		fail("member \"$founder->{name}\" has not founded the cluster: $problem",
			'Repeat this command.');
	}

	my @problems = add_followers($local, $founder, $plan);
	progress('the members get their votes');
	if (!$founder->await_leader(WAIT_SECONDS))
	{
		fail("member \"$founder->{name}\" has founded the cluster, but has no leader now",
			'See "pg_quorum doctor".');
	}

	# The founding has made the entries of their removals void.
	for my $name (@{ $plan->{removed} // [] })
	{
		next if defined $founder->call('put_on_record', 'removal', $name);
		warning("the machine of \"$name\" still has access; see \"pg_quorum revoke --member\"");
	}
	if (!@problems && !await_votes($founder, $plan))
	{
		push(@problems, 'Not all members have their votes yet. See "pg_quorum doctor".');
	}

	report_result($founder, $plan, @problems);
	remove_file($file);
	exit 1 if @problems;
	return;
}

1;
