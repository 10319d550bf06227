# PgQuorum::Authority - "renew --authority", and "revoke" for machines.
#
# Every member has the authority's key, and can make any certificate with it.  So only a new
# authority shuts a machine out, and only if no certificate of the old one counts afterwards.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Authority.pm

package PgQuorum::Authority;

use strict;
use warnings;
use List::Util qw(all any first);
use PgQuorum::Address;
use PgQuorum::Certificates;
use PgQuorum::Common;
use PgQuorum::Diagnosis;
use PgQuorum::Judge;
use PgQuorum::Membership;
use PgQuorum::Move;
use PgQuorum::Peers;
use PgQuorum::Pem;
use PgQuorum::Rollover;

# How often a change is tried that another command, or a fault, gets in the way of
use constant ATTEMPTS => 5;

sub quoted
{
	my (@names) = @_;
	return join(', ', map { "\"$_\"" } @names);
}

sub ids_of
{
	my (@records) = @_;
	return join(' ', sort map { $_->{id} } @records);
}

sub by_hand
{
	my ($member) = @_;
	return
		'ca.crt and ca.key from '
	  . $member->file('tls')
	  . ' to the same folder on their machines, and run "pg_quorum renew" there.';
}

sub announce
{
	my ($rollover, $option, $kind) = @_;
	my $members = join(', ',
		sort map { "$_->{name} at " . PgQuorum::Address::with_port(@$_{qw(host port)}) }
		  $rollover->present);
	my @lost = $rollover->lost;
	plan(
		(   $kind
			? 'These members will get a new certificate authority'
			: 'The last change of the authority will be finished on these members')
		. ", while they serve: $members.");
	return if $kind ne 'revoke';
	plan(
		@lost ? 'The old key may still be on the machine of ' . quoted(@lost) . '.' : (),
		'All certificates of the old authority will end at once, also those of clients, and so will their connections.',
		$option->{authority} && !$option->{'keep-clients'}
		? 'For a routine change, --keep-clients gives them time.'
		: ());
	confirm($option, optional => $option->{authority}, if_typed => $option->{authority});
	return;
}

