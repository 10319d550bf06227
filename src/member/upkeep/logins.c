/*-------------------------------------------------------------------------
 *
 * logins.c
 *	  Makes the PostgreSQL roles of this instance follow the cluster's logins.
 *
 * Whoever can act as a member can write any login.  That must give no access to
 * an instance which has not asked for it, nor to a role which is not meant.  So
 * nothing happens unless the role quorum_managed exists, and of the existing
 * roles only its direct members are changed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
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
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "member/requests/client.h"
#include "member/shmem/open_store.h"
#include "member/upkeep/logins.h"
#include "member/upkeep/logins_file.h"
#include "member/upkeep/logins_sessions.h"
#include "settings/prefix_catalog.h"
#include "store/read/meta.h"
#include "util/reason.h"
#include "util/subxact.h"

/* pg_hba.conf asks the members of this role for a certificate */
#define CERTIFICATE_ROLE	"quorum_certificate"

#define PENDING				"pending"

typedef void (*LoginStep) (const Quorum__Login *login);

typedef struct Attempt
{
	LoginStep	step;
	const Quorum__Login *login;
} Attempt;

/* What this instance has to follow */
typedef struct Wanted
{
	List	   *logins;			/* with a dropped one for each forgotten role */
	LoginsFile	file;
} Wanted;

const char *
logins_privileges_name(Quorum__Login__Privileges privileges)
{
	static const char *const names[] = {NULL, "reader", "writer", "admin"};

	return names[privileges];
}

/* A list search must leave a key out, and PostgreSQL 15's cache has only two */
static bool
is_direct_member(Oid role, const char *group)
{
	Oid			group_id = get_role_oid(group, true);
	CatCList   *grants = SearchSysCacheList1(AUTHMEMMEMROLE,
											 ObjectIdGetDatum(role));
	bool		found = false;

	for (int i = 0; i < grants->n_members && !found; i++)
	{
		HeapTuple	grant = &grants->members[i]->tuple;

		found = ((Form_pg_auth_members) GETSTRUCT(grant))->roleid == group_id;
	}
	ReleaseSysCacheList(grants);
	return found;
}

bool
logins_are_followed(void)
{
	return OidIsValid(get_role_oid(MANAGED_ROLE, true));
}

bool
logins_manage(Oid role)
{
	return OidIsValid(role) && !superuser_arg(role) && logins_are_followed() &&
		is_direct_member(role, MANAGED_ROLE);
}

int
logins_privileges_of(const char *name)
{
	Oid			role = get_role_oid(name, true);
	int			level = logins_manage(role) ?
		QUORUM__LOGIN__PRIVILEGES__ADMIN : 0;

	while (level > 0 &&
		   !is_direct_member(role, psprintf("quorum_%s",
											logins_privileges_name(level))))
		level--;
	return level;
}

void
logins_lock(void)
{
	LockSharedObject(AuthIdRelationId, get_role_oid(MANAGED_ROLE, true), 0,
					 ShareUpdateExclusiveLock);
}

void
logins_require_role(const char *name)
{
	Oid			role = get_role_oid(name, true);

	if (!logins_are_followed())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_supported"),
				 errmsg("cluster-wide roles are not enabled on this member"),
				 errdetail("Role \"%s\" does not exist.", MANAGED_ROLE),
				 errhint("Run \"pg_quorum restart\", or create the roles \"%s\" and \"%s\".",
						 MANAGED_ROLE, CERTIFICATE_ROLE)));
	if (strncmp(name, "pg_", 3) == 0 || strncmp(name, "quorum_", 7) == 0 ||
		strcmp(name, "public") == 0 || strcmp(name, "none") == 0)
		ereport(ERROR,
				(errcode(ERRCODE_RESERVED_NAME),
				 errmsg("role name \"%s\" is reserved", name)));
	if (OidIsValid(role) && superuser_arg(role))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("role \"%s\" is a superuser", name)));
	if (OidIsValid(role) && !is_direct_member(role, MANAGED_ROLE))
		ereport(ERROR,
				(errcode(ERRCODE_DUPLICATE_OBJECT),
				 errreason("role_exists"),
				 errmsg("role \"%s\" was made by hand on this member", name),
				 errhint("To hand it over to the cluster, run GRANT %s TO %s on each member that has it.",
						 MANAGED_ROLE, quote_identifier(name))));
}

static void
execute(const char *sql)
{
	if (SPI_connect() != SPI_OK_CONNECT || SPI_execute(sql, false, 0) < 0)
		elog(ERROR, "could not change a role");
	SPI_finish();
}

static void
set_member(const char *name, const char *group, bool wanted)
{
	if (is_direct_member(get_role_oid(name, false), group) != wanted)
		execute(psprintf("%s %s %s %s", wanted ? "GRANT" : "REVOKE", group,
						 wanted ? "TO" : "FROM", quote_identifier(name)));
}

