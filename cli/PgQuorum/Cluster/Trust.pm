# PgQuorum::Cluster::Trust - tokens that let a new member join.
#
# The first member makes a certificate authority.  Its certificate and key are on each
# member, so that each can let others join.  A token contains the fingerprint of the
# authority, by which the new member recognizes the cluster, and a password for the role
# quorum_join.  This role can do one thing, for an hour: call quorum_join.admit().
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Trust.pm

package PgQuorum::Cluster::Trust;

use strict;
use warnings;
use Digest::SHA qw(sha256 sha256_hex hmac_sha256);
use JSON::PP;
use MIME::Base64 qw(decode_base64 encode_base64 encode_base64url);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Base::Pem;
use PgQuorum::Cluster::Remote;
use PgQuorum::Member::Certificates;
use PgQuorum::Migration;

use constant ITERATIONS => 4096;    # PostgreSQL's default

sub random_bytes
{
	my ($n) = @_;
	open(my $random, '<:raw', '/dev/urandom') or fail("could not open /dev/urandom: $!");
	read($random, my $bytes, $n) == $n or fail('could not read /dev/urandom');
	return $bytes;
}

sub random_word { return encode_base64url(random_bytes(18)) }

# What PostgreSQL stores of a password for SCRAM-SHA-256 (RFC 5803).  The server gets
# this, since its logs and statistics can contain the statement.
sub verifier
{
	my ($password, $salt) = @_;
	$salt //= random_bytes(16);
	my $salted = my $round = hmac_sha256($salt . pack('N', 1), $password);
	for (2 .. ITERATIONS) { $round = hmac_sha256($round, $password); $salted ^= $round }
	my ($stored, $server) = (sha256(hmac_sha256('Client Key', $salted)), hmac_sha256('Server Key', $salted));
	return sprintf('SCRAM-SHA-256$%d:%s$%s:%s', ITERATIONS, map { encode_base64($_, '') } $salt, $stored, $server);
}

sub fingerprint { my ($certificate) = @_; return encode_base64url(sha256(decode_base64($certificate))) }

# Let new members join within this time, in minutes.  Returns the token.  It is valid at
# this member only, and an earlier one is not valid any more, nor are its sessions.
sub make_token
{
	my ($member, $minutes) = @_;
	my $password = random_word();
	my $verifier = verifier($password);
	my $key = PgQuorum::Member::quote($member->file('tls/ca.key'));
	my $digest = sha256_hex($verifier);
	withdraw_token($member);
	$member->sql(<<"SQL");
SET log_statement = none; SET log_min_error_statement = panic; SET log_min_duration_statement = -1;
BEGIN;
DO \$do\$ BEGIN CREATE ROLE quorum_join LOGIN; EXCEPTION WHEN duplicate_object THEN NULL; END \$do\$;
DO \$do\$ BEGIN EXECUTE format('ALTER ROLE quorum_join PASSWORD %L VALID UNTIL %L', '$verifier', now() + interval '$minutes minutes'); END \$do\$;
COMMIT;
BEGIN;
CREATE SCHEMA quorum_join;
CREATE EXTENSION pg_quorum_join;
SELECT quorum_join.accept_token('$digest', $key);
ALTER EXTENSION pg_quorum_join ADD VIEW quorum_join.token; -- keeps it out of dumps
COMMIT;
SQL
	return own_fingerprint($member) . ".$password";
}

sub own_fingerprint { my ($member) = @_; return fingerprint(certificates_of(read_file($member->file('tls/ca.crt'), $member->{user}))) }

# Has a member with the same authority as this one made the token?
sub is_of_authority { my ($member, $token) = @_; return -e $member->file('tls/ca.crt') && index($token, own_fingerprint($member) . '.') == 0 }

