# PgQuorum::Command::Rejoin - the command "rejoin": getting a member back into its cluster, with a fresh
# copy of the data.
#
# The member may be quarantined, damaged, removed, or left behind by a recovery.  The extension
# keeps the old data until a leader has taken the member in, so every step can be repeated.  The
# others refuse the key of a removed member, so that first gets a new one, with a token.
#
# After a recovery by mistake, the member's own cluster may work beside the one that it shall join.
# Then its cluster is given up: all of its members join the other one, and this member last.
#
#   $local      the member on this machine, as a peer of Peers.pm
#   @others     the peers at the addresses of all other members that are known
#   $contact    a peer in the cluster that the member shall join; it stands for that cluster
#   $listed     the row with this member's name in the contact's list of members, or undef
#
# A cluster "works" if it has a leader.  Two clusters are "related" if recoveries have made one
# from the other, or both from a third; see Lineage.pm.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Rejoin.pm

package PgQuorum::Command::Rejoin;

use strict;
use warnings;
use List::Util qw(any first);
use PgQuorum::Backup::Discard;
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Cluster::Lineage qw(names lineage finding are_together are_related lost_writes_warning
  former_members members_of_ancestors has_other_authority move_into_cluster LOST_ACCESS);
use PgQuorum::Cluster::Peers;
use PgQuorum::Cluster::Prefixes;
use PgQuorum::Cluster::Trust;
use PgQuorum::Command::Create;
use PgQuorum::Member;
use PgQuorum::Member::Certificates;

# How long the cluster has for an election, and to reach the member
use constant WAIT_SECONDS => 30;

sub is_in_working_cluster
{
	my ($peer) = @_;
	return $peer->takes_part && $peer->reported('leader');
}

# The command with which another machine joins the cluster of this peer, in quotes for a message
sub command_to_join
{
	my ($peer) = @_;
	my $address = PgQuorum::Base::Address::with_port($peer->{host}, $peer->{port});
	return "\"pg_quorum rejoin $address\"";
}

# The records of the members that the extension asks when it wants to join: those in its store,
# and those in pg_quorum.initial_cluster
sub known_members
{
	my ($local) = @_;
	my $initial_cluster = $local->{member}->sql('SHOW pg_quorum.initial_cluster');
	my %conninfo_of = $initial_cluster =~ /([\w.-]+)=([^;]+)/g;
	my @records = $local->members;
	for my $name (sort keys %conninfo_of)
	{
		push(@records, { name => $name, conninfo => $conninfo_of{$name} });
	}
	return @records;
}

# The finding "damaged" of the member's server, or undef.  This needs no report.
sub ask_for_damage
{
	my ($local) = @_;
	my $diagnosis = PgQuorum::Cluster::Diagnosis::ask($local->{member});
	return first { $_->{id} eq 'damaged' } @{ $diagnosis->{findings} };
}

# Does the peer lack a leader, but may get one soon?  One without a diagnosis is taken to
# expect one.
sub expects_leader
{
	my ($peer) = @_;
	return 0 if !$peer->takes_part || $peer->reported('leader');
	return 1 if !$peer->reported('diagnosis');
	return finding($peer, 'starting') || finding($peer, 'election');
}

# Wait while the peer expects a leader, but at most for WAIT_SECONDS.
sub await_election
{
	my ($peer) = @_;
	return if !expects_leader($peer);
	$peer->await(WAIT_SECONDS, sub { !expects_leader($peer) });
	return;
}

# One of @peers for each working cluster among them, and its leader if possible.  In scalar
# context, the number of these clusters.
sub contacts_among
{
	my (@peers) = @_;
	my @working = grep { is_in_working_cluster($_) } @peers;
	my @leaders = grep { $_->reported('role') eq 'leader' } @working;
	my @non_leaders = grep { $_->reported('role') ne 'leader' } @working;
	my @contacts;
	for my $peer (@leaders, @non_leaders)
	{
		my $has_contact = any { are_together($_, $peer) } @contacts;
		push(@contacts, $peer) if !$has_contact;
	}
	return @contacts;
}

