# PgQuorum::Command::Actions - the commands "token", "psql", "start", "stop", "restart" and "destroy".
#
# They act on the member of this machine.  As Commands.pm describes, the function of a command
# gets that PgQuorum::Member, a hash of the options, and the arguments.  It returns nothing, and
# ends the process with a message if it fails.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Actions.pm

package PgQuorum::Command::Actions;

use strict;
use warnings;
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Access;
use PgQuorum::Cluster::Judge;
use PgQuorum::Cluster::Others;
use PgQuorum::Cluster::Peers;
use PgQuorum::Cluster::Trust;
use PgQuorum::Command::Departure;
use PgQuorum::Command::Restart;
use PgQuorum::Member;
use PgQuorum::Member::Unit;
use PgQuorum::Migration;

# For how long a token for "join" is valid
use constant TOKEN_MINUTES => 60;

# A member that has just started learns only from the others who leads, or that it is removed or
# quarantined.  This gives it two election timeouts for that, and four seconds at most.
use constant AWAIT_LEADER_SQL => <<'SQL';
SET statement_timeout = '10s';
DO $$ BEGIN
  FOR attempt IN 1 .. (SELECT least(2 * greatest(e.setting::int, 5 * h.setting::int), 4000) / 50 FROM pg_settings e, pg_settings h
      WHERE e.name = 'pg_quorum.election_timeout' AND h.name = 'pg_quorum.heartbeat_interval') LOOP
    EXIT WHEN (SELECT leader IS NOT NULL OR role IN ('removed', 'quarantined') FROM quorum.status);
    PERFORM pg_sleep(0.05);
  END LOOP;
END $$;
SELECT leader IS NOT NULL FROM quorum.status;
SQL

# Does the member have a leader, or get one within the time of an election?
sub finds_leader
{
	my ($member) = @_;
	my $has_leader = $member->try_sql(AWAIT_LEADER_SQL) // '';
	return $has_leader eq 't';
}

# End the command if the member is stopped, or is out of its cluster until an operator acts:
# removed, quarantined or misconfigured.  In these cases the message begins with $outcome.
sub must_take_part
{
	my ($member, $outcome) = @_;
	$member->must_run;
	my ($obstacle, $hint) = $member->obstacle;
	fail("$outcome: $obstacle", $hint) if $obstacle;
	return;
}

