# PgQuorum::Actions - the commands that start, stop and remove the member of this machine.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Actions.pm

package PgQuorum::Actions;

use strict;
use warnings;
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Discard;
use PgQuorum::Error;
use PgQuorum::Judge;
use PgQuorum::Member;
use PgQuorum::Peers;
use PgQuorum::Restart;
use PgQuorum::Roles;
use PgQuorum::Trust;
use PgQuorum::Unit;

# The others tell a member that it is removed or quarantined, so it gets the time of an election.
use constant AWAIT_PART => <<'SQL';
SET statement_timeout = '10s';
DO $$ BEGIN
  FOR attempt IN 1 .. (SELECT least(2 * setting::int, 4000) / 50 FROM pg_settings WHERE name = 'pg_quorum.election_timeout') LOOP
    EXIT WHEN (SELECT leader IS NOT NULL OR role IN ('removed', 'quarantined') FROM quorum.status);
    PERFORM pg_sleep(0.05);
  END LOOP;
END $$;
SELECT leader IS NOT NULL FROM quorum.status;
SQL

# End the command if the member is out of its cluster until a person does something.
sub must_take_part
{
	my ($member, $outcome) = @_;
	my ($obstacle, $hint) = $member->must_run->obstacle;
	fail("$outcome: $obstacle", $hint) if $obstacle;
	return;
}

# With a name, the invitation is for the one machine that is to have it.
sub invite
{
	my ($member, undef, $name) = @_;
	my $token = PgQuorum::Trust::make_token($member, 60);
	my $address =
		$member->{port} == PgQuorum::Member::DEFAULT_PORT
	  ? $member->{address}
	  : PgQuorum::Address::with_port(@$member{qw(address port)});
	# brackets are a pattern for the shell
	$address = "'$address'" if $address =~ /\[/;
	say_line(
		defined $name
		? 'Run this on the new machine within an hour, with its address:'
		: 'Run this on the other machines within an hour, each with its own name and address:');
	say_line('  pg_quorum join --name ' . ($name // 'NAME') . " --address ADDRESS $address");
	say_line('It asks for this token:');
	say_line("  $token");
	return;
}

sub token
{
	my ($member) = @_;
	must_take_part($member, 'no machine can join here');
	warning(
		'this member has no leader, and admits no machine until it has one; see "pg_quorum doctor"')
	  if ($member->try_sql(AWAIT_PART) // '') ne 't';
	return invite($member);
}

sub psql
{
	my ($member, undef, @arguments) = @_;
	exec_interactive($member->{user}, $member->interactive_psql(@arguments));
	return;
}

# A member that takes no part must run all the same: for "doctor", "backup" and "rejoin".
sub start
{
	my ($member) = @_;
	$member->start;
	return warning(
		"member \"$member->{name}\" runs, but \"create\" or \"join\" has not finished; repeat that command"
	) if $member->stage;
	return if PgQuorum::Unit::is_caller($member) || ($member->try_sql(AWAIT_PART) // '') eq 't';
	my ($obstacle, $hint) = $member->obstacle;
	warning(
		$obstacle
		? "the server runs, but serves no cluster: $obstacle\nHint: $hint"
		: "member \"$member->{name}\" runs, but has no leader yet; see \"pg_quorum doctor\"");
	return;
}

# What the judge has against a step.  Whatever the server answers, the step can be taken.
sub objection
{
	my ($member, $step) = @_;
	my $ruling = eval { PgQuorum::Judge::ask_once($member, $step) } // return;
	my $is_one_of_two = $ruling->{reason} eq 'too_few_voters'
	  && $member->try_sql('SELECT true FROM quorum.members WHERE NOT is_learner AND NOT is_self');
	return $is_one_of_two || PgQuorum::Judge::objects($ruling) ? $ruling->{cause} : ();
}

# Scripts stop all members, also from a terminal.
sub stop
{
	my ($member, $option) = @_;
	if (my ($cause) = PgQuorum::Unit::is_caller($member) ? () : objection($member, 'stop'))
	{
		my $is_asked = !$option->{yes} && is_typed();
		$is_asked ? plan($cause) : warning(lcfirst($cause));
		confirm($option, optional => 1, otherwise => 'the member was not stopped') if $is_asked;
	}
	$member->stop;
	return;
}

sub restart
{
	my ($member, $option) = @_;
	# an earlier release may have made the member
	PgQuorum::Roles::allow_certificates($member);
	PgQuorum::Restart::restart($member, $option);
	my ($status, $output) = $member->execute('SELECT quorum.apply_logins()');
	warning(
		'the member may not have all roles of the cluster yet: ' . PgQuorum::Peers::cause($output))
	  if $status != 0 && PgQuorum::Error::reason($output) ne 'undefined_function';
	PgQuorum::Peers::serve($member);
	return;
}

sub destroy
{
	my ($member, $option) = @_;
	my $others = $member->try_sql(
		"SELECT count(*) FROM quorum.members WHERE NOT is_self AND (SELECT role FROM quorum.status) <> 'removed'"
	) // 0;
	PgQuorum::Discard::announce(
		$member, $option,
		name => $member->{name},
		from_pipe => 1,
		otherwise => 'nothing was removed',
		plan => [
			"Member \"$member->{name}\" and all of its data in $member->{data} will be removed.",
			$others
			? ( 'It still belongs to a cluster, whose other members will count it until it is removed there.',
				objection($member, 'destroy'))
			: ()
		]);
	$member->remove;
	say_line("Member \"$member->{name}\" is removed from this machine.");
	return;
}

1;
