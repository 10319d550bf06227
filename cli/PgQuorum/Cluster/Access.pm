# PgQuorum::Cluster::Access - checking that a change of roles or a revocation holds on all members.
#
# The cluster stores the PostgreSQL roles for applications, and the revocations of clients'
# certificates.  Each member applies them to its own instance, some time after the commit.
# "role", "revoke" and "restore" wait here until the members have done so, and warn about those
# that have not; a withdrawal then fails.  Warnings go to the standard error, since scripts read the
# output of "role".
#
# A member answers with a list of "problems".  Each has the "name" of a role, unless it concerns
# all, and one of these words in "problem":
#
#   pending     the member has not applied the change yet
#   remains     a dropped role still exists there
#   unmanaged   the role there does not follow the cluster
#   differs     a statement has changed the role there, before the upgrade
#   anonymous   the member serves etcd's API without any authentication
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Access.pm

package PgQuorum::Cluster::Access;

use strict;
use warnings;
use JSON::PP;
use List::Util 'any';
use PgQuorum::Base::Child;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Cluster::Judge;
use PgQuorum::Cluster::Peers;

# Warnings about a role, by problem.  %s is the name of the member.
my %ROLE_WARNING = (
	differs => 'is locked, restricted or missing on member "%s", or has its own password there; '
	  . 'undo the first two there with ALTER ROLE or GRANT, the last with "pg_quorum role" and '
	  . '--password, or all with --drop',
	remains => 'cannot log in, but stays on member "%s", where it has objects or privileges; '
	  . 'run DROP OWNED there',
	unmanaged => 'does not follow the cluster on member "%s", where roles were made by hand; '
	  . 'change it there with SQL');

# Returns a hash: "has_authentication" tells whether the store has etcd's authentication enabled,
# and "is_user" whether it has a user of this name.  The caller has checked that the name needs
# no quoting.  Ends the command if the query fails.
sub auth_facts
{
	my ($member, $name) = @_;
	my $json = $member->answer('the users are not known', <<"SQL");
SELECT to_json(f) FROM (SELECT enabled AS has_authentication,
	EXISTS (SELECT FROM quorum.users WHERE name = '$name') AS is_user FROM quorum.auth_status()) f
SQL
	return JSON::PP->new->decode($json);
}

# Returns the stamp of the last revocation that this member enforces for a client, or 0 if there
# is none.  A stamp is a number that rises with each revocation.  The server need not run, since
# this reads the file of src/member/logins/logins_file.c.
sub enforced_stamp
{
	my ($member, $name) = @_;
	my $file = "$member->{data}/pg_quorum.logins";
	return 0 if !-e $file;
	my $hex_name = unpack('H*', $name);
	my ($stamp) = read_file($file, $member->{user}) =~ /^revoked (\d+) $hex_name$/m;
	return $stamp // 0;
}

# Runs in a child process: print a member's answer as JSON.  Returns whether it was written.
sub print_login_problems
{
	my ($peer, $cluster_id) = @_;
	my $json = $peer->call('login_problems', $cluster_id);
	$json //= JSON::PP->new->encode({ failure => "$peer->{problem}" });
	return write_all(\*STDOUT, $json);
}

# Ask all members at the same time.  Returns a hash for each member's name, with its "problems",
# or with "failure", which says why it has not answered.
sub ask_members
{
	my ($member) = @_;
	my $cluster_id = $member->sql('SELECT cluster_id FROM quorum.status');
	my (%child_of, %json_of);
	progress('asking the members');
	for my $record ($member->records)
	{
		my $name = $record->{name};
		my $peer = PgQuorum::Cluster::Peers->at($member, $record);
		$peer->{is_local} = $record->{is_self};
		my $ask = sub { return print_login_problems($peer, $cluster_id) };
		$child_of{$name} = PgQuorum::Base::Child->start($ask, output => \$json_of{$name});
	}

	my %answer_of;
	for my $name (sort keys %child_of)
	{
		my $child = $child_of{$name};
		if ($child->finish != 0)
		{
			fail("the cluster has the change, but member \"$name\" could not be asked",
				$child->error);
		}
		$answer_of{$name} = JSON::PP->new->decode($json_of{$name});
	}
	return %answer_of;
}

