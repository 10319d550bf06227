# PgQuorum::Revoke - withdrawing the certificates of a client.
#
# src/member/trust/revocations.c explains the stamps, by which later ones differ from those.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Revoke.pm

package PgQuorum::Revoke;

use strict;
use warnings;
use List::Util 'any';
use PgQuorum::Access;
use PgQuorum::Authority;
use PgQuorum::Common;
use PgQuorum::Error;
use PgQuorum::Majority;
use PgQuorum::Roles;

use constant SERIAL_WORD => uc(unpack('H*', 'quorum'));

sub serial_with
{
	my ($stamp) = @_;
	return SERIAL_WORD . sprintf('%016X%06X%06X', $stamp, rand(2**24), rand(2**24));
}

sub stamp_in
{
	my ($serial) = @_;
	my ($digits) = $serial =~ /\b${\ SERIAL_WORD}([0-9A-F]{16})[0-9A-F]{12}\b/;
	return defined $digits ? unpack('Q>', pack('H*', $digits)) : 0;
}

# The stamp that a new certificate for this name needs.  It can be made without a majority, and on a
# member that is stopped.
sub stamp_for
{
	my ($member, $name) = @_;
	my ($status, $output) = $member->execute(
		PgQuorum::Majority::READ
		  . "SELECT coalesce(max(extract(epoch FROM revoked_at) * 1000000), 0)::bigint FROM quorum.login_revocations() WHERE name = '$name'",
		'-A', '-t');
	return 0 + $output if $status == 0;
	warning(
		'this member cannot ask its cluster; if it has missed a revocation for this name, the certificate will be refused'
	) if !PgQuorum::Error::has_reason($output, 'undefined_function');
	return PgQuorum::Access::enforced_stamp($member, $name);
}

sub list
{
	my ($member) = @_;
	return say_line(
		$member->answer('the revocations are not known',
			<<'SQL') || 'No certificate of a client is revoked.');
SELECT format('The certificates for "%s" from before %s are revoked.', name, date_trunc('second', revoked_at)) FROM quorum.login_revocations()
SQL
}

sub command
{
	my ($member, $option, $name) = @_;
	return PgQuorum::Authority::revoke($member, $option, $name) if defined $option->{member};
	$member->must_run;
	return list($member) if !defined $name;
	PgQuorum::Roles::check_name($name);
	PgQuorum::Majority::change(
		$member,
		'nothing was changed',
		'SELECT FROM quorum.login_revocations()');
	my %logins = PgQuorum::Roles::logins($member);
	my $facts = PgQuorum::Access::facts($member, $name);
	my $is_known = $logins{$name} || $facts->{is_user};
	fail(
		"\"$name\" is a member, and this would not shut its machine out",
		'For that, use --member. If a client has this name too, add --force.'
	) if !$is_known && !$option->{force} && any { $_->{name} eq $name } $member->records;
	plan(
		"All certificates made for \"$name\" so far will be refused on all members, and its connections will end.",
		$is_known
		? ()
		: 'No role or user has this name, and the cluster keeps no list of certificates, so check the spelling.'
	);
	confirm($option);
	PgQuorum::Majority::change(
		$member,
		'nothing was revoked',
		"SELECT quorum.login_revoke('$name')");
	PgQuorum::Access::confirm_out($member, $name, $facts);
	PgQuorum::Roles::apply_here($member, '');
	say_line(
		"The certificates for \"$name\" are revoked. \"pg_quorum client-certificate $name\" makes a new one."
	);
	warning(
		"role \"$name\" still logs in with its password; \"pg_quorum role $name\" with --new-password or --drop ends that"
	) if $logins{$name} && $logins{$name}[1] eq 'password';
	return;
}

1;
