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
 *	  src/member/logins/logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/pg_authid.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/lsyscache.h"

#include "member/requests/client.h"
#include "member/shmem/open_store.h"
#include "member/logins/logins.h"
#include "member/logins/logins_file.h"
#include "member/logins/logins_role.h"
#include "member/logins/logins_sessions.h"
#include "member/logins/logins_settings.h"
#include "member/logins/logins_worker.h"
#include "member/logins/second_name.h"
#include "migration/roles/role_notes.h"
#include "settings/prefix_catalog.h"
#include "store/read/meta.h"
#include "util/reason.h"
#include "util/subxact.h"

/* The problem of a role that the logins worker has yet to change */
#define LOGIN_PENDING		"pending"

typedef void (*LoginStep) (const Quorum__Login *login, const RoleNotes *notes);

typedef struct Attempt
{
	LoginStep	step;
	const Quorum__Login *login;
	const RoleNotes *notes;
} Attempt;

/* What this instance has to follow */
typedef struct Wanted
{
	bool		is_known;		/* see logins_are_known() */
	List	   *logins;			/* with a dropped one for each forgotten role */
	RoleNotes	notes;
	LoginsFile	file;
} Wanted;

const char *
logins_privileges_name(Quorum__Login__Privileges privileges)
{
	static const char *const names[] = {NULL, "reader", "writer", "admin"};

	return names[privileges];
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
		logins_role_is_in(role, MANAGED_ROLE);
}

/* The file names a new role only after the commit that has made it */
bool
logins_govern(Oid role)
{
	const Quorum__Login *login = NULL;
	const char *owner;
	Relation	store;

	if (!logins_manage(role))
		return false;
	owner = second_name_owner(GetUserNameFromId(role, false));
	if (owner != NULL)
		return logins_govern(get_role_oid(owner, false));
	if (list_member_oid(logins_file_read().roles, role))
		return true;
	store = member_open_store_if_any();
	if (store == NULL)
		return false;
	if (member_store_is_formatted(store))
		login = policy_find_login(policy_read_logins(store),
								  GetUserNameFromId(role, false));
	relation_close(store, AccessShareLock);
	return login != NULL && login->privileges != LOGIN_DROPPED;
}