# The problems in a member's answer that concern a role; all of them if the role is undef
sub problems_of_role
{
	my ($answer, $role) = @_;
	my @problems = @{ $answer->{problems} // [] };
	return @problems if !defined $role;
	return grep { !defined $_->{name} || $_->{name} eq $role } @problems;
}

sub has_problem
{
	my ($problems, $word) = @_;
	return any { $_->{problem} eq $word } @$problems;
}

# Warn of those problems of a member for which there is a text.
sub warn_of_roles
{
	my ($member_name, @problems) = @_;
	for my $problem (@problems)
	{
		my $format = $ROLE_WARNING{ $problem->{problem} };
		next if !defined $format;
		warning("role \"$problem->{name}\" " . sprintf($format, $member_name));
	}
	return;
}

# The problems of this member; none if it has no leader
sub own_problems
{
	my ($member) = @_;
	return if !$member->has_leader;
	my $json = $member->try_sql('SELECT json_agg(p) FROM quorum.login_problems() p');
	return $json ? @{ JSON::PP->new->decode($json) } : ();
}

# Warn of the roles that differ on this member.
sub warn_of_own_changes
{
	my ($member) = @_;
	warn_of_roles($member->{name}, grep { $_->{problem} eq 'differs' } own_problems($member));
	return;
}

# Wait until all members have applied what the cluster stores for a role, or for all roles if it
# is undef, and warn about those that have not.  Returns what ask_members() does.
sub verify_members
{
	my ($member, $role) = @_;
	my %answer_of = ask_members($member);
	for my $member_name (sort keys %answer_of)
	{
		my $answer = $answer_of{$member_name};
		my @problems = problems_of_role($answer, $role);

		my $cause = $answer->{failure};
		if (!defined $cause && has_problem(\@problems, 'pending'))
		{
			$cause = 'it has not updated its roles; see "pg_quorum doctor" there';
		}
		if (defined $cause)
		{
			warning("member \"$member_name\" has not confirmed the change, "
				  . "and admits clients as before until it has it: $cause");
		}

		warn_of_roles($member_name, @problems);
	}
	return %answer_of;
}

# May the member with this name and answer still serve the client $role?  One that is down or cut
# off serves no current data, and gets the change when it comes back.
sub may_still_admit
{
	my ($member, $member_name, $answer, $role) = @_;
	my @problems = problems_of_role($answer, $role);
	return any { has_problem(\@problems, $_) } qw(pending unmanaged) if !defined $answer->{failure};
	my $assessment = PgQuorum::Cluster::Judge::ask_once($member, 'stop', $member_name);
	return ($assessment->{standing} // 'works') =~ /\A(?:works|fresh)\z/ ? 1 : 0;
}

# verify_members() after a restore, which may have changed any role.  Does nothing for a member
# of "pg_quorum etcd", which has no such roles.
sub verify_restore
{
	my ($member) = @_;
	verify_members($member) if !$member->is_launched;
	return;
}

# verify_members() after a client's role was dropped or its certificates were revoked.  Ends the
# command if a member that works has not followed, and warns about the other ways in that the client
# still has.
sub verify_shut_out
{
	my ($member, $name) = @_;
	my %answer_of = verify_members($member, $name);
	my @members = sort keys %answer_of;
	if (my @open = grep { may_still_admit($member, $_, $answer_of{$_}, $name) } @members)
	{
		fail("the cluster has the change, but \"$name\" may still get in on " . join(', ', @open),
			'Run "pg_quorum doctor" there, and repeat this command.');
	}

	my @unprotected =
	  grep { has_problem([ problems_of_role($answer_of{$_}, $name) ], 'anonymous') } @members;
	if (@unprotected)
	{
		my $names = join(', ', @unprotected);
		warning("etcd's API asks for neither a certificate nor a password on $names; "
			  . 'see "pg_quorum serve" there');
	}
	return;
}

1;
