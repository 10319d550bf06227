# PgQuorum::Command::Revoke - the command "revoke", and the serial numbers of clients' certificates.
#
# The registry lacks the certificates of other authorities, so all are revoked by the client's
# name.  Each revocation has a "stamp", a time in microseconds since 1970 that is higher than that
# of the revocation before.  The members refuse a certificate whose stamp is lower
# (src/member/trust/revocations.c).
#
# A new certificate carries the stamp of its name's last revocation in its serial number.  That
# has 20 bytes: "quorum" in ASCII, 8 bytes of the stamp, and 6 random ones.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Revoke.pm

package PgQuorum::Command::Revoke;

use strict;
use warnings;
use List::Util 'any';
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Access;
use PgQuorum::Cluster::Connected;
use PgQuorum::Cluster::Majority;
use PgQuorum::Cluster::Registry;
use PgQuorum::Command::Authority;
use PgQuorum::Command::Membership;
use PgQuorum::Command::Roles;

# How such a serial number begins, in hexadecimal
my $SERIAL_PREFIX = uc(unpack('H*', 'quorum'));

# Returns a new serial number with $stamp, in hexadecimal.
sub serial_with_stamp
{
	my ($stamp) = @_;
	return sprintf('%s%016X%06X%06X', $SERIAL_PREFIX, $stamp, rand(2**24), rand(2**24));
}

# Returns the stamp of the serial number in $text, the output of "openssl x509 -serial"; 0 if it
# has none.
sub stamp_in_serial
{
	my ($text) = @_;
	my ($digits) = $text =~ /\b$SERIAL_PREFIX([0-9A-F]{16})[0-9A-F]{12}\b/;
	return 0 if !defined $digits;
	return unpack('Q>', pack('H*', $digits));
}

# Returns the stamp that a new certificate for $name needs; 0 if that name was never revoked.
# $name must have passed Roles::check_name().  If the member is stopped or has no majority, this
# warns, and returns the last stamp that the member knows.
sub last_stamp
{
	my ($member, $name) = @_;
	my $query = 'SELECT coalesce(max(extract(epoch FROM revoked_at) * 1000000), 0)::bigint '
	  . "FROM quorum.login_revocations() WHERE name = '$name'";
	my ($status, $output) =
	  $member->execute(PgQuorum::Cluster::Majority::LINEARIZABLE_READ . $query, '-A', '-t');
	return 0 + $output if $status == 0;

	warning('this member cannot ask its cluster; '
		  . 'if it has missed a revocation for this name, the certificate will be refused');
	return PgQuorum::Cluster::Access::enforced_stamp($member, $name);
}

sub list_revocations
{
	my ($member) = @_;
	my $lines = $member->answer('the revocations are not known', <<'SQL');
SELECT format('The certificates for "%s" from before %s are revoked.', name, date_trunc('second', revoked_at))
FROM quorum.login_revocations()
SQL
	say_line($lines || 'No certificate of a client is revoked.');
	return;
}

# For a name without a role or a user.  A misspelt one would leave the leak open, with status 0.
sub doubt_name
{
	my ($member, $option, $name) = @_;
	my @records = PgQuorum::Cluster::Registry::records($member);
	return if any { $_->{kind} eq 'client' && $_->{name} eq $name } @records;
	return if PgQuorum::Cluster::Access::enforced_stamp($member, $name);
	if (PgQuorum::Cluster::Registry::are_enforced(@records) && !$option->{force})
	{
		fail("the cluster has no role, user or certificate \"$name\"",
			'Check the spelling. For a certificate of your own authority, add --force.');
	}
	return plan('No role or user has this name, so check the spelling.');
}

# Ask the user, and end all credentials that the client $name has got so far.
sub revoke_client
{
	my ($member, $option, $name) = @_;
	PgQuorum::Command::Roles::check_name($name);

	# Before the question, make sure of a majority and of an extension that can revoke.
	PgQuorum::Cluster::Majority::change(
		$member,
		'nothing was changed',
		'SELECT FROM quorum.login_revocations()');
	my %logins = PgQuorum::Command::Roles::logins($member);
	my $login = $logins{$name};
	my $facts = PgQuorum::Cluster::Access::auth_facts($member, $name);
	my $is_known_client = $login || $facts->{is_user};
	if (!$is_known_client && !$option->{force} && any { $_->{name} eq $name } $member->records)
	{
		fail(
			"\"$name\" is a member, and this would not shut its machine out",
			'For that, use --member. If a client has this name too, add --force.');
	}

	plan(
		"The password and all certificates of \"$name\" will be refused on all members, and its connections will end."
	);
	my $may_be_connected =
	  PgQuorum::Cluster::Connected::announce_name($member, $name,
		'These clients will be shut out:');
	doubt_name($member, $option, $name) if !$is_known_client && !$may_be_connected;
	confirm($option);

	PgQuorum::Cluster::Majority::change(
		$member,
		'nothing was revoked',
		"SELECT quorum.login_revoke('$name')");
	PgQuorum::Cluster::Access::verify_shut_out($member, $name);
	PgQuorum::Command::Roles::apply_logins($member, '');
	my $command = $login
	  && $login->{method} eq 'password' ? "role $name --new-password" : "client-certificate $name";
	say_line("All credentials of \"$name\" are revoked. \"pg_quorum $command\" makes a new one.");
	return;
}

# "pg_quorum revoke [NAME]": end the credentials of a client, or without a name list the
# revocations.  Authorities are left to Authority.pm.  Ends the command if the member does not run,
# or if the cluster does not take the change.
sub command
{
	my ($member, $option, $name) = @_;
	if ($option->{'earlier-authorities'})
	{
		fail('--earlier-authorities goes with neither a client nor --member')
		  if defined($name // $option->{member});
		return PgQuorum::Command::Authority::revoke_earlier($member, $option);
	}
	if (defined $option->{member})
	{
		fail('name a client or --member, but not both') if defined $name;
		fail("\"$option->{member}\" is not the name of a member")
		  if $option->{member} !~ /\A[\w.-]+\z/a;
		return PgQuorum::Command::Membership::revoke($member, $option);
	}
	$member->must_run;
	return list_revocations($member) if !defined $name;
	return revoke_client($member, $option, $name);
}

1;
