# PgQuorum::Named - words on the command line that may be meant as a member, as in "stop n2".
#
# Such commands take no member: they act on that of this machine.  They must not do so if their line
# names another.  Any other word gets only a warning, like any unused argument.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Named.pm

package PgQuorum::Named;

use strict;
use warnings;
use List::Util 'any';
use POSIX ();
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Member;

sub own_hosts
{
	my ($member) = @_;
	my $machine = (POSIX::uname())[1];
	return ($member->{address} // (), $machine, $machine =~ s/\..*//r);
}

# Is the word the member's name, its address, or the name of its machine?
sub means_this_member
{
	my ($word, $member) = @_;
	return 1 if $word eq $member->{name};

	my ($host, $port) = PgQuorum::Address::parse($word);
	return 0 if !defined $host || defined $port && $port != $member->{port};
	return any { PgQuorum::Address::is_same_host($host, $_) } own_hosts($member);
}

# The names and hosts of the members that this machine knows.  A stopped member tells no others.
sub known_names
{
	my ($member) = @_;
	my @names = (PgQuorum::Member::names(), $member->{name}, own_hosts($member));
	my $rows = $member->try_sql('SELECT name, conninfo FROM quorum.members') // '';
	for my $row (split(/\n/, $rows))
	{
		my ($name, $conninfo) = split(/\|/, $row, 2);
		my ($host) = PgQuorum::Address::of_conninfo($conninfo // '');
		push(@names, $name, $host // ());
	}
	return @names;
}

sub without_numbers
{
	my ($name) = @_;
	return lc($name) =~ s/\d+/0/gr;
}

# Numbers do not count, so n3 stands for a member beside n1 even if it was removed or is unknown.
sub means_some_member
{
	my ($word, $member) = @_;
	my ($host) = PgQuorum::Address::parse($word);
	my $pattern = without_numbers($host // $word);
	return any { without_numbers($_) eq $pattern } known_names($member);
}

# End the command if a word in the entry "named" of its options means another member than this one.
sub check
{
	my ($member, $option, $command_name) = @_;
	for my $word (grep { !means_this_member($_, $member) } @{ $option->{named} // [] })
	{
		fail(
			"\"$command_name\" acts on member \"$member->{name}\" of this machine, not on \"$word\"",
			'For another member, run it on the machine of that one, or choose it with --name.'
		) if means_some_member($word, $member);
		warning("\"$command_name\" does not use the argument \"$word\"");
	}
	return;
}

1;
