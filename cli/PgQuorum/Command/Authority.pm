# PgQuorum::Command::Authority - "renew --authority" and "revoke --earlier-authorities".
#
# They change the cluster's certificate authority.  There are three kinds of change:
#
#   routine   the clients' certificates of the old authority stay valid until that expires
#   revoke    all certificates of the old authority end at once
#   retire    the authority stays, and the certificates of those before it end
#
# This module decides whether and which change is made, and talks to the operator.  Rollover.pm
# brings the files to the members.  The variables here mean:
#
#   $own        the member of this machine, as a PgQuorum::Cluster::Peers
#   $rollover   a PgQuorum::Cluster::Rollover: the certificate files of all members, as read at one time.
#               Its "present" members can take part in a change, and its "absent" ones cannot.
#   notes       lines in ca.key that record the state of a change (Pem.pm)
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Authority.pm

package PgQuorum::Command::Authority;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(first);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Pem;
use PgQuorum::Cluster::Connected;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Cluster::Judge;
use PgQuorum::Cluster::Peers;
use PgQuorum::Cluster::Rollover;
use PgQuorum::Command::Membership;
use PgQuorum::Command::Move;
use PgQuorum::Member::Certificates;

# How often a change is tried if another command, or a fault, gets in its way
use constant ATTEMPTS => 5;

# How long this member has to find a leader
use constant LEADER_WAIT_SECONDS => 5;

# The values of "standing" in quorum.assess() for a member that does not work
my %IS_DOWN = map { ($_ => 1) } qw(silent lost refuses);

# By the kind of a change
my %ANNOUNCEMENT = (
	routine => 'These members will get a new certificate authority',
	revoke => 'These members will get a new certificate authority',
	retire => 'These members will keep their certificate authority, and end those before it',
	'' => 'The last change of the authority will be finished on these members');

# The ids of these members as one text, for comparing two lists
sub id_list
{
	my (@records) = @_;
	my @ids = map { $_->{id} } @records;
	return join(' ', sort @ids);
}

# The key identifier of the authority that this member had when its files were last read
sub authority_id
{
	my ($own) = @_;
	return key_id(PgQuorum::Cluster::Rollover::root_of($own));
}

# Read the certificate files of the cluster's members.  Returns a PgQuorum::Cluster::Rollover.
sub survey_members
{
	my ($own) = @_;
	my @records = PgQuorum::Command::Membership::current_members($own->{member});
	return PgQuorum::Cluster::Rollover->survey($own, @records);
}

# The end of a sentence that begins with "copy": how to bring the authority to others by hand
sub what_to_copy
{
	my ($member) = @_;
	my $folder = $member->file('tls');
	return "ca.crt and ca.key from $folder to the same folder on their machines, "
	  . 'and run "pg_quorum renew" there.';
}

