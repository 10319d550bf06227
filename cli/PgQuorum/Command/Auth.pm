# PgQuorum::Command::Auth - the command "auth": switching the store's authentication on and off.
#
# A cluster that "create" has made is closed: permissions count, but --anonymous can open a port,
# and a role that was made by hand needs no user.  "auth on" enables etcd's authentication, which
# is strict: it admits nobody without a user.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Auth.pm

package PgQuorum::Command::Auth;

use strict;
use warnings;
use PgQuorum::Backup::Contents;
use PgQuorum::Base::Common;
use PgQuorum::Cluster::Connected;
use PgQuorum::Cluster::Majority;
use PgQuorum::Migration;

use constant UNCHANGED => 'authentication was not changed';

# etcd demands the user root.
use constant ENABLE_SQL => <<'SQL';
SELECT quorum.user_add('root') WHERE NOT EXISTS (SELECT FROM quorum.users WHERE name = 'root');
SELECT quorum.user_grant_role('root', 'root');
SELECT quorum.auth_enable();
SQL

# login_set() without a change gives a login its user.  It refuses a role that does not follow.
use constant USERS_FOR_LOGINS_SQL => <<'SQL';
SELECT quorum.login_set(name) FROM quorum.logins()
WHERE NOT EXISTS (SELECT FROM pg_roles r WHERE rolname = name
	AND (rolsuper OR NOT pg_has_role(r.oid, 'quorum_managed', 'MEMBER')));
SQL

# A role that was made by hand gets a user with all keys, so its privileges go on deciding.
use constant USERS_FOR_OTHER_ROLES_SQL => <<'SQL';
DO $$
DECLARE
	found record;
BEGIN
	FOR found IN
		SELECT DISTINCT ON (r.rolname) r.rolname::text AS name, g.role, g.permission
		FROM pg_roles r, pg_extension e, (VALUES (1, 'quorum_admin', 'root', NULL),
			(2, 'quorum_writer', 'quorum_writer', 'readwrite'),
			(3, 'quorum_reader', 'quorum_reader', 'read')) g (rank, privileges, role, permission)
		WHERE extname = 'pg_quorum' AND r.rolname !~ '^(pg|quorum)_'
			AND NOT pg_has_role(r.oid, extowner, 'USAGE') AND pg_has_role(r.oid, g.privileges, 'USAGE')
			AND r.rolname NOT IN (SELECT l.name FROM quorum.logins() l
				UNION SELECT unnest(u.mapped_roles || u.name) FROM quorum.users u)
		ORDER BY r.rolname, g.rank
	LOOP
		IF found.role <> 'root' AND NOT EXISTS (SELECT FROM quorum.roles WHERE name = found.role) THEN
			PERFORM quorum.role_add(found.role);
			PERFORM quorum.role_grant_permission(found.role, found.permission, '', prefix => true);
		END IF;
		PERFORM quorum.user_add(found.name);
		PERFORM quorum.user_grant_role(found.name, found.role);
	END LOOP;
END $$;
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

# The member need not have a majority.
sub is_strict
{
	my ($member) = @_;
	my $contents = PgQuorum::Backup::Contents->of_member($member);
	fail("it is not known whether authentication is on: $contents->{unknown}")
	  if $contents->{unknown};
	return $contents->{auth} ? 1 : 0;
}

# Do the clients of this member's gateway need no user?  $settings are its running_settings().
sub admits_anybody
{
	my ($member, $settings) = @_;
	my $is_enabled = $member->try_sql(
		'SET pg_quorum.keys_consistency = serializable; SELECT enabled FROM quorum.auth_status()');
	return 1 if ($is_enabled // 'f') ne 't';
	return 0 if ($settings->{'pg_quorum.anonymous'} // '') ne 'on';
	return !PgQuorum::Backup::Contents->of_member($member)->{auth};
}

# After "create --restore".  A backup with etcd's authentication has the users that its roles were meant
# to have.
sub confine_restored_roles
{
	my ($member) = @_;
	my $outcome = 'the restored roles have not got their users';
	return if is_strict($member);
	PgQuorum::Cluster::Majority::change($member, $outcome, USERS_FOR_LOGINS_SQL);
	return;
}

# After the restore of a backup from before "auth on", which a closed cluster does not undo.  The
# backup lacks the users that "auth on" has given to roles, so these would be shut out.
sub admit_roles_again
{
	my ($member) = @_;
	my $outcome = 'the backup is restored, but roles that were made by hand have no users';
	return if !is_strict($member);
	PgQuorum::Cluster::Majority::change($member, $outcome, USERS_FOR_OTHER_ROLES_SQL);
	return;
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
	return !is_enabled($member) if !enables($word);
	return is_enabled($member) && is_strict($member) && !lacks_root_password($member);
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

# Name whom authentication would shut out, and ask if that may be anybody.  Nobody knows which
# clients have a password.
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

sub switch_on
{
	my ($member, $option) = @_;
	if (!is_enabled($member) || !is_strict($member))
	{
		PgQuorum::Cluster::Majority::change($member, UNCHANGED,
			USERS_FOR_LOGINS_SQL . USERS_FOR_OTHER_ROLES_SQL);
		announce_enabling($member, $option);
		PgQuorum::Cluster::Majority::change($member, UNCHANGED, ENABLE_SQL);
	}

	# A restore of everything takes etcd's switch from the backup, but leaves a cluster closed.
	if (!$member->is_launched && PgQuorum::Migration::has_applications($member))
	{
		my $outcome = 'authentication is on, but a restore could switch it off';
		PgQuorum::Cluster::Majority::change($member, $outcome, 'SELECT quorum.auth_close()');
	}
	PgQuorum::Command::RootPassword::give($member) if lacks_root_password($member);
	return;
}

# "pg_quorum auth [on|off]"
sub command
{
	my ($member, $option, $word) = @_;
	if (defined $word && enables($word))
	{
		switch_on($member, $option);
	}
	elsif (defined $word && is_enabled($member))
	{
		PgQuorum::Cluster::Majority::change($member, UNCHANGED, 'SELECT quorum.auth_disable()');
	}
	if (!is_enabled($member, 'it is not known whether authentication is on'))
	{
		return say_line('Authentication is off: each client may use all keys.');
	}
	say_line('Authentication is on: a client may use only the keys that its user is granted.');
	say_line('A port with --anonymous would be open to all, until you run "pg_quorum auth on".')
	  if !is_strict($member);
	return;
}

1;
