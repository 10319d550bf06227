# PgQuorum::Command::Quota - the option --quota of the command "role".
#
# $size is the option's value, or undef if it is not given.  $name has passed Roles::check_name().
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Quota.pm

package PgQuorum::Command::Quota;

use strict;
use warnings;
use JSON::PP;
use List::Util 'first';
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Majority;
use PgQuorum::Migration;

# As in PostgreSQL's settings
my %BYTES_OF_UNIT = (B => 1, kB => 2**10, MB => 2**20, GB => 2**30, TB => 2**40);

# Returns 0 for "none".  A unit is needed, since "500" may mean megabytes.
sub bytes_of
{
	my ($size) = @_;
	return 0 if $size eq 'none';
	my ($number, $word) = $size =~ /\A(\d{1,15}(?:\.\d+)?) ?([a-z]+)\z/ai;
	my $unit = first { lc($_) eq lc($word // '') } keys %BYTES_OF_UNIT;
	my $bytes = defined $unit ? int($number * $BYTES_OF_UNIT{$unit}) : 0;
	if ($bytes < 1 || $bytes > 2**49)
	{
		fail("\"$size\" cannot be used as a quota",
			'Give a size such as 500MB or 2GB, or "none" to lift the quota.');
	}
	return $bytes;
}

sub in_words
{
	my ($bytes) = @_;
	my $unit = first { $bytes % $BYTES_OF_UNIT{$_} == 0 } qw(TB GB MB kB B);
	return $bytes / $BYTES_OF_UNIT{$unit} . " $unit";
}

# Returns a hash by the names of the roles that have a quota, of "bytes" and "has_effect".
sub quotas
{
	my ($member) = @_;
	return {} if !PgQuorum::Migration::has_applications($member);
	my $json = $member->answer('the quotas are not known',
		q{SELECT coalesce(jsonb_object_agg(name, q), '{}') FROM quorum.login_quotas() q});
	return JSON::PP->new->decode($json);
}

sub is_as_asked
{
	my ($member, $name, $size) = @_;
	return !defined $size || (quotas($member)->{$name}{bytes} // 0) == bytes_of($size);
}

# End the command before it makes a role that cannot get its quota.  $prefix is the one that the
# role will have, or undef if it keeps its own.
sub require_possible
{
	my ($member, $name, $size, $prefix) = @_;
	return if !defined $size || !bytes_of($size);
	fail('--quota needs a cluster whose upgrade is complete', 'See "pg_quorum doctor".')
	  if !PgQuorum::Migration::has_applications($member);
	return if !defined $prefix || $prefix =~ /\A[^{]/;
	return fail(
		"role \"$name\" would have no prefix that a quota could limit",
		'Add --prefix, with a prefix that does not begin with {database}.');
}

sub set
{
	my ($member, $name, $size) = @_;
	return if is_as_asked($member, $name, $size);
	my $bytes = bytes_of($size) || 'NULL';
	PgQuorum::Cluster::Majority::change(
		$member,
		'the quota was not changed',
		"SELECT quorum.login_set_quota('$name', $bytes)");
	say_line("Role \"$name\" has no quota any more.") if $bytes eq 'NULL';
	return;
}

# Print a line for each of these roles that has a quota.
sub show
{
	my ($member, @names) = @_;
	my $quotas = quotas($member);
	for my $quota (grep { defined } @$quotas{@names})
	{
		my $rest =
		  $quota->{has_effect} ? 'history included' : 'which limits nothing without a prefix';
		say_line(
			"Role \"$quota->{name}\" has a quota of " . in_words($quota->{bytes}) . ", $rest.");
	}
	return;
}

1;
