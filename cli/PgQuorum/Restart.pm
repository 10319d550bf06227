# PgQuorum::Restart - restarting the members of a cluster one after the other.
#
# Whoever has granted the lease TURN may restart its member.  A lock would do too, but
# it makes revisions, and a new cluster could then not be restored into any more.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Restart.pm

package PgQuorum::Restart;

use strict;
use warnings;
use PgQuorum::Common;
use PgQuorum::Diagnosis;
use PgQuorum::Doctor;

# The id of the lease ("restart" in ASCII), and its TTL in seconds
use constant TURN => 32199693893202548;
use constant TTL  => 300;

# How long the restart of another member may keep this one from working, in seconds
use constant PATIENCE => 30;

# Wait for the turn.  Returns false if the member cannot write, and may need the restart
# for that very reason.
sub take_turn
{
	my ($member) = @_;
	my ($worked, $told) = (time(), 0);
	while ($member->is_running && time() - $worked < PATIENCE)
	{
		return 1 if defined $member->try_sql('SELECT quorum.lease_grant(' . TTL . ', ' . TURN . ')');
		return 0 if $member->obstacle;
		if ($member->try_sql('SELECT true FROM quorum.revision(), quorum.leases WHERE id = ' . TURN))
		{
			say_line('Waiting for the restart of another member. If that has failed, its turn ends after ' . TTL / 60 . ' minutes.') unless $told++;
			$worked = time();
		}
		sleep(1);
	}
	return 0;
}

sub end_turn
{
	my ($member) = @_;
	defined $member->try_sql('SELECT quorum.lease_revoke(' . TURN . ')')
	  or warning('could not end the turn of this member; the next restart may wait for ' . TTL / 60 . ' minutes');
	return;
}

# Do the other voters make a majority?  With fewer than three voters, they never do.
sub can_be_spared
{
	my ($member) = @_;

	# A follower's own connection does not show that another member has gone silent.
	my @gone  = grep { !($_->{reachable} // 1) } @{ PgQuorum::Diagnosis::ask($member)->{members} };
	my $works = join(' AND ', "state IN ('connected', 'replicate')", 'NOT ' . PgQuorum::Doctor::UNREACHABLE,
		map { 'id <> ' . PgQuorum::Member::quote($_->{id}) } @gone);
	return $member->try_sql("SELECT true FROM quorum.members WHERE NOT is_learner
		HAVING count(*) < 3 OR count(*) FILTER (WHERE $works) > count(*) / 2");
}

# Restart the member when it has the turn, and wait until it has caught up.
sub restart
{
	my ($member) = @_;
	my $has_turn = take_turn($member);
	my $ends     = time() + TTL - PATIENCE;
	fail('the cluster works, but refuses the lease with which members take turns', 'See "pg_quorum status", or run "pg_quorum stop" and "pg_quorum start".')
	  if !$has_turn && defined $member->try_sql('SELECT quorum.revision()');
	if ($has_turn && !wait_for(10, sub { can_be_spared($member) }))
	{
		end_turn($member);
		fail('the cluster would have no majority without this member', 'Start the other members first, or run "pg_quorum stop" and "pg_quorum start".');
	}
	$member->stop;
	$member->start;
	$member->settle;
	# others may stop only when this one has what they have
	wait_for(60, sub { defined $member->try_sql('SELECT quorum.revision()') })
	  or fail('the member has not caught up within a minute', 'Do not restart another one before "pg_quorum doctor" finds nothing.');
	# later it may be the turn of another member
	end_turn($member) if $has_turn && time() < $ends;
	return;
}

1;