# Does the cluster work without the absent members already?
sub are_down
{
	my ($rollover) = @_;
	return all
	{
		(PgQuorum::Judge::ask($rollover->{member}, 'stop', $_->{id})->{standing} // '') =~
		  /\A(?:silent|lost|refuses)\z/
	} $rollover->absent;
}

sub require_all
{
	my ($rollover, $option, $has_begun) = @_;
	my @absent = $rollover->absent or return;
	return if $option->{force} && $rollover->{own}{seen};

	# the end of a stolen key cannot wait for them
	return if !$option->{'keep-clients'} && are_down($rollover);
	my $outcome =
	  $has_begun ? 'the change of the authority is not finished' : 'the authority was not changed';
	return fail(
		join("\n  ",
			"$outcome, because not all members can take part",
			map { "$_->{name}: $_->{problem}" } @absent),
		'Mend that, and repeat this command. If a machine is lost, run "pg_quorum revoke --member NAME". --force leaves them out, which cuts them off.'
		  . ' If they have another authority, copy '
		  . by_hand($rollover->{member}));
}

# The kind of new authority that is still needed; empty if the present one will do.  Another
# command may have made it.
sub needed
{
	my ($rollover, $wanted, $is_new) = @_;
	my $notes = $rollover->{own}{notes};
	my $ends_old = PgQuorum::Rollover::stage_of($notes) eq 'revoke' || !noted('trusts', $notes);
	return 'revoke'
	  if $rollover->is_being_revoked
	  || $wanted eq 'revoke' && ($rollover->lost || !($is_new && $ends_old));
	return !$is_new && !$rollover->is_under_way ? 'routine' : '';
}

# Go on until a survey shows that all members have one authority, as wanted: "routine" for a new
# one, "revoke" for one that also ends the old.
sub change
{
	my ($own, $option, $wanted, @lost) = @_;
	my $member = $own->{member};
	my $old = key_id(PgQuorum::Rollover::root_of($own));
	my ($problem, %announced) = ('another command changes it too');
	for my $attempt (0 .. ATTEMPTS)
	{
		my @records = PgQuorum::Membership::current_members($member);
		my $rollover = PgQuorum::Rollover->survey($own, @records);

		# a login fails while another command replaces the files, or ends the sessions
		next
		  if $rollover->is_outdated
		  || $attempt < ATTEMPTS && any { $_->{server} && !$announced{absent}{ $_->{id} }++ }
		  $rollover->absent;
		require_all($rollover, $option, $announced{any});
		my $kind = needed($rollover, $wanted, key_id(PgQuorum::Rollover::root_of($own)) ne $old);
		return $rollover if !$kind && $rollover->is_settled;
		last if $attempt == ATTEMPTS;
		announce($rollover, $option, $kind)
		  if $kind eq 'revoke' ? !$announced{revoke}++ : !$announced{any};
		$announced{any} = 1;
		my ($cause) = $rollover->bring(
			$kind ? $rollover->new_authority($kind, @lost) : $rollover->own_authority,
			sub { ids_of(PgQuorum::Membership::current_members($member)) eq ids_of(@records) });
		$rollover->await_rest if $cause;
		$problem = $cause // $problem;
		$old = '' if !$cause;    # also if it has only finished an earlier change
	}
	return fail("the change of the authority is not finished: $problem",
		'The cluster works meanwhile. Remove the cause, and repeat this command.');
}

sub report
{
	my ($rollover) = @_;
	my $member = $rollover->{member};
	my @ends = map { PgQuorum::Certificates::end_of($_) } noted('trusts', $rollover->{own}{notes});
	my $needs = $member->file('tls/ca.crt')
	  . ', and those with a certificate a new one from "pg_quorum client-certificate NAME"';
	say_line(($rollover->absent ? 'The members that answer' : 'All members')
		. ' have the new authority. Earlier tokens for "join" have ended.');
	if (@ends)
	{
		say_line(
			"Clients can go on with their files until $ends[-1]. By then all need the new $needs.");
		warning('clients whose ca.crt is from before the last '
			  . PgQuorum::Rollover::ANCESTORS
			  . ' changes need the new one now')
		  if @ends > PgQuorum::Rollover::ANCESTORS;
		say_line(
			'Until then the old key can make certificates too. If it may have been copied, repeat this without --keep-clients.'
		);
	}
	else
	{
		say_line(
			"No certificate of an earlier authority is accepted. All clients need the new $needs.");
	}
	warning("member \"$_->{name}\" was left out, and still trusts the old authority: $_->{problem}")
	  for $rollover->absent;
	say_line(
		'If such a machine is lost, run "pg_quorum revoke --member NAME" now, or the next change takes it in again.'
	) if $rollover->absent;
	say_line(
		'When they run this version, "pg_quorum renew --authority --keep-clients" here takes them in. Or copy '
		  . by_hand($member))
	  if $rollover->absent;
	return;
}

sub stops_change_by_hand
{
	my ($cause) = @_;
	return is_stopped_by_person(
		"Only this member would get a new authority, which cuts it off until the others have a copy ($cause)."
	);
}

# Why the authority can be changed only by copying files; empty if the members can take it themselves
sub why_by_hand
{
	my ($own, $option) = @_;
	my $member = $own->{member};
	my $obstacle = PgQuorum::Rollover::obstacle($own);
	return $obstacle if $obstacle;
	return 'it is ' . ($own->says('role') || 'not ready') if !$own->takes_part;
	return 'it has no leader'
	  if !$own->await_leader(5) && !PgQuorum::Diagnosis::of_server($member)->{leader};

	# these get the refusal of require_all(), or leave the member out
	return '' if $option->{force} || $option->{'keep-clients'};
	my $unable = first
	{
		($_->{reason} // '') =~ /\A(?:undefined_schema|undefined_function|foreign_certificates)\z/
	} PgQuorum::Rollover->survey($own, PgQuorum::Membership::current_members($member))->absent;
	return '' if !$unable;
	my $cause = "$unable->{name}: $unable->{problem}";
	return stops_change_by_hand($cause) ? '' : $cause;
}

sub renew
{
	my ($member, $option) = @_;
	fail('--keep-clients needs --authority') if $option->{'keep-clients'} && !$option->{authority};
	return PgQuorum::Move::renew($member, $option) if !$option->{authority};
	$member->start;
	my $own = PgQuorum::Peers->own($member);
	if (my $cause = why_by_hand($own, $option))
	{
		my $is_alone = $own->members == 1 || $own->says('role') eq 'removed';
		my $problem =
		  "member \"$member->{name}\" cannot change the authority of the others: $cause";

		# a script that was written for a release goes on to copy the files
		fail($problem, '--force changes only its own, which cuts it off until they have a copy.')
		  if !$option->{force}
		  && ($option->{'keep-clients'} || !$is_alone && stops_change_by_hand($cause));
		warning("$problem\nOnly its own is changed, which cuts it off until they have a copy.")
		  if !$is_alone;
		return PgQuorum::Move::renew($member, $option);
	}
	PgQuorum::Move::renew($member, { %$option, authority => 0 })
	  if any { defined } @$option{qw(address client-url)};
	return report(change($own, $option, $option->{'keep-clients'} ? 'routine' : 'revoke'));
}

# Make sure that a lost machine is no member.  If the name is noted, a member that has it now is
# the successor.
sub take_out
{
	my ($own, $option, $name) = @_;
	my $member = $own->{member};
	my $rollover = PgQuorum::Rollover->survey($own, PgQuorum::Membership::current_members($member));
	my $holder = first { $_->{name} eq $name || $_->{id} eq $name } $rollover->present,
	  $rollover->absent;
	if (any { $_ eq $name } $rollover->lost, $rollover->all_noted('revoked'))
	{
		my $hint = "If its machine is lost too, run \"pg_quorum remove $name\" first.";
		fail(
			"the present member \"$name\" has joined later, and does not answer: $holder->{problem}",
			"Start it. $hint") if $holder && !$holder->{report} && !$option->{force};
		say_line("The present member \"$name\" has joined later, and stays. $hint") if $holder;
		return;
	}

	# a recovery, SQL and etcd's API leave no note
	fail(
		"the cluster has no member \"$name\"",
		'Check the spelling. "pg_quorum renew --authority" shuts out every machine that is no member.'
	) if !$holder;
	fail(
		"member \"$name\" is alive",
		'To shut it out all the same, '
		  . ($holder == $own ? 'run this on another member, with' : 'add')
		  . ' --force.') if $holder == $own || $holder->takes_part && !$option->{force};
	return PgQuorum::Membership::remove($member, $option, $name);
}

sub revoke
{
	my ($member, $option, $client) = @_;
	my $name = $option->{member};
	fail('name a client or --member, but not both') if defined $client;
	fail("\"$name\" is not the name of a member") if $name !~ /\A[\w.-]+\z/a;
	my $own = PgQuorum::Peers->own($member->must_run);
	my $obstacle = PgQuorum::Rollover::obstacle($own);
	fail("member \"$member->{name}\" cannot change the authority: $obstacle") if $obstacle;
	take_out($own, $option, $name);

	# also if one of this name was shut out before: its successor may be lost now
	report(change($own, $option, 'revoke', $name));
	say_line("The old machine of \"$name\" is shut out of these members. This cannot be ended:");
	say_line("  $_")
	  for
	  'It keeps the data that it had, with the hashes of passwords. Change the secrets in the store, and the passwords.',
	  'It can pose as a member to clients that still have the old ca.crt.',
	  'It may have added roles, users or members. Check "pg_quorum role", quorum.users and "pg_quorum status".',
	  "Where etcd's API asks for no certificate, it is a client like any other. Tokens there end if you disable authentication and enable it again.";
	return;
}

1;
