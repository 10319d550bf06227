# PgQuorum::Access - after a change of access: where it does not hold, and what it has not ended.
#
# All of this goes to the standard error, since scripts read the output of "role".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Access.pm

package PgQuorum::Access;

use strict;
use warnings;
use JSON::PP;
use List::Util 'any';
use PgQuorum::Child;
use PgQuorum::Common;
use PgQuorum::Files;
use PgQuorum::Peers;

my %PROBLEM = (
	remains =>
	  'cannot log in, but stays on member "%s", where it has objects or privileges; run DROP OWNED there',
	unmanaged =>
	  'does not follow the cluster on member "%s", where roles were made by hand; change it there with SQL'
);

# What the cluster has about a name: has_authentication and is_user
sub facts
{
	my ($member, $name) = @_;
	return JSON::PP->new->decode($member->answer('the users are not known', <<"SQL"));
SELECT to_json(f) FROM (SELECT enabled AS has_authentication,
	EXISTS (SELECT FROM quorum.users WHERE name = '$name') AS is_user FROM quorum.auth_status()) f
SQL
}

# The stamp of the last revocation that this member enforces for a name, or 0.  It needs no server.
sub enforced_stamp
{
	my ($member, $name) = @_;
	my $file = "$member->{data}/pg_quorum.logins";
	my $hex = unpack('H*', $name);
	return -e $file && read_file($file, $member->{user}) =~ /^revoked (\d+) $hex$/m ? $1 : 0;
}

sub print_answer
{
	my ($peer, $cluster) = @_;
	my $problems = $peer->call('login_problems', $cluster);
	return write_all(\*STDOUT,
		$problems // JSON::PP->new->encode({ silence => "$peer->{problem}" }));
}

# Ask all members at once.  For each name: its problems, or the cause of its silence.
sub ask_members
{
	my ($member) = @_;
	my $cluster = $member->sql('SELECT cluster_id FROM quorum.status');
	my (%child, %answer);
	progress('asking the members');
	for my $known ($member->records)
	{
		my $peer = PgQuorum::Peers->at($member, $known);
		$peer->{is_local} = $known->{is_self};
		$child{ $known->{name} } = PgQuorum::Child->start(sub { print_answer($peer, $cluster) },
			output => \$answer{ $known->{name} });
	}
	$child{$_}->finish == 0
	  or fail("the cluster has the change, but member \"$_\" could not be asked", $child{$_}->error)
	  for sort keys %child;
	return map { ($_ => JSON::PP->new->decode($answer{$_})) } keys %answer;
}

# Wait until all members follow the cluster for this role, or without a name for all, and name those
# that do not.  Returns the members that serve anybody.
sub confirm_members
{
	my ($member, $name) = @_;
	my %answer = ask_members($member);
	my @open;
	for my $who (sort keys %answer)
	{
		my @problems = grep { !defined $name || ($_->{name} // $name) eq $name }
		  @{ $answer{$who}{problems} // [] };
		my $has = sub {
			my ($word) = @_;
			any { $_->{problem} eq $word } @problems;
		};
		my $cause = $answer{$who}{silence} // (
			$has->('pending')
			? 'it has not updated its roles; see "pg_quorum doctor" there'
			: undef);
		warning(
			"member \"$who\" has not confirmed the change, and admits clients as before until it has it: $cause"
		) if defined $cause;
		warning("role \"$_->{name}\" " . sprintf($PROBLEM{ $_->{problem} }, $who))
		  for grep { $PROBLEM{ $_->{problem} } } @problems;
		push(@open, $who) if $has->('anonymous');
	}
	return @open;
}

# A restore may have changed any role.
sub confirm_restore
{
	my ($member) = @_;
	confirm_members($member) if !$member->is_launched && $member->try_sql(<<'SQL');
SELECT true WHERE to_regprocedure('quorum.login_problems()') IS NOT NULL AND to_regnamespace('quorum_move') IS NOT NULL
SQL
	return;
}

# A client has been shut out.  Name the ways that it still has.  $facts are from before that.
sub confirm_out
{
	my ($member, $name, $facts) = @_;
	my @open = confirm_members($member, $name);
	warning("etcd's API asks for neither a certificate nor a password on "
		  . join(', ', @open)
		  . '; see "pg_quorum serve" there')
	  if @open;
	warning(
		"the store has a user \"$name\" too, whose password and tokens stay valid; quorum.user_delete('$name') ends them"
	) if $facts->{is_user};
	return;
}

1;