# Nobody can join through this member until there is another token.  Without that, somebody
# who has the token would get the new keys with it.  The schema goes whoever has made it:
# its owner could replace admit().
sub withdraw_token
{
	my ($member) = @_;
	$member->sql(<<'SQL');
DROP SCHEMA IF EXISTS quorum_join CASCADE;
DO $do$ BEGIN ALTER ROLE quorum_join PASSWORD NULL; EXCEPTION WHEN undefined_object THEN NULL; END $do$;
DO $do$ BEGIN PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'quorum_join'; END $do$;
SQL
	return;
}

# Has this server, a PgQuorum::Cluster::Remote, made the token?
sub takes_token
{
	my ($member, $server, $token) = @_;
	local $ENV{PGPASSWORD} = (split(/\./, $token))[1];
	my ($status) = $server->execute($member, 'user=quorum_join channel_binding=require', 'SELECT');
	return $status == 0;
}

# Take what a new member needs from a running one at this host and port: the authority, and
# a hash that is returned, with "members", "registry" and the "vouchers" for its key.  Can be
# repeated.  The request has the token and that key, and says whether the member is to stay
# a learner, and whether it has that authority.
sub ask_admission
{
	my ($member, $host, $port, $request) = @_;
	my ($fingerprint, $password) = split(/\./, $request->{token});
	my $tls = PgQuorum::Member::Certificates::folder($member);
	my $has_answered;
	my ($server, $problem) = PgQuorum::Cluster::Remote->find($host, $port, sub { $has_answered = 1; fingerprint($_[0]) eq $fingerprint });
	fail($problem, 'Check the address. If the cluster has got a new authority since, make a new token with "pg_quorum token" on a member.')
	  if !$server && $has_answered;
	fail($problem, 'Check the address, and that no firewall is in between.'
		  . ($host =~ /:\d+\z/ ? ' An IPv6 address with a port needs brackets: [fd00::10]:5440.' : ''))
	  unless $server;
	# what an interrupted attempt has left must not replace these files later
	PgQuorum::Member::Certificates::install($member);
	# Anybody may have sent the text.  Only the bytes that have the fingerprint are trusted.
	write_file("$tls/ca.crt", as_pem(encode_base64(decode_base64($server->{authority}), '')), 0600, $member->{user}) if !$request->{keeps_authority};

	local $ENV{PGPASSWORD} = $password;
	my @arguments = ($member->{name}, $member->conninfo, $request->{learner} ? 'true' : 'false',
		PgQuorum::Member::Certificates::key_digest($request->{key}));
	my ($status, $answer);
	my $ask = sub {
		my $question = 'SELECT quorum_join.admit(' . join(', ', map { PgQuorum::Member::quote($_) } @arguments) . ')';
		($status, $answer) = $server->execute($member, 'user=quorum_join channel_binding=require', $question);
		return PgQuorum::Base::Error::reason($answer) ne 'unhealthy';
	};
	# the cluster takes in one member after the other
	wait_for(60, $ask);
	if (PgQuorum::Migration::admits_without_key($answer)) { pop(@arguments); wait_for(60, $ask) }
	my $reason = PgQuorum::Base::Error::reason($answer);
	$answer = 'The token has expired, or was made by another member. Make a new one there with "pg_quorum token".'
	  . ' Each new token, also that of "replace", ends the earlier one. "pg_quorum token --token-file FILE" renews one in a file.'
	  if $reason eq 'wrong_password';
	$answer .= "\nIts certificate has expired, or is not yet valid by the clock of this machine. Compare the clocks, and run \"pg_quorum doctor\" there."
	  if $reason eq 'untrusted_certificate';
	fail('the member at ' . PgQuorum::Base::Address::with_port($host, $port) . ' did not admit this one', $answer) if $status != 0;
	my $admission = decode_json($answer);
	# they become a setting of this member
	fail('the cluster has a member whose name or address has unusual characters', $admission->{members})
	  if $admission->{members} !~ /^(?:[\w.-]+=[\w.:%= -]+(?:;|\z))+\z/a;
	write_file("$tls/ca.key", $admission->{ca_key}, 0600, $member->{user});
	return { members => $admission->{members}, registry => pack('H*', $admission->{registry} // ''), vouchers => [ split(' ', $admission->{vouchers} // '') ] };
}

1;