# A record for the address that the user has given; an empty list if that is undef
sub record_of_argument
{
	my ($address) = @_;
	return if !defined $address;
	my ($host, $port) = PgQuorum::Base::Address::parse_argument($address);
	return if !$host;
	$port //= PgQuorum::Member::DEFAULT_PORT;
	return { name => $address, conninfo => "host=$host port=$port" };
}

# Has the peer refused this machine's key?
sub has_shut_out
{
	my ($peer) = @_;
	return !$peer->{report} && any { $_ eq ($peer->{reason} // '') } qw(machine_removed unrecorded);
}

# Have the cluster of these peers, which refuse this machine, admit it with a token.  The member
# restarts with a new key, and keeps its data for now.
sub get_admitted
{
	my ($local, $option, @peers) = @_;
	my $member = $local->{member};
	plan(   "This machine was removed from the cluster of \"$peers[0]{name}\", and can come back "
		  . 'only with a token. Its data will be replaced by a copy.');
	confirm($option);
	my $token = PgQuorum::Command::Create::ask_token($option);

	# The server must not inherit the token.
	delete $ENV{PG_QUORUM_TOKEN};
	my $inviter =
	  first { PgQuorum::Cluster::Trust::takes_token($member, $_->{server}, $token) } @peers;
	$inviter //= $peers[0];
	my $key = PgQuorum::Member::Certificates::new_key();
	my $request = { token => $token, key => $key };
	$request->{keeps_authority} = PgQuorum::Cluster::Trust::is_of_authority($member, $token);
	my $admission =
	  PgQuorum::Cluster::Trust::ask_admission($member, @$inviter{qw(host port)}, $request);
	PgQuorum::Member::Certificates::make(
		$member,
		key => $key,
		vouchers => $admission->{vouchers},
		urls => $member->sql('SHOW pg_quorum.listen_client_urls'));
	$member->pause;
	return;
}

# The contact at the record that the user has named.  Returns undef if no working cluster answers
# there, and the command may look for one itself.  Ends the command if it may not.
sub find_named_contact
{
	my ($local, $named) = @_;
	my $peer = PgQuorum::Cluster::Peers->at($local->{member}, $named);
	if (!$peer->ask)
	{
		return if has_shut_out($peer);
		if (has_other_authority($peer))
		{
			fail(
				"the server at $peer->{name} belongs to another cluster, with another authority",
				'Check the address, and which side has your data: see "pg_quorum status" on both. '
				  . 'To discard this member and join that cluster, '
				  . 'run "pg_quorum destroy" and "pg_quorum join".');
		}

		# A boot script names a fixed member of the cluster, which may be down.
		my $is_member = any { $peer->is_at($_->{conninfo}) } $local->members;
		if (is_in_working_cluster($local) && !$is_member)
		{
			fail(
				"cannot tell whether this member is in the cluster at $peer->{name}: $peer->{problem}",
				'Check the address.');
		}
		warning($peer->{problem});
		return;
	}

	$peer->{name} = $peer->reported('name');
	await_election($peer);
	return $peer if is_in_working_cluster($peer);
	if (is_in_working_cluster($local) && !are_together($local, $peer))
	{
		fail("member \"$peer->{name}\" is in another cluster, which has no leader",
			'See "pg_quorum doctor" there.');
	}
	return;
}

# Does the contact's diagnosis say that its cluster should give way to a related one, among
# those of @contacts?  It can tell only when it has seen that this one works.
sub should_give_way
{
	my ($contact, @contacts) = @_;
	my $has_relative = any { $_ != $contact && are_related($_, $contact) } @contacts;
	return 0 if !$has_relative;

	my $sees_relative_work = $contact->await(
		WAIT_SECONDS,
		sub {
			my $relative = lineage($contact)->{relative};
			return $relative && $relative->{works};
		});
	return $sees_relative_work && lineage($contact)->{relative}{stays};
}

# End the command, because none of the peers is in a working cluster.
sub fail_without_cluster
{
	my ($local, @others) = @_;
	my @lines = ('no member with a leader has answered, so there is no cluster to join');
	for my $peer (@others)
	{
		my $problem = $peer->{report} ? 'it has no leader' : $peer->{problem};
		push(@lines, "$peer->{name}: $problem");
	}

	my $hint = 'Start the other members. If they have moved, name one: "pg_quorum rejoin ADDRESS". '
	  . 'If most are lost, run "pg_quorum recover".';
	if ($local->reported('role') eq 'removed')
	{
		$hint .= ' ' . PgQuorum::Member::AFTER_LEAVE;
	}
	elsif (any { has_other_authority($_) } @others)
	{
		$hint .=
		  ' If they have another authority, they may be new and empty. Only if they have the data, '
		  . 'run "pg_quorum destroy" and "pg_quorum join".';
	}
	return fail(join("\n  ", @lines), $hint);
}

# The contact, if the user has named none; it can be $local.  Of several working clusters, this
# takes the one that "doctor" would keep.  Ends the command if there is not exactly one.
sub find_contact
{
	my ($local, @others) = @_;
	for my $peer (@others)
	{
		last if contacts_among($local, @others);
		await_election($peer);
	}
	my @contacts = contacts_among($local, @others);
	fail_without_cluster($local, @others) if !@contacts;

	my @staying;
	for my $contact (@contacts)
	{
		push(@staying, $contact) if !should_give_way($contact, @contacts);
	}
	if (@staying != 1)
	{
		my @names = sort map { $_->{name} } @contacts;
		fail(
			'there are several clusters, with the members ' . join(' and ', @names),
			'Name a member of the one to join: "pg_quorum rejoin ADDRESS".');
	}
	return $staying[0];
}

# Does the contact's cluster have this very instance as a member?
sub is_listed_instance
{
	my ($local, $contact, $listed) = @_;
	return 0 if !$listed;
	return $listed->{id} eq $local->reported('member_id') && are_together($local, $contact);
}

# Has another instance got the peer's name?  $row is the row with that name in the list of
# members of the cluster to join, or undef.
sub is_replaced
{
	my ($peer, $row) = @_;
	return 0 if !$row || $row->{state} eq 'awaited';
	return 0 if $row->{id} eq $peer->reported('member_id');

	# Another id is no proof, because a recovery gives each member a new one.  So compare the
	# addresses, also those that the peer had before it moved.
	my @earlier_records = grep { $_->{name} eq $peer->{name} } members_of_ancestors($peer);
	my @earlier_peers = map { PgQuorum::Cluster::Peers->at($peer->{member}, $_) } @earlier_records;
	return !any { $_->is_at($row->{conninfo}) } $peer, @earlier_peers;
}

# End the command if the member needs no new data, or if another instance has its name.
sub check_membership
{
	my ($local, $contact, $listed) = @_;
	if (is_listed_instance($local, $contact, $listed) && $local->takes_part)
	{
		my $leader = $contact->reported('leader');
		fail(
			'this member has its place in the cluster, and needs no new data; '
			  . "it does not hear the leader, \"$leader\"",
			'See "pg_quorum doctor".');
	}
	if (is_replaced($local, $listed) && $local->reported('role') ne 'joining')
	{
		fail(
			"another instance is member \"$listed->{name}\" now, at $listed->{conninfo}",
			'Run "pg_quorum destroy" here, and "pg_quorum join" with another name.');
	}
	return;
}

# End the command if the member's own cluster works and has several members.  Boot scripts call
# "rejoin --yes", which must not give up such a cluster.
sub refuse_if_both_clusters_work
{
	my ($local, $contact, @others) = @_;
	return if !$local->takes_part || $local->members < 2;
	my $own_cluster_works = any { is_in_working_cluster($_) && are_together($local, $_) } $local,
	  @others;
	return if !$own_cluster_works;

	my $join_theirs = command_to_join($contact);
	my $join_ours = command_to_join($local);
	return fail(
		"there are two clusters, and both work; member \"$contact->{name}\" is in the other; nothing was changed",
		"To give up this cluster, run $join_theirs here. "
		  . "To keep it, run $join_ours on the machine of $contact->{name}.");
}

# Say that the member is where it should be.  But end the command if a related cluster works too.
sub report_nothing_to_do
{
	my ($local, @others) = @_;
	my $rival =
	  first { !are_together($local, $_) && are_related($local, $_) } contacts_among(@others);
	if ($rival)
	{
		my $join_ours = command_to_join($local);
		my $join_theirs = command_to_join($rival);
		fail(
			'there are two clusters, and this member is in the one that stays; '
			  . "member \"$rival->{name}\" is in the other",
			"Run $join_ours on the machine of $rival->{name}. "
			  . "To give up this cluster instead, run $join_theirs here.");
	}

	# The server may have repaired itself.
	my $repair = finding($local, 'repaired') // {};
	say_line($repair->{text}
		  // "Member \"$local->{name}\" takes part in its cluster, and needs no new data.");
	return;
}

# End the command if the contact has left its cluster, or has no leader.  While a person was
# thinking here, another one may have given up that cluster.
sub require_unchanged
{
	my ($contact) = @_;
	my $as_asked_before = bless({%$contact}, ref $contact);
	my $has_leader = $contact->await_leader(WAIT_SECONDS);
	if (!$has_leader || !are_together($as_asked_before, $contact))
	{
		fail(
			"member \"$contact->{name}\" has left its cluster, or lost its leader; nothing was changed",
			'Repeat this command.');
	}
	return;
}

# Sentences on what happens when this member alone joins the contact's cluster
sub describe_rejoin
{
	my ($local, $contact) = @_;
	my $leader = $contact->reported('leader');
	my $new_revision = $contact->reported('revision');
	my $old_revision = $local->reported('revision');
	my $its_data = $old_revision ? "Its data (revision $old_revision)" : 'Its data';
	my @sentences = (
		"Member \"$local->{name}\" will join the cluster whose leader is \"$leader\".",
		"$its_data will be replaced by a copy of the cluster's (revision $new_revision).");

	my $is_listed_as_diverged =
	  any { $_->{name} eq $local->{name} && $_->{state} eq 'diverged' } $contact->members;
	my $may_have_other_writes =
		 !are_together($local, $contact)
	  || $is_listed_as_diverged
	  || $local->{member}->read_refusal_reason eq 'diverged';
	if ($may_have_other_writes)
	{
		push(@sentences, 'It may have acknowledged writes that this cluster lacks. ' . LOST_ACCESS);
	}

	my $lost_revisions = lost_writes_warning($local, $contact);
	if ($lost_revisions)
	{
		push(@sentences,
				"$lost_revisions To keep those instead, give the copy that this command keeps to "
			  . '"pg_quorum restore --replace".');
	}
	return @sentences;
}

# Sentences on what happens when this member's cluster is given up.  $running and $silent are as
# from other_members_of_own_cluster().
sub describe_giving_up
{
	my ($local, $contact, $running, $silent) = @_;
	my $old_cluster = $local->reported('cluster_id');
	my $new_cluster = $contact->reported('cluster_id');
	my $names = names($local, @$running);
	my $leader = $contact->reported('leader');
	my $revision = $contact->reported('revision');
	my @sentences =
	  ("There are two clusters. Cluster $old_cluster will be given up, and its members ($names) "
		  . "will join cluster $new_cluster, whose leader is \"$leader\" (revision $revision).");

	my $lost_revisions = lost_writes_warning($local, $contact);
	push(@sentences, $lost_revisions) if $lost_revisions;
	push(@sentences,
			'Their data will be replaced by a copy. '
		  . 'Their acknowledged writes that the other cluster lacks will be lost. '
		  . LOST_ACCESS);
	push(@sentences, "This command keeps a copy only of this member's data.") if @$running;
	push(@sentences,
			'Stop their clients first: who holds a lock there may still act as its holder, '
		  . 'and revisions may go back.');

	if (@$silent)
	{
		push(@sentences,
				'These do not answer, and need "pg_quorum rejoin" when they come back: '
			  . names(@$silent)
			  . '.');
	}
	return @sentences;
}

# Returns two arrays of those @others that are members of this member's cluster: the peers whose
# server runs, and those at whose address none answers.
sub other_members_of_own_cluster
{
	my ($local, @others) = @_;
	my (@running, @silent);
	for my $peer (@others)
	{
		my $its_record = $local->record_of($peer->{name});
		next if !$its_record || $peer->{name} eq $local->{name};
		if (!$peer->{server})
		{
			push(@silent, $peer) if $peer->is_at($its_record->{conninfo});
		}
		elsif (!$peer->{report} || are_together($local, $peer))
		{
			push(@running, $peer);
		}
	}
	return (\@running, \@silent);
}

# Tell the peer to leave its cluster for that of the contact.  Returns what Peers::call() does.
sub switch_cluster
{
	my ($peer, $contact) = @_;
	my $present_uid = lineage($peer)->{uid} // '';
	return $peer->call('go_over', $present_uid, $contact->{conninfo});
}

# Let the user confirm the end of this member's cluster, and send its other members to the
# contact's.  Returns a sentence for each that runs, but has not joined.
sub give_up_own_cluster
{
	my ($local, $option, $contact, @others) = @_;
	if (!are_related($local, $contact) && !$option->{force})
	{
		fail(
			"this member's cluster works, and no recovery is known to connect it with that of \"$contact->{name}\"",
			'To give it up all the same, add --force.');
	}

	my ($running, $silent) = other_members_of_own_cluster($local, @others);
	my @sentences = describe_giving_up($local, $contact, $running, $silent);
	PgQuorum::Backup::Discard::announce($local->{member}, $option, plan => \@sentences);
	require_unchanged($contact);

	for my $peer (@$running)
	{
		$peer->{is_learner} = $peer->reported('role') eq 'learner';

		# move_into_cluster() passes over a peer with a "problem".
		my $row = $contact->record_of($peer->{name});
		$peer->{problem} //= 'another instance has its name there' if is_replaced($peer, $row);
	}
	my $revision_before = $local->reported('revision');
	my $ask_to_join = sub {
		my ($peer) = @_;
		return switch_cluster($peer, $contact);
	};
	my @problems = move_into_cluster($contact, $ask_to_join, @$running);

	# Clients could write until the majority had gone.  If they have, keep a newer copy.
	if (@$running && $local->ask && $local->reported('revision') ne $revision_before)
	{
		PgQuorum::Backup::Discard::keep_copy($local->{member});
	}
	return @problems;
}

# Make the contact's cluster list this member, at its present address.  Ends the command if the
# cluster refuses.
sub register_with_cluster
{
	my ($local, $contact, $listed, $is_learner) = @_;
	my $is_registered = 1;
	if (!$listed)
	{
		$is_registered = $contact->readmit($local, $is_learner);
	}
	elsif (!$local->is_at($listed->{conninfo}))
	{
		$is_registered = defined $contact->call('announce', $listed->{id}, $local->{conninfo});
	}
	if (!$is_registered)
	{
		fail("the cluster does not take this member: $contact->{problem}", 'It keeps its data.');
	}
	return;
}

# Make sure that the contact is among the known_members().  If it is not, put the members of its
# cluster into pg_quorum.initial_cluster, and restart the member.
sub make_contact_known
{
	my ($local, $contact) = @_;
	my $member = $local->{member};
	return if any { $contact->is_at($_->{conninfo}) } known_members($local);

	my @rows = grep { $_->{name} ne $local->{name} && $_->{state} ne 'awaited' } $contact->members;
	my $initial_cluster = join(';', map { "$_->{name}=$_->{conninfo}" } @rows);

	# This text comes from another machine, and goes into a configuration file.
	if ($initial_cluster !~ /\A(?:[\w.-]+=[\w.:%= -]+(?:;|\z))+\z/a)
	{
		fail('the cluster has a member whose name or address has unusual characters',
			$initial_cluster);
	}
	$member->pause;
	$member->set_own_settings(
		'pg_quorum.initial_cluster' => $initial_cluster,
		'pg_quorum.initial_cluster_state' => 'existing');
	$member->start;

	# role() waits until the member's raft worker is ready.
	$member->role;
	return;
}

# Let the member's server ask to join the contact's cluster.  Returns why it was not taken in, or
# undef.  Only with $any_cluster does it accept another cluster than its own.
sub request_join
{
	my ($local, $contact, $any_cluster) = @_;
	if ($any_cluster)
	{
		my $result = switch_cluster($local, $contact);
		return if defined $result;
		return $local->{problem};
	}

	make_contact_known($local, $contact);
	my ($status, $output) = $local->{member}->execute('SELECT quorum.rejoin()');
	return if $status == 0;
	return PgQuorum::Cluster::Peers::error_in_one_line($output);
}

# Wait until the member has its new data and takes part, and tell the user.  Ends the command if
# it does not, or if there is a $contact and the member is in another cluster than that.
sub await_data
{
	my ($local, $is_learner, $contact) = @_;
	progress('receiving the data');

	# There is no deadline for as long as the member has a leader, which sends the data.
	while ($local->await_leader(WAIT_SECONDS) && $local->reported('role') eq 'joining')
	{
		sleep(1);
	}
	if (!is_in_working_cluster($local))
	{
		fail(
			'the member was taken in, but does not take part',
			$local->reported('reason') || 'Repeat this command.');
	}
	if ($contact && !are_together($local, $contact))
	{
		fail("the member is not in the cluster of \"$contact->{name}\"", 'See "pg_quorum doctor".');
	}

	my $has_joined = "Member \"$local->{name}\" has joined the cluster";
	if ($is_learner)
	{
		summary("$has_joined as a learner.");
	}
	elsif ($local->{member}->has_vote)
	{
		summary("$has_joined.");
	}
	else
	{
		summary("$has_joined. It has no vote yet; see \"pg_quorum status\".");
	}
	return;
}

# Replace the data of a damaged member that stays in its cluster.  $damage is the finding.
sub repair
{
	my ($local, $option, $damage) = @_;
	my $member = $local->{member};
	my $is_learner = $local->reported('role') eq 'learner';
	PgQuorum::Backup::Discard::announce(
		$member, $option,
		plan => [
			"Member \"$local->{name}\" is damaged. Its data will be replaced by a copy of the cluster's."
		]);

	# The server refuses while the others need the member's vote, and a leader hands the
	# leadership over first.  It may also begin the repair by itself.
	my ($status, $output);
	my $has_begun = wait_for(
		WAIT_SECONDS,
		sub {
			($status, $output) = $member->execute('SELECT quorum.rejoin()');
			return 1 if $status == 0 || !ask_for_damage($local);
			PgQuorum::Cluster::Peers::pause_before_retry();
			return 0;
		});
	if (!$has_begun)
	{
		fail('the member is still damaged: ' . PgQuorum::Cluster::Peers::error_in_one_line($output),
			$damage->{text});
	}
	await_data($local, $is_learner);
	return;
}

# Has an interrupted command got so far that the member only waits for its data?
sub is_receiving_data
{
	my ($local) = @_;
	return 0 if $local->reported('role') ne 'joining';
	return 0 if !$local->reported('cluster_id') || $local->members;
	return $local->await_leader(WAIT_SECONDS);
}

# Is the member known to be in another cluster than the contact?  One whose store has a $damage
# may give no report, or report no cluster.
sub is_in_other_cluster
{
	my ($local, $contact, $damage) = @_;
	return 0 if !$local->{report};
	return 0 if $damage && !$local->reported('cluster_id');
	return !are_together($local, $contact);
}

# Let the user confirm it, and have the member join the contact's cluster with new data.  Returns
# whether the other members of a cluster that is given up have joined too.  $case has the facts
# that rejoin() has found:
#
#   contact, listed, others   as in the header of this file; "others" is an array
#   is_member                 what is_listed_instance() has said
#   is_in_other_cluster       what the function of that name has said
sub join_cluster
{
	my ($local, $option, $case) = @_;
	my $member = $local->{member};
	my $contact = $case->{contact};
	my $listed = $case->{listed};
	my $any_cluster = $case->{is_in_other_cluster} || $local->takes_part;

	# A learner stays one.  But each member is listed as a learner while it joins.
	my $role = $local->reported('role');
	my $is_listed_as_learner = $case->{is_member} && $listed->{is_learner};
	my $is_learner = $role eq 'learner' || ($is_listed_as_learner && $role ne 'joining');

	# The others may have got new settings of quorum.prefix while this member was out.
	my $prefixes = PgQuorum::Cluster::Prefixes::compare($contact);
	my @problems;
	if (is_in_working_cluster($local))
	{
		@problems = give_up_own_cluster($local, $option, $contact, @{ $case->{others} });
	}
	else
	{
		PgQuorum::Backup::Discard::announce($member, $option,
			plan => [ describe_rejoin($local, $contact) ]);
		require_unchanged($contact);
	}
	say_line($_) for @problems;

	PgQuorum::Cluster::Prefixes::take_missing($prefixes);

	progress('asking to join');
	register_with_cluster($local, $contact, $listed, $is_learner);

	# The plan of an interrupted "recover" is about the cluster that the member leaves.
	my $recovery_plan = $member->file('recovery');
	remove_file($recovery_plan) if $case->{is_in_other_cluster} && -e $recovery_plan;

	my $problem = request_join($local, $contact, $any_cluster);
	if (defined $problem)
	{
		# A request that has failed may still have taken effect.  And a member that was asking
		# already has joined by itself, as soon as it was admitted.
		$local->ask;
		$local->await_leader(WAIT_SECONDS)
		  if $local->takes_part || $local->reported('role') eq 'joining';
		my $is_taken_in = $local->reported('leader') && are_together($local, $contact);
		if (!$is_taken_in)
		{
			fail("the member has not joined: $problem",
				'It keeps its data until the leader has taken it in. See "pg_quorum doctor".');
		}
	}
	await_data($local, $is_learner, $contact);
	return !@problems;
}

# "pg_quorum rejoin [ADDRESS]", for the member of this machine and the hash of the command's
# options.  Changes nothing if the member is sound and takes part in the right cluster.  Ends the
# command if it cannot join.  Also exits with status 1 if it has joined, but another running
# member of its former cluster has not.
sub rejoin
{
	my ($member, $option, $address, $is_admitted) = @_;
	my $named = record_of_argument($address);
	$member->start;
	my $local = PgQuorum::Cluster::Peers->own($member);
	my $contact = $named ? find_named_contact($local, $named) : undef;
	if (is_receiving_data($local))
	{
		await_data($local, 0, $contact);
		return;
	}

	my @records = (known_members($local), former_members($local));
	push(@records, $named) if $named;
	my @others = $local->survey(@records);
	my @refusing = $contact || $is_admitted ? () : grep { has_shut_out($_) } @others;
	my $is_named_refusing = $named && any { $_->is_at($named->{conninfo}) } @refusing;
	if ($is_named_refusing || (@refusing && !contacts_among($local, @others)))
	{
		get_admitted($local, $option, @refusing);
		return rejoin($member, $option, $address, 1);
	}

	# A member that has just been started has yet to find its leader.
	my $has_active_peer = any { $_->takes_part && are_together($local, $_) } @others;
	await_election($local) if $has_active_peer;

	my $user_has_chosen = $contact || $option->{force};
	$contact //= find_contact($local, @others);
	my $listed = $contact->record_of($local->{name});
	my $is_member = is_listed_instance($local, $contact, $listed);

	# Get a fresh report.  If the cluster lists the member, give its leader the time to reach it.
	my $seconds = $is_member ? WAIT_SECONDS : 0;
	$local->await($seconds, sub { $local->reported('leader') || !$local->takes_part });

	my $damage = $local->{report} ? finding($local, 'damaged') : ask_for_damage($local);
	my $is_in_other_cluster = is_in_other_cluster($local, $contact, $damage);
	if ($is_in_other_cluster)
	{
		refuse_if_both_clusters_work($local, $contact, @others) if !$user_has_chosen;
	}
	elsif ($damage && $listed && ($local->members || $is_member))
	{
		repair($local, $option, $damage);
		return;
	}
	elsif (is_in_working_cluster($local))
	{
		report_nothing_to_do($local, @others);
		return;
	}

	check_membership($local, $contact, $listed);
	my %case = (
		contact => $contact,
		listed => $listed,
		others => \@others,
		is_member => $is_member,
		is_in_other_cluster => $is_in_other_cluster);
	my $have_all_joined = join_cluster($local, $option, \%case);
	exit 1 if !$have_all_joined;
	return;
}

1;
