/*-------------------------------------------------------------------------
 *
 * logins_role.c
 *	  Reads and sets the access that one PostgreSQL role has.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_role.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_auth_members.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "commands/user.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "member/logins/logins.h"
#include "member/logins/logins_role.h"
#include "settings/prefix_catalog.h"

static bool is_changing = false;

/*
 * The OIDs of the roles that have granted the group to the role.  A list search
 * must leave a key out, and PostgreSQL 15's cache has only two.
 */
static List *
list_grantors(Oid role, const char *group)
{
	Oid			group_id = get_role_oid(group, true);
	CatCList   *grants = SearchSysCacheList1(AUTHMEMMEMROLE,
											 ObjectIdGetDatum(role));
	List	   *grantors = NIL;

	for (int i = 0; i < grants->n_members; i++)
	{
		HeapTuple	tuple = &grants->members[i]->tuple;
		Form_pg_auth_members grant = (Form_pg_auth_members) GETSTRUCT(tuple);

		if (grant->roleid == group_id)
			grantors = lappend_oid(grantors, grant->grantor);
	}
	ReleaseSysCacheList(grants);
	return grantors;
}

bool
logins_role_is_in(Oid role, const char *group)
{
	return list_grantors(role, group) != NIL;
}

List *
logins_role_list_managed(void)
{
	Oid			group = get_role_oid(MANAGED_ROLE, true);
	CatCList   *grants = SearchSysCacheList1(AUTHMEMROLEMEM,
											 ObjectIdGetDatum(group));
	List	   *roles = NIL;

	for (int i = 0; i < grants->n_members; i++)
	{
		HeapTuple	tuple = &grants->members[i]->tuple;

		roles = lappend_oid(roles,
							((Form_pg_auth_members) GETSTRUCT(tuple))->member);
	}
	ReleaseSysCacheList(grants);
	return roles;
}

RoleAccess
logins_role_read(const char *name)
{
	HeapTuple	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(name));
	RoleAccess	access = {.password = ""};
	Form_pg_authid role;
	Datum		password;
	bool		isnull;

	if (!HeapTupleIsValid(tuple))
		return access;
	role = (Form_pg_authid) GETSTRUCT(tuple);
	access.exists = true;
	access.can_login = role->rolcanlogin;
	password = SysCacheGetAttr(AUTHNAME, tuple, Anum_pg_authid_rolpassword,
							   &isnull);
	if (!isnull)
		access.password = TextDatumGetCString(password);
	access.takes_certificate = logins_role_is_in(role->oid, CERTIFICATE_ROLE);
	access.privileges = logins_privileges_of(name);
	ReleaseSysCache(tuple);
	return access;
}

RoleAccess
logins_role_wanted(const Quorum__Login *login)
{
	RoleAccess	access = {.exists = true};

	access.can_login = login->privileges != LOGIN_DROPPED;
	access.password = policy_verifier_for(login, false);
	access.takes_certificate = login->verifier[0] == '\0';
	access.privileges = (int) login->privileges;
	return access;
}

bool
logins_role_same(const RoleAccess *a, const RoleAccess *b)
{
	if (!a->exists || !b->exists)
		return a->exists == b->exists;
	return a->can_login == b->can_login &&
		strcmp(a->password, b->password) == 0 &&
		a->takes_certificate == b->takes_certificate &&
		a->privileges == b->privileges;
}

bool
logins_role_is_changing(void)
{
	return is_changing;
}

static void
execute(const char *sql)
{
	is_changing = true;
	PG_TRY();
	{
		if (SPI_connect() != SPI_OK_CONNECT || SPI_execute(sql, false, 0) < 0)
			elog(ERROR, "could not change a role");
		SPI_finish();
	}
	PG_FINALLY();
	{
		is_changing = false;
	}
	PG_END_TRY();
}

/*
 * From PostgreSQL 16 on, a REVOKE removes one grantor's grant, and without
 * CASCADE it fails if the role has passed the group on.  Before, the grantor has
 * no meaning, and may not exist.
 */
