# PgQuorum::Cluster::Connected - naming the clients that a step would shut out, before it is taken.
#
# Each member lists its clients in its diagnosis: those that are connected, or were in the last
# minutes.  docs/reference/security.md describes the fields of a $client.  Below, $lists is a hash
# with the field "clients" of each member's diagnosis, by the member's name.  The value is undef
# if the member has not answered.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Connected.pm

package PgQuorum::Cluster::Connected;

use strict;
use warnings;
use List::Util qw(head sum0 uniq);
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Diagnosis;
use PgQuorum::Cluster::Peers;

# More lines would push the rest of the plan off the screen.
use constant MAX_LINES => 20;

# Returns the $lists of peers that have been asked.
sub of_peers
{
	my (@peers) = @_;
	return { map { ($_->{name} => ($_->reported('diagnosis') || {})->{clients}) } @peers };
}

# Returns the $lists with only the member of this machine.
sub of_member
{
	my ($member) = @_;
	return { $member->{name} => PgQuorum::Cluster::Diagnosis::ask($member)->{clients} };
}

# Returns the $lists of all members.  Those of "pg_quorum etcd" cannot ask each other.
sub of_cluster
{
	my ($member) = @_;
	my @others =
	  map { PgQuorum::Cluster::Peers->at($member, $_) } grep { !$_->{is_self} } $member->records;
	if (!$member->is_launched)
	{
		progress('asking the members');
		PgQuorum::Cluster::Peers::ask_all(@others);
	}
	return { %{ of_peers(@others) }, %{ of_member($member) } };
}

# Returns the bytes of a name as a $client has them (src/member/trust/client_identity.c).
sub printable
{
	my ($name) = @_;
	return $name =~ s/([^ -~]|["\\])/sprintf('\\x%02x', ord($1))/ger;
}

sub describe
{
	my ($client) = @_;
	my $who =
		defined $client->{name} ? "\"$client->{name}\""
	  : $client->{proven} ? 'a client without a name'
	  : 'a client without a certificate';
	return "$who at $client->{address}";
}

# A line for each client that is served, and for which $is_affected->($client) is true
sub lines_about
{
	my ($lists, $is_affected) = @_;
	my (%members_of, %connections_of);
	for my $name (grep { $lists->{$_} } sort keys %$lists)
	{
		my @served = grep { $_->{connections} || !$_->{refused} } @{ $lists->{$name}{list} };
		for my $client (grep { $is_affected->($_) } @served)
		{
			push(@{ $members_of{ describe($client) } }, $name);
			$connections_of{ describe($client) } += $client->{connections};
		}
	}

	my @lines;
	for my $who (sort keys %members_of)
	{
		my $state = $connections_of{$who} ? 'connected' : 'lately connected';
		push(@lines, "$who, $state to " . join(', ', uniq(@{ $members_of{$who} })));
	}
	return @lines;
}

# Add these clients to the plan, below $heading, and say which members cannot tell.  Returns whether
# the step may shut out anybody: one of these clients, or one that is not known.
sub announce
{
	my ($lists, $heading, $is_affected) = @_;
	my @lines = lines_about($lists, $is_affected);
	plan($heading, map { "  $_" } head(MAX_LINES, @lines)) if @lines;
	plan('  and ' . (@lines - MAX_LINES) . ' more') if @lines > MAX_LINES;

	my $unknown = join(', ', grep { !$lists->{$_} } sort keys %$lists);
	plan("The clients of $unknown are not known.") if $unknown ne '';
	my $unlisted = sum0(map { $_ ? $_->{unlisted} : () } values %$lists);
	plan("The members have too many clients to list all. Connections left out: $unlisted.")
	  if $unlisted;
	return @lines || $unknown ne '' || $unlisted ? 1 : 0;
}

# announce() for all in the cluster who show a certificate for $name
sub announce_name
{
	my ($member, $name, $heading) = @_;
	return announce(of_cluster($member), $heading, sub { ($_[0]{name} // '') eq $name });
}

1;
