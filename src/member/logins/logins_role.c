/*-------------------------------------------------------------------------
 *
 * logins_role.c
 *	  Makes one PostgreSQL role follow its login, and compares the two.
 *
 * A role gets all of its login once.  From then on, what a statement has taken
 * from it on this instance is not given back: LOGIN, privileges, or the role
 * itself.  Its password is replaced only when the login gets another one.  But
 * it never keeps higher privileges than its login has, and a drop always holds.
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

bool
logins_role_can_login(const char *name)
{
	HeapTuple	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(name));
	bool		can_login;

	if (!HeapTupleIsValid(tuple))
		return false;
	can_login = ((Form_pg_authid) GETSTRUCT(tuple))->rolcanlogin;
	ReleaseSysCache(tuple);
	return can_login;
}

const char *
logins_role_password(const char *name)
{
	HeapTuple	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(name));
	const char *password;
	Datum		value;
	bool		isnull;

	if (!HeapTupleIsValid(tuple))
		return "";
	value = SysCacheGetAttr(AUTHNAME, tuple, Anum_pg_authid_rolpassword,
							&isnull);
	password = isnull ? "" : TextDatumGetCString(value);
	ReleaseSysCache(tuple);
	return password;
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

/*
 * set_login() and set_password() write only what differs: a role that has
 * locked its row must not hold up the changes of others.
 */
static void
set_login(char *name, bool wanted)
{
	if (logins_role_can_login(name) != wanted)
		alter_role(name, "canlogin", (Node *) makeBoolean(wanted));
}

static void
set_password(const Quorum__Login *login)
{
	bool		has_none = login->verifier[0] == '\0';

	if (strcmp(logins_role_password(login->name), login->verifier) != 0)
		alter_role(login->name, "password",
				   has_none ? NULL : (Node *) makeString(login->verifier));
	set_member(login->name, CERTIFICATE_ROLE, has_none);
}

static void
set_privileges(const char *name, int wanted)
{
	for (int level = QUORUM__LOGIN__PRIVILEGES__READER;
		 level <= QUORUM__LOGIN__PRIVILEGES__ADMIN; level++)
		set_member(name, psprintf("quorum_%s", logins_privileges_name(level)),
				   level == wanted);
}

static void
set_prefix(const Quorum__RolePrefix *prefix)
{
	Oid			role = get_role_oid(prefix->role, false);
	Oid			database = get_database_oid(prefix->database, true);
	char	   *wanted = prefix->origin == PREFIX_RESET ? NULL : prefix->prefix;
	char	   *here;

	if (prefix->database[0] != '\0' && !OidIsValid(database))
		return;
	here = prefix_catalog_get(role, database);
	/* if two members had different ones, only the operator can choose */
	if (prefix_catalog_same(here, wanted) ||
		(prefix->origin == PREFIX_FOUND && here != NULL))
		return;
	if (OidIsValid(database))
		shdepLockAndCheckObject(DatabaseRelationId, database);
	prefix_catalog_set(role, database, wanted);
}

/* Does the role get all of its login, whatever was done to it here? */
static bool
starts_over(const Quorum__Login *login, const AppliedLogin *last)
{
	return last == NULL || last->privileges == LOGIN_DROPPED ||
		login->privileges == LOGIN_DROPPED;
}

static bool
has_new_password(const Quorum__Login *login, const AppliedLogin *last)
{
	const char *own = logins_role_password(login->name);
	uint64		salt = logins_salt_of(login->verifier);

	/* a caller of login_set() may give each password the same salt */
	if (salt != 0 && salt == logins_salt_of(own) &&
		strcmp(own, login->verifier) != 0)
		return true;
	return salt != last->salt;
}

static void
set_changes(const Quorum__Login *login, const AppliedLogin *last)
{
	int			held = logins_privileges_of(login->name);
	int			wanted = (int) login->privileges;
	bool		is_restricted = held < last->privileges;

	if (has_new_password(login, last))
		set_password(login);
	if (held > wanted || (held < wanted && !is_restricted))
		set_privileges(login->name, wanted);
}

void
logins_role_set(const Quorum__Login *login, const AppliedLogin *last)
{
	bool		exists = OidIsValid(get_role_oid(login->name, true));

	logins_require_role(login->name);
	if (starts_over(login, last))
	{
		if (!exists)
			execute(psprintf("CREATE ROLE %s IN ROLE " MANAGED_ROLE,
							 quote_identifier(login->name)));
		set_login(login->name, login->privileges != LOGIN_DROPPED);
		set_password(login);
		set_privileges(login->name, (int) login->privileges);
	}
	else if (exists)
		set_changes(login, last);
	else
		return;
	for (size_t i = 0; i < login->n_prefixes; i++)
		set_prefix(login->prefixes[i]);
}

void
logins_role_drop(const Quorum__Login *login, const AppliedLogin *last)
{
	execute(psprintf("SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity WHERE usename OPERATOR(pg_catalog.=) %s",
					 quote_literal_cstr(login->name)));
	execute(psprintf("DROP ROLE %s", quote_identifier(login->name)));
}

static bool
is_pending(const Quorum__Login *login, const AppliedLogin *last)
{
	if (last == NULL || last->privileges != (int) login->privileges ||
		has_new_password(login, last) ||
		logins_privileges_of(login->name) > last->privileges)
		return true;
	return login->privileges == LOGIN_DROPPED &&
		(!OidIsValid(get_role_oid(login->name, true)) ||
		 logins_role_can_login(login->name));
}

List *
logins_role_problems(const Quorum__Login *login, const AppliedLogin *last)
{
	Oid			role = get_role_oid(login->name, true);
	bool		dropped = login->privileges == LOGIN_DROPPED;
	List	   *problems = NIL;

	if (!OidIsValid(role) && dropped && last == NULL)
		return NIL;
	if (OidIsValid(role) ? !logins_manage(role) : !logins_are_followed())
		return list_make1("unmanaged");
	if (is_pending(login, last))
		return list_make1(LOGIN_PENDING);
	if (dropped)
		return list_make1("remains");
	if (!OidIsValid(role))
		return list_make1("missing");
	if (!logins_role_can_login(login->name))
		problems = lappend(problems, "locked");
	if (strcmp(logins_role_password(login->name), login->verifier) != 0 ||
		logins_role_is_in(role, CERTIFICATE_ROLE) != (login->verifier[0] == '\0'))
		problems = lappend(problems, "other_password");
	if (logins_privileges_of(login->name) < last->privileges)
		problems = lappend(problems, "restricted");
	return problems;
}
