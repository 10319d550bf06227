# PgQuorum::Cluster::Lost - remembering which machines of removed members still have the authority's key.
#
# Every member has the key of the cluster's certificate authority, and its machine keeps that when
# the member is removed.  Until "revoke --member" replaces the authority, such a machine could pose
# as a member.  So the remaining members keep a note "lost ID NAME" in their ca.key (Pem.pm), and
# "doctor" warns about it.  A note counts only while no member has its id.
#
# A member of "pg_quorum etcd" has no such authority, and gets no notes.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Lost.pm

package PgQuorum::Cluster::Lost;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Cluster::Peers;
use PgQuorum::Cluster::Rollover;

# A member refuses the notes if another command has changed its files since they were read.
use constant ATTEMPTS => 2;

# The records of the members that are not known to be unreachable, each with "is_self".  $own is
# the member of this machine, as a PgQuorum::Cluster::Peers.
sub reachable_members
{
	my ($own) = @_;
	my $diagnosis = PgQuorum::Cluster::Diagnosis::ask($own->{member});
	my %is_unreachable;
	for my $record (@{ $diagnosis->{members} })
	{
		$is_unreachable{ $record->{id} } = defined $record->{reachable} && !$record->{reachable};
	}

	my $own_id = $own->reported('member_id');
	my @records;
	for my $record ($own->members)
	{
		next if $is_unreachable{ $record->{id} };
		push(@records, { %$record, is_self => $record->{id} eq $own_id });
	}
	return @records;
}

# Change the notes on the members that can be reached.  $edit gets the values "ID NAME" that a
# member has, and returns the new ones.  If not all take them, that is only a warning.
sub edit_lost_notes
{
	my ($member, $edit) = @_;
	my $own = PgQuorum::Cluster::Peers->own($member);

	# There are no notes if, for example, the operator has brought other certificates.
	return if PgQuorum::Cluster::Rollover::obstacle($own);

	my @records = reachable_members($own);
	for my $attempt (1 .. ATTEMPTS)
	{
		my $rollover = PgQuorum::Cluster::Rollover->survey($own, @records);
		my $is_done = $rollover->edit_notes('lost', $edit);
		return if $is_done;
	}
	warning('not all members could note which machines have the key of the authority');
	return;
}

# Add the note for the member $target, a hash with its "id" and its "name".  Call this before the
# removal, so that no interruption hides the machine from "doctor".
sub note_lost
{
	my ($member, $target) = @_;
	return if $member->is_launched;

	# A member that was added by SQL or by etcd's API may have no name, or one that is not a word.
	my $name = $target->{name} // '';
	$name = $target->{id} if $name !~ /\A\w[\w.-]*\z/a;
	my $add_note = sub {
		my (@notes) = @_;
		return (@notes, "$target->{id} $name");
	};
	edit_lost_notes($member, $add_note);
	return;
}

# Remove the note of a removed member that has joined again.  It is found by the id that the member
# had, since the note of a predecessor may have the same name.
sub remove_lost_note
{
	my ($member, $former_id) = @_;
	my $remove_note = sub {
		my (@notes) = @_;
		return grep { !/\A\Q$former_id\E / } @notes;
	};
	edit_lost_notes($member, $remove_note);
	return;
}

# After the removal of the member with this name, say how to shut its machine out.  That is not
# needed if the removal is a part of "revoke --member".
sub advise_revoke
{
	my ($member, $option, $name) = @_;
	return if $member->is_launched || defined $option->{member};
	say_line("Its machine still has the authority's key. "
		  . "If it is lost, shut it out: pg_quorum revoke --member $name");
	say_line('That cuts off all clients with certificates. '
		  . '"pg_quorum doctor" leads through steps that keep them.');
	return;
}

1;