# Name the clients of these peers whose authority ends: each that the command has made, except the
# certificates in @$staying.  Returns whether there may be any.
sub announce_clients
{
	my ($staying, @peers) = @_;
	my @trusted = map { @{ $_->{authorities} // [] } } @peers;
	my %ends = map { (key_id($_) => 1) } grep { is_signed_by_pg_quorum($_) } @trusted;
	delete @ends{ map { key_id($_) } @$staying };
	return 0 if !%ends;

	# The report of this member is as old as the command.
	$_->ask for grep { $_->{is_local} } @peers;
	return PgQuorum::Cluster::Connected::announce(
		PgQuorum::Cluster::Connected::of_peers(@peers),
		'These clients will be shut out until they have a new certificate:',
		sub { $ends{ $_[0]{issuer} // '' } });
}

# ---------------------------------------------------------------------------
# The change on all members

# Say what will happen, and ask before certificates are revoked.  An empty $kind means that an
# earlier change is only finished.
sub announce_change
{
	my ($rollover, $option, $kind) = @_;
	my @members =
	  map { "$_->{name} at " . PgQuorum::Base::Address::with_port($_->{host}, $_->{port}) }
	  $rollover->present;
	my $member_list = join(', ', sort @members);
	plan("$ANNOUNCEMENT{$kind}, while they serve: $member_list.");
	my $unfinished = PgQuorum::Cluster::Rollover::unfinished_change_of($rollover->{own}{notes});
	my $root = PgQuorum::Cluster::Rollover::root_of($rollover->{own});
	if (($kind || $unfinished || 'routine') eq 'routine')
	{
		# A member that was left out may still serve clients of an authority that has ended.
		my @staying = ($root, $rollover->all_noted('trusts'));
		confirm($option)
		  if announce_clients(\@staying, grep { $_->{was_left_out} } $rollover->present);
		return;
	}

	plan(   'All certificates of the old authority will end at once, also those of clients, '
		  . 'and so will their connections.');
	if ($kind eq 'retire')
	{
		plan('Clients with certificates of the present authority only have to connect again.');
	}
	elsif (!$kind)
	{
		plan('The change was begun in this way, and --keep-clients cannot undo that.');
	}
	elsif (!$option->{'keep-clients'})
	{
		plan('For a routine change, --keep-clients gives them time.');
	}
	announce_clients([ $kind eq 'revoke' ? () : $root ], $rollover->present, $rollover->absent);
	confirm($option);
	return;
}

# Does the cluster already work without all of the absent members?
sub are_absent_members_down
{
	my ($rollover) = @_;
	for my $peer ($rollover->absent)
	{
		my $assessment = PgQuorum::Cluster::Judge::ask($rollover->{member}, 'stop', $peer->{id});
		return 0 if !$IS_DOWN{ $assessment->{standing} // '' };
	}
	return 1;
}

# End the command if a member cannot take part in the change, and must not be left out.
sub require_all_members
{
	my ($rollover, $option, $has_begun) = @_;
	my @absent = $rollover->absent;
	return if !@absent;

	# A member with the present authority would come back unnoticed, and trust the earlier ones.
	if ($option->{'earlier-authorities'})
	{
		fail("member \"$absent[0]{name}\" cannot take part: $absent[0]{problem}",
			'Start it or remove it, and repeat this command.');
	}

	# --force can leave out the others, but not this member.
	return if $option->{force} && $rollover->{own}{seen};

	# The end of a stolen key cannot wait for members that are down.
	return if !$option->{'keep-clients'} && are_absent_members_down($rollover);

	my $outcome =
	  $has_begun ? 'the change of the authority is not finished' : 'the authority was not changed';
	my @problems = map { "$_->{name}: $_->{problem}" } @absent;
	my $message = join("\n  ", "$outcome, because not all members can take part", @problems);
	my $hint =
		'Mend that, and repeat this command. '
	  . 'If a machine is lost, run "pg_quorum remove NAME". '
	  . '--force leaves them out, which cuts them off. '
	  . 'If they have another authority, copy '
	  . what_to_copy($rollover->{member});
	return fail($message, $hint);
}

# The kind of change that is still needed; empty if at most the last one must be finished.
# $is_new tells whether the authority has come since the command began, by this command or another.
sub needed_kind
{
	my ($rollover, $wanted_kind, $is_new) = @_;

	# Another command has begun to revoke the authority of this member.
	return 'revoke' if $rollover->is_being_revoked;

	if ($wanted_kind eq 'retire')
	{
		my $has_earlier = $rollover->all_noted('trusts');
		return $rollover->is_settled && $has_earlier ? 'retire' : '';
	}
	if ($wanted_kind eq 'revoke')
	{
		my $notes = $rollover->{own}{notes};
		my @trusted_earlier = noted('trusts', $notes);
		my $ends_earlier = PgQuorum::Cluster::Rollover::unfinished_change_of($notes) eq 'revoke'
		  || !@trusted_earlier;
		return 'revoke' if !$is_new || !$ends_earlier;
	}
	return '' if $is_new || $rollover->is_under_way;
	return 'routine';
}

# Bring a new authority of this kind to the members, or for an empty $kind the one that this member
# has.  Returns the cause of a failure, or undef.
sub distribute_authority
{
	my ($rollover, $records, $kind) = @_;
	my $authority =
		$kind eq '' ? $rollover->own_authority
	  : $kind eq 'retire' ? $rollover->sole_authority
	  : $rollover->new_authority($kind);
	my $has_same_members = sub {
		my @present_records = PgQuorum::Command::Membership::current_members($rollover->{member});
		return id_list(@present_records) eq id_list(@$records);
	};
	my ($cause) = $rollover->bring($authority, $has_same_members);
	return $cause;
}

# Make a change of the wanted kind.  Returns the survey which shows that all present members have
# the new authority, or ends the command.
#
# Other commands may do the same at the same time, and there is no lock.  So each pass of the loop
# reads all members' files again and does what is still needed.  The last pass only checks.
sub change_authority
{
	my ($own, $option, $wanted_kind) = @_;
	my $old_id = authority_id($own);
	my $last_problem = 'another command changes it too';
	my ($has_begun, $has_announced_revoke, $has_distributed) = (0, 0, 0);
	my %was_retried;
	for my $attempt (0 .. ATTEMPTS)
	{
		my $is_last = $attempt == ATTEMPTS;
		my @records = PgQuorum::Command::Membership::current_members($own->{member});
		my $rollover = PgQuorum::Cluster::Rollover->survey($own, @records);
		next if $rollover->is_outdated;

		# A login fails while another command replaces the files, or ends the sessions.  So an
		# absent member whose server is there gets a second chance.
		my $to_retry = first { $_->{server} && !$was_retried{ $_->{id} } } $rollover->absent;
		if ($to_retry && !$is_last)
		{
			$was_retried{ $to_retry->{id} } = 1;
			next;
		}
		require_all_members($rollover, $option, $has_begun);

		# An earlier change that this command has only finished counts as new too.
		my $is_new = $has_distributed || authority_id($own) ne $old_id;
		my $kind = needed_kind($rollover, $wanted_kind, $is_new);
		return $rollover if !$kind && $rollover->is_settled;
		last if $is_last;

		my $revokes = $kind eq 'revoke' || $kind eq 'retire';
		if (!$has_begun || ($revokes && !$has_announced_revoke))
		{
			announce_change($rollover, $option, $kind);
		}
		$has_begun = 1;
		$has_announced_revoke = 1 if $revokes;

		my $problem = distribute_authority($rollover, \@records, $kind);
		if ($problem)
		{
			$last_problem = $problem;
			$rollover->await_rest;
		}
		else
		{
			$has_distributed = 1;
		}
	}
	return fail(
		"the change of the authority is not finished: $last_problem",
		'The cluster works meanwhile. Remove the cause, and repeat this command.');
}

# The dates are those of the earlier authorities that are still trusted, the oldest authority last.
sub report_on_clients
{
	my ($rollover, @expiry_dates) = @_;
	my $new_files = $rollover->{member}->file('tls/ca.crt')
	  . ', and those with a certificate a new one from "pg_quorum client-certificate NAME"';
	if (!@expiry_dates)
	{
		say_line('No certificate of an earlier authority is accepted. '
			  . "All clients need the new $new_files.");
		return;
	}

	say_line("Clients can go on with their files until $expiry_dates[-1]. "
		  . "By then all need the new $new_files.");
	my $chain_length = PgQuorum::Cluster::Rollover::ANCESTORS;
	if (@expiry_dates > $chain_length)
	{
		warning("clients whose ca.crt is from before the last $chain_length changes "
			  . 'need the new one now');
	}
	return;
}

# After a change, say what the clients and the members that were left out need now.
sub report_change
{
	my ($rollover, @left_out) = @_;
	my @trusted_earlier = noted('trusts', $rollover->{own}{notes});
	my @expiry_dates = map { PgQuorum::Member::Certificates::expiry_date($_) } @trusted_earlier;
	my $who = $rollover->absent ? 'The members that answer' : 'All members';
	say_line("$who have the new authority. Earlier tokens for \"join\" have ended.");
	report_on_clients($rollover, @expiry_dates);
	return if !@left_out;

	for my $peer (@left_out)
	{
		warning("member \"$peer->{name}\" was left out, "
			  . "and still trusts the old authority: $peer->{problem}");
	}
	say_line('If such a machine is lost, run "pg_quorum remove NAME" now, '
		  . 'or the next change takes it in again.');
	say_line('When they answer again, "pg_quorum renew --authority --keep-clients" here '
		  . 'takes them in. Or copy '
		  . what_to_copy($rollover->{member}));
	return;
}

# ---------------------------------------------------------------------------
# "renew --authority"
#
# If the other members cannot take files from this command, only this member gets a new authority
# (a "local change"), and the operator copies it.

# Why the change can only be local; empty if it is to be tried on all members
sub cause_of_local_change
{
	my ($own, $option) = @_;
	my $obstacle = PgQuorum::Cluster::Rollover::obstacle($own);
	return $obstacle if $obstacle;
	return 'it is ' . ($own->reported('role') || 'not ready') if !$own->takes_part;
	if (!$own->await_leader(LEADER_WAIT_SECONDS))
	{
		my $diagnosis = PgQuorum::Cluster::Diagnosis::of_server($own->{member});
		return 'it has no leader' if !$diagnosis->{leader};
	}

	# With these options, require_all_members() refuses the change or leaves the absent ones out.
	return '' if $option->{force} || $option->{'keep-clients'};

	my $unable =
	  first { ($_->{reason} // '') eq 'foreign_certificates' } survey_members($own)->absent;
	return $unable ? "$unable->{name}: $unable->{problem}" : '';
}

# Give only this member a new authority, after a yes.
sub change_locally
{
	my ($own, $option, $cause) = @_;
	my $member = $own->{member};
	my @members = $own->members;
	my $is_alone = @members == 1 || $own->reported('role') eq 'removed';
	my $problem = "member \"$member->{name}\" cannot change the authority of the others: $cause";
	my $hint = '--force changes only its own, which cuts it off until they have a copy.';
	if (noted('left-out', $own->{notes} // {}))
	{
		$hint =
			'Start the members that were left out of the last change, and repeat this command. '
		  . 'Or copy '
		  . what_to_copy($member);
	}
	fail($problem, $hint) if $option->{'keep-clients'} && !$option->{force};
	plan(ucfirst("$problem."),
		'Only its own will be changed, which cuts it off until they have a copy.')
	  if !$is_alone;
	plan('All certificates of its old authority will end there, also those of clients.');
	announce_clients([], $own);
	confirm($option);
	PgQuorum::Command::Move::renew($member, $option);
	return;
}

# If members that were left out of the last change answer, give them this member's authority.
# Returns whether there were any.  That needs neither a leader nor all members, because it changes
# nothing for the others.  And without those that were left out there may be no majority.
sub take_in_left_out
{
	my ($own, $option) = @_;
	return 0 if PgQuorum::Cluster::Rollover::obstacle($own) || !$own->takes_part;
	return 0 if !noted('left-out', $own->{notes});

	my $json = $own->{member}->sql('SELECT json_agg(m) FROM quorum.members m');
	my $rollover = PgQuorum::Cluster::Rollover->survey($own, @{ JSON::PP->new->decode($json) });
	return 0 if !$rollover->lacks_only_left_out;

	announce_change($rollover, $option, '');
	my ($cause) = $rollover->bring($rollover->own_authority, sub { 1 });
	if ($cause)
	{
		fail(
			"the change of the authority is not finished: $cause",
			'Repeat this command, or copy ' . what_to_copy($own->{member}));
	}
	report_change($rollover, $rollover->still_left_out);
	return 1;
}

# The command "renew".  Without --authority, only the member's own certificate is new.
sub renew
{
	my ($member, $option) = @_;
	if (!$option->{authority})
	{
		PgQuorum::Command::Move::renew($member, $option);
		return;
	}

	PgQuorum::Command::Move::require_same_port($member, $option);
	$member->start;
	my $own = PgQuorum::Cluster::Peers->own($member);
	my $has_new_hosts = defined $option->{address} || defined $option->{'client-url'};
	return if $option->{'keep-clients'} && !$has_new_hosts && take_in_left_out($own, $option);

	my $cause = cause_of_local_change($own, $option);
	if ($cause)
	{
		change_locally($own, $option, $cause);
		return;
	}

	# The change keeps the hosts of each member's certificate, so new ones must be in it before.
	# The question comes first, or a no would leave the member moved.
	my $kind = $option->{'keep-clients'} ? 'routine' : 'revoke';
	if ($has_new_hosts)
	{
		announce_change(survey_members($own), $option, $kind) if !$option->{yes};
		PgQuorum::Command::Move::renew($member, { %$option, authority => 0 });
		$option = { %$option, yes => 1 } if $kind eq 'revoke';
	}
	my $rollover = change_authority($own, $option, $kind);
	report_change($rollover, $rollover->absent);
	return;
}

# ---------------------------------------------------------------------------
# "revoke --earlier-authorities"

# The member as a PgQuorum::Cluster::Peers.  Ends the command if it cannot change the authority.
sub own_peer
{
	my ($member) = @_;
	my $own = PgQuorum::Cluster::Peers->own($member->must_run);
	my $obstacle = PgQuorum::Cluster::Rollover::obstacle($own);
	fail("member \"$member->{name}\" cannot change the authority: $obstacle") if $obstacle;
	return $own;
}

# The command "revoke --earlier-authorities"
sub revoke_earlier
{
	my ($member, $option) = @_;
	change_authority(own_peer($member), $option, 'retire');
	say_line('Only certificates of the present authority are accepted.');
	return;
}

1;
