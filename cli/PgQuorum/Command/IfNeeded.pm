# PgQuorum::Command::IfNeeded - the option --if-needed, with which automation asks for a state.
#
# A command with this option does nothing if its state holds, and ends its output with a line
# "changed" or "unchanged".  Each test here gets the same arguments as its command, and changes
# nothing.  If it cannot tell, it ends the command as that itself would.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/IfNeeded.pm

package PgQuorum::Command::IfNeeded;

use strict;
use warnings;
use List::Util qw(any first none);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Cluster::Gateway;
use PgQuorum::Cluster::Peers;
use PgQuorum::Cluster::Remains;
use PgQuorum::Command::Actions;
use PgQuorum::Command::Auth;
use PgQuorum::Command::Authority;
use PgQuorum::Command::Choose;
use PgQuorum::Command::Client;
use PgQuorum::Command::ClientCertificate;
use PgQuorum::Command::Console;
use PgQuorum::Command::Convert;
use PgQuorum::Command::History;
use PgQuorum::Command::Membership;
use PgQuorum::Command::Roles;
use PgQuorum::Command::Serve;
use PgQuorum::Member;

# Does "doctor" have one of these findings, or fail to ask the server?
sub finds
{
	my ($member, @ids) = @_;
	my $diagnosis = PgQuorum::Cluster::Diagnosis::with_machine($member);
	return !$diagnosis->{role} || PgQuorum::Cluster::Diagnosis::has_finding($diagnosis, @ids);
}

sub runs
{
	my ($member) = @_;
	return $member->is_made && !$member->stage && $member->is_running;
}

sub is_stopped
{
	my ($member) = @_;
	return !$member->is_running;
}

# Has the server the programs that are installed, and the settings that it has read last?
sub is_up_to_date
{
	my ($member) = @_;
	return !finds($member, qw(old-library restart unit));
}

sub has_console_mode
{
	my ($member, $option) = @_;
	return PgQuorum::Command::Console::current_setting($member->must_run, 'console') eq
	  $option->{mode};
}

sub has_retention
{
	my ($member, undef, @words) = @_;
	my $retention = PgQuorum::Command::History::parse_retention("@words");
	return PgQuorum::Command::History::try_retention($member->must_run, $retention) eq $retention;
}

sub is_shut_out
{
	my ($member, $option, $client) = @_;
	if (defined $client)
	{
		fail('"revoke" does not take --if-needed for a client',
			'The cluster does not know whether it has got a certificate since.');
	}
	return PgQuorum::Command::Membership::is_shut_out($member, $option->{member})
	  if defined $option->{member};
	my $survey = PgQuorum::Command::Authority::survey_members(
		PgQuorum::Cluster::Peers->own($member->must_run));
	return $survey->is_settled && !$survey->all_noted('left-out') && !$survey->all_noted('trusts');
}