int
logins_privileges_of(const char *name)
{
	Oid			role = get_role_oid(name, true);
	int			level = logins_manage(role) ?
		QUORUM__LOGIN__PRIVILEGES__ADMIN : 0;

	while (level > 0 &&
		   !logins_role_is_in(role, psprintf("quorum_%s",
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
	if (OidIsValid(role) && !logins_role_is_in(role, MANAGED_ROLE))
		ereport(ERROR,
				(errcode(ERRCODE_DUPLICATE_OBJECT),
				 errreason("role_exists"),
				 errmsg("role \"%s\" was made by hand on this member", name),
				 errhint("To hand it over to the cluster, run GRANT %s TO %s on each member that has it.",
						 MANAGED_ROLE, quote_identifier(name))));
}

static void
take_step(void *arg)
{
	const Attempt *what = arg;

	what->step(what->login, what->notes);
}

/* Take a step in a subtransaction; false if it has failed */
static bool
attempt(LoginStep step, const Quorum__Login *login, const RoleNotes *notes)
{
	Attempt		what = {step, login, notes};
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

static void
set_access(const Quorum__Login *login, const RoleNotes *notes)
{
	RoleAccess	wanted;

	logins_require_role(login->name);
	wanted = role_notes_wanted(notes, login);
	logins_role_set(login->name, &wanted);
	if (wanted.exists)
		logins_role_set_prefixes(login);
}

static void
set_second_name(const Quorum__Login *login, const RoleNotes *notes)
{
	second_name_apply(login);
}

static void
finish_role(const Quorum__Login *login, const RoleNotes *notes)
{
	second_name_drop_unused(login);
	if (login->privileges == LOGIN_DROPPED)
		logins_role_drop(login->name);
	else
		logins_settings_apply(login);
}

/*
 * Returns whether the role follows.  The steps are apart, so that no failure of
 * another one keeps an old password alive.
 */
static bool
apply_login(const Quorum__Login *login, RoleNotes *notes)
{
	Oid			role = get_role_oid(login->name, true);
	bool		has_second_name = attempt(set_second_name, login, notes);

	/* the name of a dropped one is free again for a role that is made by hand */
	if (login->privileges == LOGIN_DROPPED &&
		!(OidIsValid(role) && logins_role_is_in(role, MANAGED_ROLE)))
	{
		role_notes_update(notes, login);
		return has_second_name;
	}
	if (!attempt(set_access, login, notes))
		return false;
	role_notes_update(notes, login);
	return attempt(finish_role, login, notes) && has_second_name;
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
		char	   *name = GetUserNameFromId(lfirst_oid(cell), true);
		Quorum__Login *login;

		if (name == NULL || !logins_manage(lfirst_oid(cell)) ||
			policy_find_login(wanted->logins, name) != NULL)
			continue;
		/* one that was renamed has left its login behind, and stays */
		if (wanted->notes.name_all &&
			role_notes_find(&wanted->notes, name) == NULL)
			continue;
		login = palloc(sizeof(*login));
		quorum__login__init(login);
		login->name = name;
		wanted->logins = lappend(wanted->logins, login);
	}
}

/* The OIDs of the roles of these logins */
static List *
list_followers(List *logins)
{
	List	   *followers = NIL;
	ListCell   *cell;

	foreach(cell, logins)
	{
		const Quorum__Login *login = lfirst(cell);
		Oid			role = get_role_oid(login->name, true);

		if (logins_manage(role))
			followers = lappend_oid(followers, role);
	}
	return followers;
}

static Wanted
read_wanted(void)
{
	Relation	store = member_open_store();
	Wanted		wanted = {.file = logins_file_read()};

	wanted.is_known = logins_are_known(store_read_meta(store));
	if (wanted.is_known)
	{
		wanted.logins = policy_read_logins(store);
		wanted.file.revocations = policy_read_revocations(store);
		wanted.file.registry = policy_read_registry(store);
		wanted.notes = role_notes_for(wanted.logins, wanted.file.roles,
									  store_read_meta(store));
		drop_forgotten(&wanted);
		/* until notes are committed, the old list has to stand in for them */
		if (wanted.notes.are_stored)
			wanted.file.roles = list_followers(wanted.logins);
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
		complete &= apply_login(lfirst(cell), &wanted.notes);
	if (wanted.is_known)
		role_notes_write(&wanted.notes);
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

static List *
add_problem(List *problems, const char *name, const char *problem)
{
	LoginProblem *item = palloc(sizeof(*item));

	*item = (LoginProblem) {name, problem};
	return lappend(problems, item);
}

/* How the role differs, as a word of quorum.login_problems(); NULL if not */
static const char *
problem_of(const Quorum__Login *login, const RoleNotes *notes)
{
	Oid			role = get_role_oid(login->name, true);
	RoleAccess	present = logins_role_read(login->name);
	RoleAccess	wanted = role_notes_wanted(notes, login);
	RoleAccess	elsewhere = logins_role_wanted(login);

	if (!present.exists && login->privileges == LOGIN_DROPPED)
		return NULL;
	if (OidIsValid(role) ? !logins_manage(role) : !logins_are_followed())
		return "unmanaged";
	if (!logins_role_same(&present, &wanted) || !second_name_is_applied(login))
		return LOGIN_PENDING;
	if (login->privileges == LOGIN_DROPPED)
		return "remains";
	if ((present.exists && !logins_role_has_prefixes(login)) ||
		!logins_settings_are_applied(login))
		return LOGIN_PENDING;
	return logins_role_same(&present, &elsewhere) ? NULL : "differs";
}

List *
logins_problems(bool *pending)
{
	Wanted		wanted = read_wanted();
	List	   *problems = NIL;
	ListCell   *cell;

	/* just after a commit, cached roles could be older than the others */
	ResetCatalogCaches();
	wanted.file.roles = logins_file_read().roles;
	if (!logins_file_is(&wanted.file))
		problems = add_problem(problems, NULL, LOGIN_PENDING);
	foreach(cell, wanted.logins)
	{
		const Quorum__Login *login = lfirst(cell);
		const char *problem = problem_of(login, &wanted.notes);

		if (problem != NULL)
			problems = add_problem(problems, login->name, problem);
	}
	if (logins_sessions_remain(wanted.logins, wanted.file.revocations))
		problems = add_problem(problems, NULL, LOGIN_PENDING);
	*pending = false;
	foreach(cell, problems)
		*pending |= strcmp(((LoginProblem *) lfirst(cell))->problem,
						   LOGIN_PENDING) == 0;
	return problems;
}

void
logins_store_prefix(Quorum__RolePrefix *prefix)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	StoreError	error;

	/* PostgreSQL's privileges decide, not those of the store */
	command.internal = true;
	command.op_case = QUORUM__COMMAND__OP_ROLE_PREFIX;
	command.role_prefix = prefix;
	error = member_execute(&command)->error;
	if (error == STORE_FOLLOWS_LOGIN)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errreason("cluster_role"),
				 errmsg("prefix \"%s\" would not confine role \"%s\" in etcd's API",
						prefix->prefix, prefix->role),
				 errdetail("Its user has permissions for other keys."),
				 errhint("\"pg_quorum role %s --prefix\" sets the prefix, and ends those permissions.",
						 prefix->role)));
	if (error != STORE_OK)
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
	List	   *logins = policy_read_logins(store);
	ListCell   *cell;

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
