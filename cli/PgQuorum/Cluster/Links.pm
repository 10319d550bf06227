# PgQuorum::Cluster::Links - which port keeps a new member and the others apart?
#
# Each member connects to each other one.  A firewall that lets only one of two through would show
# when the leader changes, so "join" looks for it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Links.pm

package PgQuorum::Cluster::Links;

use strict;
use warnings;
use List::Util 'any';
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Diagnosis;

# A member pauses for up to five seconds after an attempt, and that can take five more.
use constant CONNECT_SECONDS => 15;

my @WORKING = qw(works fresh behind);

# Sentences about the ports between the member and others that do not answer it.  Each of these is a
# hash with name and conninfo.
sub explain
{
	my ($member, @others) = @_;
	my (@sentences, @reached);
	for my $other (grep { $_->{name} ne $member->{name} } @others)
	{
		my ($host, $port) = PgQuorum::Base::Address::of_conninfo($other->{conninfo});
		next if !defined $host;
		if (!defined PgQuorum::Base::Address::connection_problem($host, $port))
		{
			push(@reached, "\"$other->{name}\"");
			next;
		}
		my $address = PgQuorum::Base::Address::with_port($host, $port);
		push(@sentences, "This machine cannot connect to member \"$other->{name}\" at $address.");
	}
	my $own_address = PgQuorum::Base::Address::with_port($member->{address}, $member->{port});
	my $names = join(', ', @reached);
	push(@sentences, "Check that $names can connect to this machine at $own_address.") if @reached;
	return @sentences;
}

sub works
{
	my ($other) = @_;
	return any { $_ eq ($other->{standing} // '') } @WORKING;
}

# The members that work with the leader, and do not answer this one.  One that still receives its
# data asks nobody.
sub unanswering_members
{
	my ($member) = @_;
	my $diagnosis = PgQuorum::Cluster::Diagnosis::ask($member);
	return if ($diagnosis->{role} // '') eq 'joining';
	my @others = grep { !$_->{is_self} } @{ $diagnosis->{members} // [] };
	return grep { works($_) && ($_->{contact} // 'silent') eq 'silent' } @others;
}

# End the command unless the member and each other one that works can connect to each other.
sub require_both_directions
{
	my ($member) = @_;
	my @apart;
	return if wait_for(CONNECT_SECONDS, sub { !(@apart = unanswering_members($member)) });

	my %record_of = map { $_->{name} => $_ } $member->records;
	my @sentences = explain($member, map { $record_of{ $_->{name} } // () } @apart);
	return fail(
		"member \"$member->{name}\" cannot talk to all other members, and would not serve under each leader",
		join(' ', @sentences, 'Open the port, and repeat this command.'));
}

1;
