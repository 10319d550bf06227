# PgQuorum::Lost - remembering the machines of removed members, which keep the authority's key.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Lost.pm

package PgQuorum::Lost;

use strict;
use warnings;
use List::Util 'any';
use PgQuorum::Common;
use PgQuorum::Diagnosis;
use PgQuorum::Peers;
use PgQuorum::Rollover;

# Change the list of lost machines on the members that can be reached.
sub edit_lost
{
	my ($member, $edit) = @_;
	my $own = PgQuorum::Peers->own($member);
	return if PgQuorum::Rollover::obstacle($own);
	my %is_gone = map { ($_->{id} => 1) }
	  grep { !($_->{reachable} // 1) } @{ PgQuorum::Diagnosis::ask($member)->{members} };
	my @records = map { +{ %$_, is_self => $_->{id} eq $own->says('member_id') } }
	  grep { !$is_gone{ $_->{id} } } $own->members;
	any { PgQuorum::Rollover->survey($own, @records)->edit_notes('lost', $edit) } 1 .. 2
	  or warning('not all members could note which machines have the key of the authority');
	return;
}

# Before the removal of a member, so that no interruption hides it from the doctor
sub note_lost
{
	my ($member, $target) = @_;
	return if $member->is_launched;
	my $name = ($target->{name} // '') =~ /\A\w[\w.-]*\z/a ? $target->{name} : $target->{id};
	return edit_lost($member, sub { (@_, "$target->{id} $name") });
}

sub advise
{
	my ($member, $option, $name) = @_;
	return if $member->is_launched || defined $option->{member};
	return say_line(
		"Its machine still has the authority's key. If it is lost, shut it out: pg_quorum revoke --member $name"
	);
}

# After a removed member has come back.  Its name may also be that of a predecessor.
sub note_found
{
	my ($member, $former_id) = @_;
	return edit_lost(
		$member,
		sub {
			grep { !/\A\Q$former_id\E / } @_;
		});
}

1;