# Make a token, and print it with the "join" command that other machines have to run.  With
# $successor, the text is for one machine, and has these options in place of a name and an address.
sub invite
{
	my ($member, $option, $successor) = @_;
	if (defined(my $file = $option->{'token-file'}))
	{
		PgQuorum::Cluster::Others::write_token($file,
			PgQuorum::Cluster::Trust::make_token($member, TOKEN_MINUTES));
		return say_line("The token in \"$file\" lets machines join for an hour.");
	}

	# Automation logs the output of its commands.
	return say_line('"pg_quorum token" lets machines join.') if $option->{'if-needed'};
	my $token = PgQuorum::Cluster::Trust::make_token($member, TOKEN_MINUTES);
	my $address = $member->{address};
	if ($member->{port} != PgQuorum::Member::DEFAULT_PORT)
	{
		$address = PgQuorum::Base::Address::with_port($address, $member->{port});
	}

	# The shell would take the brackets of an IPv6 address for a pattern.
	$address = "'$address'" if $address =~ /\[/;

	if (defined $successor)
	{
		say_line('Run this on the new machine within an hour, with its address:');
	}
	else
	{
		say_line(
			'Run this on the other machines within an hour, each with its own name and address:');
	}
	my $options = $successor // '--name NAME --address ADDRESS';
	say_line("  pg_quorum join $options $address");
	say_line('It asks for this token:');
	say_line("  $token");
	return;
}

# The command "token"
sub token
{
	my ($member, $option) = @_;
	must_take_part($member, 'no machine can join here');
	if (!finds_leader($member))
	{
		warning('this member has no leader, and admits no machine until it has one; '
			  . 'see "pg_quorum doctor"');
	}
	PgQuorum::Base::Address::warn_if_unreachable(@$member{qw(address port)});
	invite($member, $option);
	return;
}

# The command "psql".  It replaces this process.
sub psql
{
	my ($member, undef, @arguments) = @_;
	exec_interactive($member->{user}, $member->interactive_psql(@arguments));
	return;
}

# The command "start".  It only warns if the member then serves no cluster, because "doctor",
# "backup" and "rejoin" need such a member to run.
sub start
{
	my ($member) = @_;
	$member->start;
	if ($member->stage)
	{
		warning("member \"$member->{name}\" runs, "
			  . 'but "create" or "join" has not finished; repeat that command');
		return;
	}

	# If the member's systemd unit runs this command, it does not wait for a leader.
	return if PgQuorum::Member::Unit::runs_inside_unit($member);
	my $objection = PgQuorum::Migration::objection($member);
	PgQuorum::Migration::upgrade(catalog => $member) if !$objection || $objection->{command};
	return warning("$objection->{problem}\nHint: $objection->{step}") if $objection;
	return if finds_leader($member);

	my ($obstacle, $hint) = $member->obstacle;
	if ($obstacle)
	{
		warning("the server runs, but serves no cluster: $obstacle\nHint: $hint");
	}
	else
	{
		warning("member \"$member->{name}\" runs, but has no leader yet; see \"pg_quorum doctor\"");
	}
	return;
}

# Returns a sentence on the harm that "stop" or "destroy" would do to the cluster, or nothing.
sub harm_of
{
	my ($member, $step) = @_;
	my $assessment = PgQuorum::Cluster::Judge::ask_once($member, $step);
	return $assessment->{cause} if PgQuorum::Cluster::Judge::is_refusal($assessment);

	# With two voters the step is not refused, but it leaves the other without a majority.
	return if $assessment->{reason} ne 'too_few_voters';
	my $other_voters =
	  $member->try_sql('SELECT count(*) FROM quorum.members WHERE NOT is_learner AND NOT is_self');
	return if defined $other_voters && $other_voters == 0;
	return $assessment->{cause};
}

# The command "stop".  It needs a yes if it harms the cluster, or if the member cannot tell.
sub stop
{
	my ($member, $option) = @_;
	my $harm = PgQuorum::Member::Unit::runs_inside_unit($member) ? undef : harm_of($member, 'stop');
	PgQuorum::Cluster::Judge::confirm_harm($option, $harm,
		otherwise => 'the member was not stopped')
	  if defined $harm;
	$member->stop;
	return;
}

# For a member whose server has this objection of Migration.pm: end the command unless it may
# restart.  It can neither take its turn nor tell whether the others go on, and after the restart it
# may not be able to talk to them.
sub require_no_turn
{
	my ($member, $option, $objection) = @_;
	my $is_whole_cluster = $member->try_sql('SELECT true FROM quorum.members HAVING count(*) = 1');
	if (!$is_whole_cluster && !$option->{force})
	{
		fail("a restart could cost the majority: $objection->{problem}", $objection->{step});
	}
	return;
}

sub restart_without_turn
{
	my ($member, $option, $objection) = @_;
	require_no_turn($member, $option, $objection);
	PgQuorum::Command::Restart::require_valid_configuration($member, $option);
	PgQuorum::Member::Unit::install($member);
	$member->pause;
	return start($member);
}

# The command "restart".  It also mends the member's unit, the cluster's roles, and the functions
# for peers.
sub restart
{
	my ($member, $option) = @_;
	$member->must_be_made;
	my $objection = PgQuorum::Migration::objection($member);
	return restart_without_turn($member, $option, $objection) if $objection;

	PgQuorum::Member::Unit::install($member);
	PgQuorum::Command::Restart::restart($member, $option);
	my ($status, $output) = $member->execute('SELECT quorum.apply_logins()');
	PgQuorum::Cluster::Peers::install_extension($member);
	if ($status != 0)
	{
		my $cause = PgQuorum::Cluster::Peers::error_in_one_line($output);
		fail("the member has restarted, but may not have all roles of the cluster: $cause",
			'See "pg_quorum doctor".');
	}
	PgQuorum::Cluster::Access::warn_of_own_changes($member);
	return;
}

# The command "destroy"
sub destroy
{
	my ($member, $option) = @_;
	my @plan =
	  ("Member \"$member->{name}\" and all of its data in $member->{data} will be removed.");
	my $other_members = $member->try_sql('SELECT count(*) FROM quorum.members '
		  . "WHERE NOT is_self AND (SELECT role FROM quorum.status) <> 'removed'");
	if ($other_members)
	{
		push(@plan,
				'It still belongs to a cluster, '
			  . 'whose other members will count it until it is removed there.');
	}
	push(@plan, harm_of($member, 'destroy')) if $other_members // $member->is_made;
	PgQuorum::Command::Departure::announce_destroy(
		$member, $option,
		plan => \@plan,
		name => $member->{name},
		from_pipe => 1,
		otherwise => 'nothing was removed');
	$member->remove;
	say_line("Member \"$member->{name}\" is removed from this machine.");
	PgQuorum::Command::Departure::name_lasting_files($member);
	return;
}

1;
