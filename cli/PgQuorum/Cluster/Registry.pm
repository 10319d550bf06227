# PgQuorum::Cluster::Registry - the cluster's records of the certificates of its own authority.
#
# src/member/registry/README.md has the rules.  A cluster "enforces" its registry if it accepts no
# other certificates of that authority.  An upgraded one does so from its first removal on.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Registry.pm

package PgQuorum::Cluster::Registry;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(any uniq);
use PgQuorum::Base::Common;
use PgQuorum::Base::Pem;
use PgQuorum::Cluster::Majority;
use PgQuorum::Cluster::Peers;
use PgQuorum::Member;
use PgQuorum::Member::Certificates;

# How long the members have to raise the cluster version, and to put their keys on record
use constant UPGRADE_SECONDS => 10;

use constant NOT_UPGRADED => 'not all members are upgraded and running';

# Has the member's server the functions for records?  Not if it still runs the last release.  Its
# extension pg_quorum_peer is created anew if that is all that they lack.
sub is_known
{
	my ($member) = @_;
	my $ask = sub { return $member->sql(q{SELECT to_regproc('quorum_move.put_on_record')}) ne '' };
	return 1 if $member->{knows_registry} ||= $ask->();
	PgQuorum::Cluster::Peers::install_extension($member);
	return $member->{knows_registry} = $ask->();
}

# The SQL that puts a record of this kind, name and digest into the registry
sub statement
{
	my (@fields) = @_;
	my $literals = join(', ', map { PgQuorum::Member::quote($_) } @fields);
	return "SELECT quorum_move.put_on_record($literals);";
}

# Has the command made the member's authority?  Otherwise the registry does not matter.
sub applies
{
	my ($member) = @_;
	return 0 if $member->is_launched || !-e $member->file('tls/ca.crt');
	my ($root) = certificates_of(PgQuorum::Member::Certificates::read_tls_file($member, 'ca.crt'));
	return is_signed_by_pg_quorum($root);
}

# The records that this member knows, each a hash with "kind", "name" and "has_ended"
sub records
{
	my ($member) = @_;
	return if !is_known($member);
	my $json =
	  $member->sql(q{SELECT coalesce(json_agg(r), '[]') FROM quorum_move.registry(true) r});
	return @{ JSON::PP->new->decode($json) };
}

sub are_enforced
{
	my (@records) = @_;
	return any { $_->{kind} eq 'enforcement' } @records;
}

# Do the records have a key of the member with this name that has not ended?
sub has_keys
{
	my ($name, @records) = @_;
	return
	  any { $_->{kind} =~ /member|successor/ && $_->{name} eq $name && !$_->{has_ended} } @records;
}

# Would this member accept the certificate, as far as the registry goes?
sub accepts
{
	my ($member, $certificate) = @_;
	return 1 if !is_known($member);
	my $pem = PgQuorum::Member::quote(as_pem($certificate));
	return $member->sql("SELECT quorum_move.accepts($pem)") eq 't';
}

# Put a client's certificate on record.  Ends the command if the member reaches no majority.
sub add_client
{
	my ($member, $name, $certificate) = @_;
	return if !is_known($member);
	PgQuorum::Cluster::Majority::change(
		$member,
		'no certificate was made',
		statement('client', $name, digest_of($certificate)));
	return;
}

# Put keys of members on record; %digest_of has them by name.  Returns 1 if that is done, 0 if the
# cluster keeps no records yet, and undef if the member has no leader or the cluster refuses.
sub try_adding_keys
{
	my ($member, %digest_of) = @_;
	return 0 if !is_known($member);
	return if !$member->has_leader;
	my $sql = join('', map { statement('member', $_, $digest_of{$_}) } sort keys %digest_of);
	my ($status, $output) = $member->execute($sql, '-A', '-t');
	return if $status != 0;
	return $output =~ /^f$/m ? 0 : 1;
}

sub own_key_digest
{
	my ($member) = @_;
	my $key = PgQuorum::Member::Certificates::read_tls_file($member, 'member.key');
	return PgQuorum::Member::Certificates::key_digest($key);
}

# For a member with a new certificate.  Nothing vouches for its key if the earlier one was lost.
sub check_own_key
{
	my ($member) = @_;
	my ($certificate) =
	  certificates_of(PgQuorum::Member::Certificates::read_tls_file($member, 'member.crt'));
	return if !PgQuorum::Cluster::Peers::is_active_role($member->role);
	return if accepts($member, $certificate);

	my $digest = own_key_digest($member);
	return if try_adding_keys($member, $member->{name} => $digest);
	warning('the other members do not know the new key, since the earlier one is lost'
		  . "\nHint: Run this on one of them: pg_quorum psql -c \""
		  . statement('member', $member->{name}, $digest)
		  . '"');
	return;
}

# Let a new cluster enforce its registry from the start.
sub begin
{
	my ($member) = @_;
	return if !is_known($member);
	my $own_key = statement('member', $member->{name}, own_key_digest($member));
	PgQuorum::Cluster::Majority::change(
		$member,
		'the cluster is not finished',
		$own_key . statement('enforcement', ''));
	return;
}

# Give a new member the registry of the one that has admitted it.  Until its store has arrived,
# a removed machine could otherwise log in there.
sub hand_over
{
	my ($member, $registry) = @_;
	my $file = "$member->{data}/pg_quorum.certificates";
	write_file($file, $registry, oct(600), $member->{user}) if $registry ne '' && !-e $file;
	return;
}

# Before a removal: if that begins the enforcement, say which clients it may cut off.  Returns
# whether there may be any.
sub announce_enforcement
{
	my ($member) = @_;
	return 0 if !applies($member);
	my @records = records($member);
	return 0 if are_enforced(@records);
	my $may_have_clients = $member->sql(<<'SQL');
SELECT EXISTS (SELECT FROM quorum.members WHERE client_urls::text ~* 'https:')
	OR EXISTS (SELECT FROM quorum.logins() WHERE method = 'certificate')
SQL
	return 0 if $may_have_clients ne 't';

	my @names = uniq(sort map { "\"$_->{name}\"" } grep { $_->{kind} eq 'client' } @records);
	plan(
		'From now on, a certificate from before the upgrade is refused '
		  . 'unless its client has connected since.',
		@names
		? 'The cluster has certificates on record for ' . join(', ', @names) . '.'
		: 'The cluster has none on record yet.');
	return 1;
}

# Make sure that the machine of this name, which is no member or has a successor, has no access.
# A removal has done that already, except during an upgrade.  Returns why it has, or undef.
sub shut_out
{
	my ($member, $name) = @_;
	return NOT_UPGRADED if !is_known($member);
	my @records = records($member);
	my $is_noted = any { $_->{kind} eq 'removal' && $_->{name} eq $name } @records;
	my $has_successor = any { $_->{name} eq $name } $member->records;
	my $sql = '';
	$sql .= statement('removal', $name)
	  if !$has_successor && (!$is_noted || has_keys($name, @records));
	$sql .= statement('enforcement', '') if !are_enforced(@records);
	return if $sql eq '';

	my $obstacle;
	wait_for(
		UPGRADE_SECONDS,
		sub {
			my ($status, $output) =
			  PgQuorum::Cluster::Majority::execute($member, 'the machine is not shut out', $sql);
			$obstacle =
				$status != 0 ? PgQuorum::Cluster::Peers::error_in_one_line($output)
			  : $output =~ /^f$/m ? NOT_UPGRADED
			  : undef;
			return !defined $obstacle;
		});
	return $obstacle;
}

1;
