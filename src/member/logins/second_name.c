/*-------------------------------------------------------------------------
 *
 * second_name.c
 *	  Lets a login have two passwords during a planned change.
 *
 * PostgreSQL keeps one verifier for a role, and has no hook before the exchange
 * of SCRAM.  So the other password belongs to a second role, NAME~2.  Each
 * planned change moves the clients from one of the two names to the other.
 *
 * The second role has nothing but that password.  Once PostgreSQL has checked it,
 * the session goes on under the first name, so that privileges, settings, owned
 * objects and the end of access need no copy.  A server without this library
 * leaves the session with the second role, which may do nothing.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/second_name.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "libpq/hba.h"
#include "libpq/libpq-be.h"
#include "utils/acl.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "member/logins/logins.h"
#include "member/logins/logins_role.h"
#include "member/logins/second_name.h"
#include "util/reason.h"

/* A role with privileges has a login of its own, whatever its name is */
static bool
is_second_role(const char *role)
{
	return logins_manage(get_role_oid(role, true)) &&
		logins_privileges_of(role) == 0;
}

void
second_name_require(const char *name)
{
	char	   *second = policy_second_name(name);

	if (strlen(second) >= NAMEDATALEN)
		ereport(ERROR,
				(errcode(ERRCODE_NAME_TOO_LONG),
				 errreason("not_supported"),
				 errmsg("the name of role \"%s\" is too long for a planned change of its password",
						name),
				 errdetail("The role needs the second name \"%s\".", second)));
	if (OidIsValid(get_role_oid(second, true)) && !is_second_role(second))
		ereport(ERROR,
				(errcode(ERRCODE_DUPLICATE_OBJECT),
				 errreason("role_exists"),
				 errmsg("role \"%s\" exists on this member", second),
				 errdetail("Role \"%s\" needs that name for its other password.",
						   name)));
}

static RoleAccess
wanted_for(const Quorum__Login *login)
{
	RoleAccess	access = {.can_login = true};

	access.password = policy_verifier_for(login, true);
	access.exists = access.password[0] != '\0';
	return access;
}

bool
second_name_is_applied(const Quorum__Login *login)
{
	char	   *second = policy_second_name(login->name);
	RoleAccess	wanted = wanted_for(login);
	RoleAccess	present;

	if (strlen(second) >= NAMEDATALEN || !is_second_role(second))
		return !wanted.exists;
	present = logins_role_read(second);
	return wanted.exists ? logins_role_same(&present, &wanted) : !present.can_login;
}

void
second_name_apply(const Quorum__Login *login)
{
	RoleAccess	wanted = wanted_for(login);

	if (second_name_is_applied(login))
		return;
	second_name_require(login->name);
	wanted.can_login = wanted.exists;
	wanted.exists = true;
	logins_role_set(policy_second_name(login->name), &wanted);
}

void
second_name_drop_unused(const Quorum__Login *login)
{
	char	   *second = policy_second_name(login->name);

	if (!wanted_for(login).exists && strlen(second) < NAMEDATALEN &&
		is_second_role(second))
		logins_role_drop(second);
}

char *
second_name_owner(const char *role)
{
	char	   *first = policy_first_name(role);

	return first != NULL && is_second_role(role) &&
		logins_manage(get_role_oid(first, true)) ? first : NULL;
}

/* PostgreSQL has checked VALID UNTIL only of the second role */
static bool
has_expired(const char *role)
{
	HeapTuple	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(role));
	bool		isnull;
	bool		expired;
	Datum		until;

	if (!HeapTupleIsValid(tuple))
		return false;
	until = SysCacheGetAttr(AUTHNAME, tuple, Anum_pg_authid_rolvaliduntil,
							&isnull);
	expired = !isnull && DatumGetTimestampTz(until) < GetCurrentTimestamp();
	ReleaseSysCache(tuple);
	return expired;
}

void
second_name_enter(Port *port)
{
	const char *first = second_name_owner(port->user_name);
	const HbaLine *passed = port->hba;

	if (first == NULL)
		return;
	if (has_expired(first))
		ereport(FATAL,
				(errcode(ERRCODE_INVALID_PASSWORD),
				 errreason("auth_failed"),
				 errmsg("the password of role \"%s\" has expired on this member",
						first)));

	/* in place, since InitPostgres() has a pointer to this string */
	port->user_name[strlen(first)] = '\0';

	/* the second name must not get around a rule for the first one */
	hba_getauthmethod(port);
	if (port->hba->auth_method != passed->auth_method ||
		port->hba->clientcert != passed->clientcert)
		ereport(FATAL,
				(errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
				 errmsg("pg_hba.conf has different rules for \"%s\" and \"%s\"",
						first, policy_second_name(first))));
}