# Has the member the address and the URLs of the options, and a certificate that lasts?
sub has_addresses
{
	my ($member, $option) = @_;
	my $urls = $option->{'client-url'};
	my $address = $option->{address} // $member->{address};
	return 0 if !PgQuorum::Base::Address::is_same_host($address, $member->{address});
	return 0 if ($option->{port} // $member->{port}) != $member->{port};
	return 0 if finds($member, qw(address certificate invalid-certificate));
	return 1 if !defined $urls;
	my %wanted = ('pg_quorum.listen_client_urls' => $urls);
	%wanted = $member->gateway_settings($urls, 1) if $option->{anonymous};
	return 0 if PgQuorum::Cluster::Gateway::differing_settings($member, %wanted);
	return !defined PgQuorum::Cluster::Gateway::problem($member);
}

sub is_moved
{
	my ($member, $option) = @_;
	return defined $option->{address} && has_addresses($member, $option);
}

sub is_renewed
{
	my ($member, $option) = @_;
	if ($option->{authority} && !$option->{'keep-clients'})
	{
		fail(
			'"renew --authority" does not take --if-needed without --keep-clients',
			'The cluster does not know whether somebody has copied its key.');
	}
	return 0 if !has_addresses($member, $option);
	return 1 if !$option->{authority};
	my $survey =
	  PgQuorum::Command::Authority::survey_members(PgQuorum::Cluster::Peers->own($member));
	return 0 if !$survey->is_settled || $survey->all_noted('left-out');
	return !finds($member, 'authority');
}

sub has_left
{
	my ($member) = @_;
	return -e $member->file('left') && (!$member->is_running || $member->role eq 'removed');
}

sub record_of
{
	my ($member, $name) = @_;
	return
	  first { $_->{name} eq $name || $_->{id} eq $name }
	  PgQuorum::Command::Membership::current_members($member);
}

sub is_removed
{
	my ($member, undef, $name) = @_;
	return !record_of($member, $name);
}

# Is no dead member in the way of this name?
sub is_replaced
{
	my ($member, undef, $name) = @_;
	my $record = record_of($member, $name) // return 1;
	return $record->{is_self}
	  || PgQuorum::Command::Membership::answers_this_machine($member, $record);
}

sub is_in_working_cluster
{
	my ($member) = @_;
	return 0 if -e $member->file('recovery');
	return !finds($member, qw(two-clusters left-behind damaged))
	  && PgQuorum::Command::Actions::finds_leader($member);
}

sub is_transferred
{
	my ($member, undef, $name) = @_;
	my ($leader, @members) = PgQuorum::Command::Membership::await_members_with_leader($member);
	return
	  any { $_ == $leader }
	  PgQuorum::Command::Membership::transfer_candidates($name, $leader, @members);
}

sub is_promoted
{
	my ($member, undef, $name) = @_;
	my $record = record_of($member, $name);
	return $record && !$record->{is_learner};
}

# By the name of a command, the test of its state
my %STATE_HOLDS = (
	create => \&runs,
	join => \&runs,
	console => \&has_console_mode,
	start => \&runs,
	stop => \&is_stopped,
	restart => \&is_up_to_date,
	convert => \&PgQuorum::Command::Convert::is_done,
	history => \&has_retention,
	role => \&PgQuorum::Command::Roles::is_as_asked,
	serve => \&PgQuorum::Command::Serve::is_served,
	auth => \&PgQuorum::Command::Auth::is_switched,
	client => \&PgQuorum::Command::Client::is_set_up,
	'client-certificate' => \&PgQuorum::Command::ClientCertificate::stays,
	revoke => \&is_shut_out,
	renew => \&is_renewed,
	leave => \&has_left,
	remove => \&is_removed,
	replace => \&is_replaced,
	rejoin => \&is_in_working_cluster,
	recover => \&is_in_working_cluster,
	move => \&is_moved,
	transfer => \&is_transferred,
	promote => \&is_promoted,
	destroy => sub { return 0 });

# These change nothing where their state holds, and run all the same, for their checks and output.
my %ALWAYS_RUNS = map { ($_ => 1) } qw(create join client);

# The states of these hold on a machine without the member.
my %NEEDS_NO_MEMBER = map { ($_ => 1) } qw(stop leave destroy);

sub lacks_member
{
	my ($option) = @_;
	return 0 if PgQuorum::Command::Choose::find_launched($option);
	my $roots_home = defined $ENV{PG_QUORUM_HOME} ? undef : PgQuorum::Member::ROOTS_HOME;
	my @names = map { PgQuorum::Member::names($_) } PgQuorum::Member::home(), $roots_home // ();
	push(@names, PgQuorum::Cluster::Remains::undescribed_names())
	  if !@names || defined $option->{name};
	return none { $_ eq ($option->{name} // $_) } @names;
}

# Run the command of this row of Commands.pm if it is needed.  $choose_member returns its member,
# and $function is the command itself.
sub run_command
{
	my ($command, $choose_member, $function, $option, @arguments) = @_;
	my $name = $command->{name};
	return say_line('unchanged') if $NEEDS_NO_MEMBER{$name} && lacks_member($option);

	my @call = (scalar $choose_member->(), $option, @arguments);
	my $only_looks = $command->{looks} && $command->{looks}->($option, @arguments);
	my $holds = $only_looks || $STATE_HOLDS{$name}->(@call);
	$function->(@call) if !$holds || $only_looks || $ALWAYS_RUNS{$name};
	return say_line($holds ? 'unchanged' : 'changed');
}

1;
