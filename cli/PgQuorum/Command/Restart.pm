# PgQuorum::Command::Restart - restarting the members of a cluster one after the other.
#
# Whoever has granted the lease TURN may restart its member.  A lock would do too, but
# it makes revisions, and a new cluster could then not be restored into any more.  The TTL
# tells whose turn it is, so that a command that was interrupted does not wait for itself.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Restart.pm

package PgQuorum::Command::Restart;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Cluster::Judge;
use PgQuorum::Migration;

# The id of the lease ("restart" in ASCII), and its TTL in seconds
use constant TURN => 32199693893202548;
use constant TTL  => 300;

# How long the restart of a member may keep this one from working, in seconds
use constant PATIENCE => 30;

use constant OWN_TTL =>
  "(SELECT (${\ TTL} + count(*)) * interval '1 s' FROM quorum.members WHERE id <= (SELECT member_id FROM quorum.status))";

# Wait for the turn.  Returns false if the member cannot write, and may need the restart
# for that very reason.
sub take_turn
{
	my ($member) = @_;
	my ($worked, $told) = (time(), 0);
	while (time() - $worked < PATIENCE && ($member->has_leader || PgQuorum::Cluster::Diagnosis::of_server($member)->{leader}))
	{
		my ($status, $output) = $member->execute("SELECT quorum.lease_grant(${\ OWN_TTL}, ${\ TURN})");
		return $status == 0 if $status == 0 || PgQuorum::Base::Error::has_reason($output, 'no_space');
		my $is_own = $member->try_sql("SELECT granted = ${\ OWN_TTL} FROM quorum.revision(), quorum.leases WHERE id = ${\ TURN}") // '';
		return 1 if $is_own eq 't' && $member->try_sql("SELECT quorum.lease_keepalive(${\ TURN})");
		if ($is_own eq 'f')
		{
			say_line('Waiting for the restart of another member. If that has failed, repeat it there, or wait ' . TTL / 60 . ' minutes.') unless $told++;
			$worked = time();
		}
		sleep(1);
	}
	return 0;
}

# The turn that this process has: member, ttl and pid
my $turn;

sub note_turn
{
	my ($member) = @_;
	my $ttl = $member->try_sql("SELECT granted FROM quorum.leases WHERE id = ${\ TURN} AND granted = ${\ OWN_TTL}");
	$turn = { member => $member, ttl => $ttl, pid => $$ } if $ttl;
	return;
}

# It may have expired, and be that of another member by now.
sub end_turn
{
	my ($seconds) = @_;
	my ($member, $ttl) = @$turn{qw(member ttl)};
	undef $turn;
	my $sql = "DO \$\$ BEGIN PERFORM quorum.revision(); END \$\$; SELECT quorum.lease_revoke(id) FROM quorum.leases WHERE id = ${\ TURN} AND granted = '$ttl'";
	wait_for($seconds, sub { defined $member->try_sql($sql) })
	  or warning('could not end the turn of this member; the restart of another may wait for ' . TTL / 60 . ' minutes');
	return;
}

# After a failure.  A member that does not work keeps the turn, since it cannot write.
END
{
	local $? = 0;
	end_turn(0) if $turn && $turn->{pid} == $$;
}

# Call a function that takes the member down for a while, when no other member does so and the
# cluster can spare it.  With "asks", a yes overrules the judge; --force does not wait for the turn either.
sub in_turn
{
	my ($member, $option, $function) = @_;
	return $function->() if $turn;
	my @objection = $option->{force} ? () : PgQuorum::Migration::objection_to_restart(PgQuorum::Cluster::Diagnosis::ask($member));
	fail("a restart could cost the majority: $objection[0]", $objection[1]) if @objection;
	note_turn($member) if !$option->{force} && $member->is_running && take_turn($member);
	my $ruling = PgQuorum::Cluster::Judge::require_safe($member, $option, 'stop');
	if (!$turn && !$option->{force} && $ruling->{reason} ne 'too_few_voters' && $member->has_leader && defined $member->try_sql('SELECT quorum.revision()'))
	{
		my $problem = 'the cluster works, but refuses the lease with which members take turns';
		fail($problem, 'See "pg_quorum status", or add --force.') if !$option->{asks};
		PgQuorum::Cluster::Judge::confirm_harm($option, ucfirst("$problem, so another one may restart at the same time."));
	}
	$function->();
	note_turn($member) if !$turn;    # that of an interrupted command
	end_turn(PATIENCE) if $turn;
	return;
}

sub require_valid_configuration
{
	my ($member, $option) = @_;
	my $error = !$option->{force} && $member->is_running && $member->configuration_error;
	fail("the member would not start again: $error", 'Correct its configuration first.') if $error;
	return;
}

# Restart the member when it has the turn, and wait until it has caught up.
sub restart
{
	my ($member, $option) = @_;
	require_valid_configuration($member, $option);
	in_turn($member, $option, sub {
			$member->pause;
			$member->start;
			my $was_locked = $member->try_sql(q{SELECT true FROM pg_roles WHERE rolname = 'quorum_peer' AND NOT rolcanlogin});
			$member->settle;
			warning('role "quorum_peer" had NOLOGIN, and can log in again; "pg_quorum revoke --member NAME" shuts a machine out') if $was_locked;
			# others may stop only when this one has what they have
			wait_for(60, sub { defined $member->try_sql('SELECT quorum.revision()') })
			  or fail('the member has not caught up within a minute', 'Do not restart another one before "pg_quorum doctor" finds nothing.');
		});
	return;
}

1;
