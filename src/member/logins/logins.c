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
#include "member/logins/logins_worker.h"
#include "migration/roles/role_notes.h"
#include "settings/prefix_catalog.h"
#include "store/read/meta.h"
#include "util/reason.h"
#include "util/subxact.h"

typedef void (*LoginStep) (const Quorum__Login *login,
						   const AppliedLogin *last);

typedef struct Attempt
{
	LoginStep	step;
	const Quorum__Login *login;
	const AppliedLogin *last;
} Attempt;

/* What this instance has to follow */
typedef struct Wanted
{
	bool		is_known;		/* see logins_are_known() */
	List	   *logins;			/* with a dropped one for each forgotten role */
	List	   *applied;		/* of AppliedLogin * */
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

	what->step(what->login, what->last);
}

/* Take a step in a subtransaction; false if it has failed */
static bool
attempt(LoginStep step, const Quorum__Login *login, const AppliedLogin *last)
{
	Attempt		what = {step, login, last};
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

/* Returns whether the role follows, and notes that in *applied */
static bool
apply_login(const Quorum__Login *login, List **applied)
{
	Oid			role = get_role_oid(login->name, true);
	bool		dropped = login->privileges == LOGIN_DROPPED;

	/* the name of a dropped one is free again for a role that is made by hand */
	if (!dropped || (OidIsValid(role) && logins_role_is_in(role, MANAGED_ROLE)))
	{
		if (!attempt(logins_role_set, login,
					 logins_applied_find(*applied, login->name)))
			return false;
		*applied = logins_applied_set(*applied, login->name,
									  (int) login->privileges,
									  logins_salt_of(login->verifier));
		if (!dropped)
			return true;
		if (!attempt(logins_role_drop, login, NULL))
			return false;
	}
	*applied = list_delete_ptr(*applied,
							   logins_applied_find(*applied, login->name));
	return true;
}

/*
 * A role is forgotten if it has followed a login which the store does not know:
 * the member has been in another cluster, or a recovery has lost the login.
 * The file tells which roles have, since the notes may be from another's dump.
 * Returns the OIDs that the file should have.
 */
static List *
drop_forgotten(Wanted *wanted)
{
	List	   *followers = NIL;
	ListCell   *cell;

	foreach(cell, wanted->applied)
	{
		char	   *name = ((AppliedLogin *) lfirst(cell))->name;
		Oid			role = get_role_oid(name, true);

		if (policy_find_login(wanted->logins, name) == NULL)
		{
			Quorum__Login *login = palloc(sizeof(*login));

			if (logins_manage(role) && !list_member_oid(wanted->file.roles, role))
				continue;
			quorum__login__init(login);
			login->name = name;
			wanted->logins = lappend(wanted->logins, login);
		}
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
		bool		has_notes;
		List	   *followers;

		wanted.logins = policy_read_logins(store);
		wanted.file.revocations = policy_read_revocations(store);
		wanted.file.registry = policy_read_registry(store);
		has_notes = logins_applied_read(&wanted.applied);
		if (!has_notes)
			wanted.applied = role_notes_assume(wanted.logins, wanted.file.roles,
											   store_read_meta(store));
		followers = drop_forgotten(&wanted);
		/* until notes are committed, the old list has to stand in for them */
		if (has_notes)
			wanted.file.roles = followers;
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
		complete &= apply_login(lfirst(cell), &wanted.applied);
	if (wanted.is_known)
		logins_applied_write(wanted.applied);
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

List *
logins_problems(bool *pending)
{
	Wanted		wanted = read_wanted();
	List	   *problems = NIL;
	ListCell   *cell;

	/* just after a commit, cached roles could be older than the notes */
	ResetCatalogCaches();
	wanted.file.roles = logins_file_read().roles;
	if (!logins_file_is(&wanted.file))
		problems = add_problem(problems, NULL, LOGIN_PENDING);
	foreach(cell, wanted.logins)
	{
		const Quorum__Login *login = lfirst(cell);
		const AppliedLogin *last = logins_applied_find(wanted.applied,
													   login->name);
		ListCell   *word;

		foreach(word, logins_role_problems(login, last))
			problems = add_problem(problems, login->name, lfirst(word));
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