static void
set_member(const char *name, const char *group, bool wanted)
{
	List	   *grantors = list_grantors(get_role_oid(name, false), group);
	const char *role = quote_identifier(name);
	ListCell   *cell;

	if (wanted)
	{
		if (grantors == NIL)
			execute(psprintf("GRANT %s TO %s", group, role));
		return;
	}
	foreach(cell, grantors)
	{
		Oid			grantor = PG_VERSION_NUM >= 160000 ? lfirst_oid(cell) :
			GetUserId();

		execute(psprintf("REVOKE %s FROM %s GRANTED BY %s CASCADE", group, role,
						 quote_identifier(GetUserNameFromId(grantor, false))));
	}
}

/* Not as SQL, whose text logs and statistics could keep */
static void
alter_role(char *name, char *option, Node *value)
{
	AlterRoleStmt *statement = makeNode(AlterRoleStmt);

	statement->role = makeNode(RoleSpec);
	statement->role->roletype = ROLESPEC_CSTRING;
	statement->role->rolename = name;
	statement->role->location = -1;
	statement->action = 1;
	statement->options = list_make1(makeDefElem(option, value, -1));
	(void) AlterRole(NULL, statement);
	CommandCounterIncrement();
}

static void
set_privileges(const char *name, int wanted)
{
	for (int level = QUORUM__LOGIN__PRIVILEGES__READER;
		 level <= QUORUM__LOGIN__PRIVILEGES__ADMIN; level++)
		set_member(name, psprintf("quorum_%s", logins_privileges_name(level)),
				   level == wanted);
}

static char *
wanted_prefix(const Quorum__RolePrefix *prefix)
{
	return prefix->origin == PREFIX_RESET ? NULL : prefix->prefix;
}

static bool
prefix_is_applied(const Quorum__RolePrefix *prefix)
{
	Oid			database = get_database_oid(prefix->database, true);
	char	   *here;

	if (prefix->database[0] != '\0' && !OidIsValid(database))
		return true;
	here = prefix_catalog_get(get_role_oid(prefix->role, false), database);
	/* if two members had different ones, only the operator can choose */
	return prefix_catalog_same(here, wanted_prefix(prefix)) ||
		(prefix->origin == PREFIX_FOUND && here != NULL);
}

static void
set_prefix(const Quorum__RolePrefix *prefix)
{
	Oid			database = get_database_oid(prefix->database,
											prefix->database[0] == '\0');

	if (OidIsValid(database))
		shdepLockAndCheckObject(DatabaseRelationId, database);
	prefix_catalog_set(get_role_oid(prefix->role, false), database,
					   wanted_prefix(prefix));
}

/* Writes only what differs, so that a locked row holds up no other role */
void
logins_role_set(char *name, const RoleAccess *wanted)
{
	RoleAccess	present = logins_role_read(name);

	if (!wanted->exists)
		return;
	if (!present.exists)
		execute(psprintf("CREATE ROLE %s IN ROLE " MANAGED_ROLE,
						 quote_identifier(name)));
	if (present.can_login != wanted->can_login)
		alter_role(name, "canlogin", (Node *) makeBoolean(wanted->can_login));
	if (strcmp(present.password, wanted->password) != 0)
		alter_role(name, "password",
				   wanted->password[0] == '\0' ? NULL :
				   (Node *) makeString(wanted->password));
	set_member(name, CERTIFICATE_ROLE, wanted->takes_certificate);
	set_privileges(name, wanted->privileges);
}

void
logins_role_set_prefixes(const Quorum__Login *login)
{
	for (size_t i = 0; i < login->n_prefixes; i++)
	{
		if (!prefix_is_applied(login->prefixes[i]))
			set_prefix(login->prefixes[i]);
	}
}

bool
logins_role_has_prefixes(const Quorum__Login *login)
{
	for (size_t i = 0; i < login->n_prefixes; i++)
	{
		if (!prefix_is_applied(login->prefixes[i]))
			return false;
	}
	return true;
}

void
logins_role_drop(const char *name)
{
	execute(psprintf("SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity WHERE usename OPERATOR(pg_catalog.=) %s",
					 quote_literal_cstr(name)));
	execute(psprintf("DROP ROLE %s", quote_identifier(name)));
}
