# PgQuorum::Actions - the commands that make, start, stop and remove the member of this machine.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Actions.pm

package PgQuorum::Actions;

use strict;
use warnings;
use PgQuorum::Address;
use PgQuorum::Backup;
use PgQuorum::Certificates;
use PgQuorum::Common;
use PgQuorum::Doctor;
use PgQuorum::History;
use PgQuorum::Member;
use PgQuorum::Peers;
use PgQuorum::Restart;
use PgQuorum::Roles;
use PgQuorum::Serve;
use PgQuorum::Trust;

# With a name, the invitation is for the one machine that is to have it.
sub invite
{
	my ($member, undef, $name) = @_;
	my $token = PgQuorum::Trust::make_token($member, 60);
	my $address = $member->{port} == PgQuorum::Member::DEFAULT_PORT ? $member->{address} : PgQuorum::Address::with_port(@$member{qw(address port)});
	# brackets are a pattern for the shell
	$address = "'$address'" if $address =~ /\[/;
	say_line(defined $name ? 'Run this on the new machine within an hour, with its address:' :
		  'Run this on the other machines within an hour, each with its own name and address:');
	say_line('  pg_quorum join --name ' . ($name // 'NAME') . " --address ADDRESS $address");
	say_line('It asks for this token:');
	say_line("  $token");
	return;
}

# The token is no argument: every user of the machine can see those.
sub ask_token
{
	my $token = delete $ENV{PG_QUORUM_TOKEN} // read_answer('Token: ');    # the server must not inherit it
	$token =~ s/^\s+|\s+$//g;
	fail('the token is missing', 'Run "pg_quorum token" on a member.') if $token eq '';
	return $token;
}

sub create
{
	my ($member, $option) = @_;
	PgQuorum::Backup::check_for_new($option);
	if (!$member->is_made)
	{
		PgQuorum::Backup::checked($option->{restore}) if defined $option->{restore};
		$member->reserve;
		PgQuorum::Certificates::make($member, authority => 1, urls => $option->{'client-url'});
		# the ids are hashes of the token and the name
		$member->make('pg_quorum.initial_cluster' => "$member->{name}=" . $member->conninfo, $member->gateway_settings(@$option{qw(client-url anonymous)}),
			'pg_quorum.initial_cluster_token' => PgQuorum::Trust::random_word(),
			defined $option->{restore} ? ('pg_quorum.initial_cluster_state' => 'restore') : ());
	}
	fail("member \"$member->{name}\" exists already", 'See "pg_quorum status".') unless $member->stage;
	$member->start;
	$member->settle;
	PgQuorum::Backup::fill_new($member, $option);
	PgQuorum::Peers::serve($member);
	say_line("Member \"$member->{name}\" runs at " . PgQuorum::Address::with_port(@$member{qw(address port)}) . '.');
	PgQuorum::Serve::describe($member);
	PgQuorum::History::begin($member);
	invite($member);
	$member->set_stage('');
	return;
}

sub join_cluster
{
	my ($member, $option, $other) = @_;
	if (!$member->is_made)
	{
		my ($host, $port) = PgQuorum::Address::parse_argument($other // fail('the address of a running member is missing'));
		my $token = ask_token();
		$member->reserve;
		my $others = PgQuorum::Trust::ask_admission($member, $host, $port // PgQuorum::Member::DEFAULT_PORT,
			{ token => $token, learner => $option->{learner} });
		PgQuorum::Certificates::make($member, urls => $option->{'client-url'});
		$member->make('pg_quorum.initial_cluster' => $others, 'pg_quorum.initial_cluster_state' => 'existing',
			$member->gateway_settings(@$option{qw(client-url anonymous)}));
	}
	delete $ENV{PG_QUORUM_TOKEN};
	$member->set_stage('');
	$member->start;
	$member->settle;
	PgQuorum::Peers::serve($member);
	say_line("Member \"$member->{name}\" has joined the cluster"
		  . ($option->{learner} ? " as a learner. \"pg_quorum promote $member->{name}\" gives it a vote." :
			$member->has_vote ? '.' : ', and receives its data. It gets a vote by itself when it has all.'));
	PgQuorum::Doctor::show_members($member);
	return;
}

sub psql
{
	my ($member, undef, @arguments) = @_;
	exec_interactive($member->{user}, $member->interactive_psql(@arguments));
	return;
}

sub start
{
	my ($member) = @_;
	$member->start;
	return;
}

sub stop
{
	my ($member) = @_;
	$member->stop;
	return;
}

sub restart
{
	my ($member) = @_;
	# an earlier release may have made the member
	PgQuorum::Roles::allow_certificates($member);
	PgQuorum::Restart::restart($member);
	my ($status, $output) = $member->execute('SELECT quorum.apply_logins()');
	warning('the member may not have all roles of the cluster yet: ' . PgQuorum::Peers::cause($output))
	  if $status != 0 && $output !~ /apply_logins\(\) does not exist/;
	PgQuorum::Peers::serve($member);
	return;
}

sub destroy
{
	my ($member, $option) = @_;
	my $others = $member->try_sql("SELECT count(*) FROM quorum.members WHERE NOT is_self AND (SELECT role FROM quorum.status) <> 'removed'") // 0;
	plan("Member \"$member->{name}\" and all of its data in $member->{data} will be removed.",
		$others ? 'It still belongs to a cluster, whose other members will count it until it is removed there.' : ());
	confirm($option, name => $member->{name}, from_pipe => 1, otherwise => 'nothing was removed');
	$member->remove;
	say_line("Member \"$member->{name}\" is removed from this machine.");
	return;
}

1;
