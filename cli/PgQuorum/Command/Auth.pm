# PgQuorum::Command::Auth - the command "auth": switching the store's authentication on and off.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Auth.pm

package PgQuorum::Command::Auth;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Connected;
use PgQuorum::Cluster::Majority;

use constant UNCHANGED => 'authentication was not changed';

# etcd demands the user root.
use constant ENABLE_SQL => <<'SQL';
SELECT quorum.user_add('root') WHERE NOT EXISTS (SELECT FROM quorum.users WHERE name = 'root');
SELECT quorum.user_grant_role('root', 'root');
SELECT quorum.auth_enable();
SQL

# The arguments of the command
my %ENABLES = (on => 1, off => 0);

sub is_enabled
{
	my ($member, $outcome) = @_;
	$outcome //= UNCHANGED;
	my $query = 'SELECT enabled FROM quorum.auth_status()';
	return PgQuorum::Cluster::Majority::change($member->must_run, $outcome, $query) eq 't' ? 1 : 0;
}

sub enables
{
	my ($word) = @_;
	return $ENABLES{$word} // fail("\"$word\" is neither \"on\" nor \"off\"");
}

# RootPassword.pm is loaded late, because it uses Roles.pm, which uses this module.
sub lacks_root_password
{
	my ($member) = @_;
	require PgQuorum::Command::RootPassword;
	return PgQuorum::Command::RootPassword::is_missing($member);
}

# Is all as the argument of the command says?
sub is_switched
{
	my ($member, undef, $word) = @_;
	return 0 if enables($word) != is_enabled($member);
	return !enables($word) || !lacks_root_password($member);
}

# Names that a query has returned in hexadecimal, one in each line
sub printable_names
{
	my ($lines) = @_;
	return map { PgQuorum::Cluster::Connected::printable(pack('H*', $_)) } split(/\n/, $lines);
}

# The roles that have no user in the store: the cluster's, and others that may use the store and
# have a session on this member
sub roles_without_user
{
	my ($member) = @_;
	my $names = $member->answer('the users are not known', <<'SQL');
SELECT encode(convert_to(l.name, getdatabaseencoding()), 'hex') FROM (SELECT name FROM quorum.logins() UNION
	SELECT usename FROM pg_stat_activity, pg_extension
	WHERE extname = 'pg_quorum' AND EXISTS (SELECT FROM pg_roles WHERE oid = usesysid)
		AND NOT pg_has_role(usesysid, extowner, 'USAGE')
		AND EXISTS (SELECT FROM pg_roles r WHERE rolname IN ('quorum_reader', 'quorum_writer', 'quorum_admin')
			AND pg_has_role(usesysid, r.oid, 'USAGE'))) l
WHERE NOT EXISTS (SELECT FROM quorum.users u WHERE l.name = u.name OR l.name = ANY (u.mapped_roles))
ORDER BY l.name
SQL
	return printable_names($names);
}

# Warn of those roles for applications that authentication locks out; of all without a $name.
sub warn_of_roles_without_user
{
	my ($member, $name) = @_;
	my $query = 'SELECT enabled FROM quorum.auth_status()';
	return if $member->answer('the users are not known', $query) ne 't';
	for my $role (grep { $_ eq ($name // $_) } roles_without_user($member))
	{
		warning("authentication is on, and the store has no user for role \"$role\", "
			  . "so its calls are refused\n"
			  . "Hint: Make one with \"pg_quorum client $role --prefix PREFIX\", "
			  . 'or with quorum.user_add() and quorum.user_grant_role().');
	}
	return;
}

# Name whom authentication would shut out, and ask if that may be anybody.  No client can log
# in while it is off, so nobody knows which of them have a password.
sub announce_enabling
{
	my ($member, $option) = @_;
	my $names = $member->answer('the users are not known', <<'SQL');
SELECT encode(convert_to(name, getdatabaseencoding()), 'hex') FROM (SELECT name FROM quorum.users UNION SELECT 'root') u
WHERE current_setting('pg_quorum.client_cert_auth')::boolean OR current_setting('pg_quorum.listen_client_urls') = ''
SQL
	my %is_user = map { ($_ => 1) } printable_names($names);
	my $has_clients = PgQuorum::Cluster::Connected::announce(
		PgQuorum::Cluster::Connected::of_cluster($member),
		'These clients will be shut out, unless they log in with a password:',
		sub { $_[0]{interface} eq 'etcd' && !$is_user{ $_[0]{name} // '' } });

	my $roles = join(', ', map { "\"$_\"" } roles_without_user($member));
	plan("These roles have no user in the store, so their calls will be refused: $roles.")
	  if $roles ne '';
	confirm($option, otherwise => UNCHANGED) if $has_clients || $roles ne '';
	return;
}

# "pg_quorum auth [on|off]"
sub command
{
	my ($member, $option, $word) = @_;
	if (defined $word && enables($word) != is_enabled($member))
	{
		announce_enabling($member, $option) if enables($word);
		my $sql = enables($word) ? ENABLE_SQL : 'SELECT quorum.auth_disable()';
		PgQuorum::Cluster::Majority::change($member, UNCHANGED, $sql);
	}
	if (defined $word && enables($word) && lacks_root_password($member))
	{
		PgQuorum::Command::RootPassword::give($member);
	}
	say_line(
		is_enabled($member, 'it is not known whether authentication is on')
		? 'Authentication is on: a client may use only the keys that its user is granted.'
		: 'Authentication is off: each client may use all keys.');
	warn_of_roles_without_user($member);
	return;
}

1;
