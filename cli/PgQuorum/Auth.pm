# PgQuorum::Auth - the command "auth": switching the store's authentication on and off.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Auth.pm

package PgQuorum::Auth;

use strict;
use warnings;
use PgQuorum::Common;
use PgQuorum::Majority;

use constant UNCHANGED => 'authentication was not changed';

# etcd demands the user root.
use constant ENABLE_SQL => <<'SQL';
SELECT quorum.user_add('root') WHERE NOT EXISTS (SELECT FROM quorum.users WHERE name = 'root');
SELECT quorum.user_grant_role('root', 'root');
SELECT quorum.auth_enable();
SQL

# The arguments of the command, with etcdctl's words
my %ENABLES = (on => 1, enable => 1, off => 0, disable => 0);

sub is_enabled
{
	my ($member) = @_;
	my $query = 'SELECT enabled FROM quorum.auth_status()';
	return PgQuorum::Majority::change($member->must_run, UNCHANGED, $query) eq 't' ? 1 : 0;
}

sub enables
{
	my ($word) = @_;
	return $ENABLES{ lc($word) } // fail("\"$word\" is neither \"on\" nor \"off\"");
}

# RootPassword.pm is loaded late, because it uses Roles.pm, which uses this module.
sub lacks_root_password
{
	my ($member) = @_;
	require PgQuorum::RootPassword;
	return PgQuorum::RootPassword::is_missing($member);
}

# Is all as the argument of the command says?
sub is_switched
{
	my ($member, undef, $word) = @_;
	return 0 if enables($word) != is_enabled($member);
	return !enables($word) || !lacks_root_password($member);
}

# Warn of those roles for applications that authentication locks out; of all without a $name.
sub warn_of_roles_without_user
{
	my ($member, $name) = @_;
	my $names = $member->answer('the users are not known', <<'SQL');
SELECT l.name FROM quorum.logins() l, quorum.auth_status()
WHERE enabled AND NOT EXISTS (SELECT FROM quorum.users u WHERE l.name = u.name OR l.name = ANY (u.mapped_roles))
SQL
	for my $role (grep { $_ eq ($name // $_) } split(/\n/, $names))
	{
		warning("authentication is on, and the store has no user for role \"$role\", "
			  . "so its calls are refused\n"
			  . "Hint: Make one with \"pg_quorum client $role --prefix PREFIX\", "
			  . 'or with quorum.user_add() and quorum.user_grant_role().');
	}
	return;
}

# "pg_quorum auth [on|off]"
sub command
{
	my ($member, undef, $word) = @_;
	if (defined $word && enables($word) != is_enabled($member))
	{
		my $sql = enables($word) ? ENABLE_SQL : 'SELECT quorum.auth_disable()';
		PgQuorum::Majority::change($member, UNCHANGED, $sql);
	}
	if (defined $word && enables($word) && lacks_root_password($member))
	{
		PgQuorum::RootPassword::give($member);
	}
	say_line(
		is_enabled($member)
		? 'Authentication is on: a client may use only the keys that its user is granted.'
		: 'Authentication is off: each client may use all keys.');
	warn_of_roles_without_user($member);
	return;
}

1;