/* Would set_password() leave the role as it is? */
static bool
has_password(const Quorum__Login *login)
{
	HeapTuple	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(login->name));
	Datum		password;
	bool		isnull;
	bool		same;

	if (!HeapTupleIsValid(tuple))
		return false;
	password = SysCacheGetAttr(AUTHNAME, tuple, Anum_pg_authid_rolpassword,
							   &isnull);
	same = ((Form_pg_authid) GETSTRUCT(tuple))->rolcanlogin ==
		(login->privileges != LOGIN_DROPPED) &&
		strcmp(isnull ? "" : TextDatumGetCString(password),
			   login->verifier) == 0;
	ReleaseSysCache(tuple);
	return same;
}

/* Not as SQL, whose text logs and statistics could keep */
static void
set_password(const Quorum__Login *login)
{
	AlterRoleStmt *statement = makeNode(AlterRoleStmt);
	bool		can_login = login->privileges !=
		QUORUM__LOGIN__PRIVILEGES__DROPPED;
	Node	   *password = login->verifier[0] == '\0' ? NULL :
		(Node *) makeString(login->verifier);

	statement->role = makeNode(RoleSpec);
	statement->role->roletype = ROLESPEC_CSTRING;
	statement->role->rolename = login->name;
	statement->role->location = -1;
	statement->action = 1;
	statement->options =
		list_make2(makeDefElem("password", password, -1),
				   makeDefElem("canlogin", (Node *) makeBoolean(can_login), -1));
	(void) AlterRole(NULL, statement);
	CommandCounterIncrement();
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

/* For a dropped login this shuts the role out, in case it cannot be dropped. */
static void
set_role(const Quorum__Login *login)
{
	logins_require_role(login->name);
	if (!OidIsValid(get_role_oid(login->name, true)))
		execute(psprintf("CREATE ROLE %s IN ROLE " MANAGED_ROLE,
						 quote_identifier(login->name)));
	/* a role that has locked its row must not hold up the changes of others */
	if (!has_password(login))
		set_password(login);
	for (int level = QUORUM__LOGIN__PRIVILEGES__READER;
		 level <= QUORUM__LOGIN__PRIVILEGES__ADMIN; level++)
		set_member(login->name,
				   psprintf("quorum_%s", logins_privileges_name(level)),
				   level == (int) login->privileges);
	set_member(login->name, CERTIFICATE_ROLE, login->verifier[0] == '\0');
	for (size_t i = 0; i < login->n_prefixes; i++)
		set_prefix(login->prefixes[i]);
}

static void
drop_role(const Quorum__Login *login)
{
	execute(psprintf("SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity WHERE usename OPERATOR(pg_catalog.=) %s",
					 quote_literal_cstr(login->name)));
	execute(psprintf("DROP ROLE %s", quote_identifier(login->name)));
}

static void
take_step(void *arg)
{
	const Attempt *what = arg;

	what->step(what->login);
}

/* Take a step in a subtransaction; false if it has failed */
static bool
attempt(LoginStep step, const Quorum__Login *login)
{
	Attempt		what = {step, login};
	ErrorData  *error = subxact_try(take_step, &what, NULL);

	if (error == NULL)
		return true;
	if (error->sqlerrcode == ERRCODE_QUERY_CANCELED)
		ReThrowError(error);
	ereport(WARNING,
			(errcode(error->sqlerrcode),
			 errmsg("role \"%s\" does not follow the cluster: %s",
					login->name, error->message),
			 error->hint != NULL ? errhint("%s", error->hint) : 0));
	return false;
}

static bool
apply_login(const Quorum__Login *login)
{
	Oid			role = get_role_oid(login->name, true);

	if (login->privileges != QUORUM__LOGIN__PRIVILEGES__DROPPED)
		return attempt(set_role, login);
	/* the name is free again for a role that is made by hand */
	if (!OidIsValid(role) || !is_direct_member(role, MANAGED_ROLE))
		return true;
	return attempt(set_role, login) && attempt(drop_role, login);
}

/*
 * A role is forgotten if it has followed a login which the store does not know:
 * the member has been in another cluster, or a recovery has lost the login.
 */
static void
drop_forgotten(Wanted *wanted)
{
	ListCell   *cell;

	foreach(cell, wanted->file.roles)
	{
		Quorum__Login *login = palloc(sizeof(*login));

		quorum__login__init(login);
		login->name = GetUserNameFromId(lfirst_oid(cell), true);
		if (login->name == NULL || !logins_manage(lfirst_oid(cell)))
			wanted->file.roles = foreach_delete_current(wanted->file.roles,
														cell);
		else if (policy_find_login(wanted->logins, login->name) == NULL)
			wanted->logins = lappend(wanted->logins, login);
	}
}

static Wanted
read_wanted(void)
{
	Relation	store = member_open_store();
	Wanted		wanted = {.file = logins_file_read()};

	if (logins_are_known(store_read_meta(store)))
	{
		wanted.logins = policy_read_logins(store);
		wanted.file.revocations = policy_read_revocations(store);
		drop_forgotten(&wanted);
	}
	relation_close(store, AccessShareLock);
	return wanted;
}

/*
 * A session may have taken privileges with SET ROLE that its role got only
 * after the session began.  So it must end too if the role loses those.
 */
static void
note_privileges_to_lose(List *logins)
{
	ListCell   *cell;

	foreach(cell, logins)
	{
		const Quorum__Login *login = lfirst(cell);
		int			held = logins_privileges_of(login->name);

		if (held > (int) login->privileges)
			logins_sessions_note_privileges(login->name, held);
	}
}

static Wanted
shut_out(void)
{
	Wanted		wanted;

	/* one at a time, so that the last one has the newest logins */
	logins_lock();
	wanted = read_wanted();
	logins_file_write(&wanted.file);
	note_privileges_to_lose(wanted.logins);
	logins_sessions_end(wanted.logins, wanted.file.revocations);
	return wanted;
}

void
logins_shut_out(void)
{
	(void) shut_out();
}

bool
logins_apply(void)
{
	/* first, because these sessions could hold locks on their roles */
	Wanted		wanted = shut_out();
	bool		complete = true;
	ListCell   *cell;

	if (!logins_are_followed())
		return false;
	foreach(cell, wanted.logins)
	{
		const Quorum__Login *login = lfirst(cell);
		Oid			role;

		complete &= apply_login(login);
		role = get_role_oid(login->name, true);
		if (logins_manage(role))
			wanted.file.roles = list_append_unique_oid(wanted.file.roles, role);
	}
	logins_file_write(&wanted.file);
	return complete;
}

void
logins_check_session(void)
{
	Relation	store = member_open_store_if_any();

	if (store == NULL)
		return;
	if (member_store_is_formatted(store))
		logins_sessions_check_own(policy_read_logins(store),
								  policy_read_revocations(store));
	relation_close(store, AccessShareLock);
}

static const char *
problem_of(const Quorum__Login *login)
{
	Oid			role = get_role_oid(login->name, true);
	bool		dropped = login->privileges == LOGIN_DROPPED;

	if (!OidIsValid(role) && dropped)
		return NULL;
	if (OidIsValid(role) ? !logins_manage(role) : !logins_are_followed())
		return "unmanaged";
	if (!has_password(login) ||
		logins_privileges_of(login->name) != (int) login->privileges)
		return PENDING;
	return dropped ? "remains" : NULL;
}

static List *
add_problem(List *problems, const char *name, const char *problem)
{
	LoginProblem *item;

	if (problem == NULL)
		return problems;
	item = palloc(sizeof(*item));
	*item = (LoginProblem) {name, problem};
	return lappend(problems, item);
}

List *
logins_problems(bool *pending)
{
	Wanted		wanted = read_wanted();
	List	   *problems = NIL;
	ListCell   *cell;

	wanted.file.roles = logins_file_read().roles;
	if (!logins_file_is(&wanted.file))
		problems = add_problem(problems, NULL, PENDING);
	foreach(cell, wanted.logins)
	{
		const Quorum__Login *login = lfirst(cell);

		problems = add_problem(problems, login->name, problem_of(login));
	}
	if (logins_sessions_remain(wanted.logins, wanted.file.revocations))
		problems = add_problem(problems, NULL, PENDING);
	*pending = false;
	foreach(cell, problems)
		*pending |= strcmp(((LoginProblem *) lfirst(cell))->problem,
						   PENDING) == 0;
	return problems;
}

void
logins_store_prefix(Quorum__RolePrefix *prefix)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;

	/* PostgreSQL's privileges decide, not those of the store */
	command.internal = true;
	command.op_case = QUORUM__COMMAND__OP_ROLE_PREFIX;
	command.role_prefix = prefix;
	if (member_execute(&command)->error != STORE_OK)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("prefix_mismatch"),
				 errmsg("the cluster has refused the prefix of role \"%s\"",
						prefix->role),
				 errhint("Look for alarms in quorum.status.")));
}

void
logins_offer_prefixes(void)
{
	Relation	store = member_open_store();
	List	   *logins = NIL;
	ListCell   *cell;

	if (store_read_meta(store)->format >= CLUSTER_VERSION_PREFIXES)
		logins = policy_read_logins(store);
	relation_close(store, AccessShareLock);
	foreach(cell, prefix_catalog_list())
	{
		const CatalogPrefix *here = lfirst(cell);
		Quorum__RolePrefix found = QUORUM__ROLE_PREFIX__INIT;
		const Quorum__Login *login;

		if (!logins_manage(here->role))
			continue;
		found.role = GetUserNameFromId(here->role, false);
		if (OidIsValid(here->database))
			found.database = get_database_name(here->database);
		found.prefix = here->prefix;
		found.origin = PREFIX_FOUND;
		login = policy_find_login(logins, found.role);
		if (login == NULL || found.database == NULL ||
			login->privileges == QUORUM__LOGIN__PRIVILEGES__DROPPED ||
			policy_find_prefix(login, found.database) != NULL)
			continue;
		logins_store_prefix(&found);
		ereport(LOG,
				(errmsg("passed the prefix \"%s\" of role \"%s\" on to the cluster",
						found.prefix, found.role)));
	}
}
