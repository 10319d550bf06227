/*-------------------------------------------------------------------------
 *
 * role_prefix.c
 *	  Gives a role of the cluster one prefix on all members.
 *
 * ALTER ROLE runs as usual.  Just before the commit, what it has left in the
 * catalog goes to the store, which all members follow (member/upkeep/logins.c).
 * So a rollback changes nothing, and without a quorum the commit fails.
 *
 * A session gets its settings when it begins, perhaps on a member that has not
 * caught up.  It would use the wrong keys for as long as it lives, so its first
 * call compares its prefix with the store's.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/role_prefix.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "storage/predicate.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "member/member.h"
#include "member/upkeep/logins.h"
#include "member/upkeep/logins_worker.h"
#include "settings/prefix.h"
#include "settings/prefix_catalog.h"
#include "settings/settings.h"
#include "sql/role_prefix.h"
#include "sql/sql.h"

typedef struct Change
{
	Oid			role;
	Oid			database;
	SubTransactionId made_in;
} Change;

/* Of this transaction */
static List *changes = NIL;
static bool wants_recheck = false;

/* From the status, since the session may be in another database */
static bool
cluster_stores_prefixes(void)
{
	MemberStatus status;

	member_await_start();
	member_get_status(&status);
	if (status.cluster_version == 0)
		return false;
	member_read_barrier(-1);
	member_get_status(&status);
	return status.cluster_version >= CLUSTER_VERSION_PREFIXES;
}

static void
replicate(const Change *change)
{
	Quorum__RolePrefix prefix = QUORUM__ROLE_PREFIX__INIT;
	char	   *value = prefix_catalog_get(change->role, change->database);

	if (!logins_manage(change->role))
		return;
	prefix.role = GetUserNameFromId(change->role, false);
	if (OidIsValid(change->database))
		prefix.database = get_database_name(change->database);
	prefix.origin = value != NULL ? PREFIX_SET : PREFIX_RESET;
	prefix.prefix = value != NULL ? value : "";
	if (prefix.database != NULL && cluster_stores_prefixes())
		logins_store_prefix(&prefix);
	else
		ereport(WARNING,
				(errmsg("the prefix of role \"%s\" has changed on this member only",
						prefix.role),
				 errdetail("Members share it from cluster version %u on.",
						   CLUSTER_VERSION_PREFIXES),
				 errhint("Run the statement on each member.")));
}

static void
on_transaction(XactEvent event, void *arg)
{
	ListCell   *cell;

	if (event == XACT_EVENT_PRE_COMMIT)
	{
		/* PostgreSQL would check this only after the store has changed */
		if (changes != NIL)
			PreCommit_CheckForSerializationFailure();
		foreach(cell, changes)
			replicate(lfirst(cell));
		return;
	}
	if (event == XACT_EVENT_PRE_PREPARE && changes != NIL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot PREPARE a transaction that has changed the prefix of a role of the cluster")));
	if (event == XACT_EVENT_COMMIT && wants_recheck)
		logins_recheck();
	changes = NIL;
	wants_recheck = false;
}

static void
on_subtransaction(SubXactEvent event, SubTransactionId id,
				  SubTransactionId parent, void *arg)
{
	while (event == SUBXACT_EVENT_ABORT_SUB && changes != NIL &&
		   ((Change *) llast(changes))->made_in >= id)
		changes = list_delete_last(changes);
}

void
role_prefix_init(void)
{
	RegisterXactCallback(on_transaction, NULL);
	RegisterSubXactCallback(on_subtransaction, NULL);
}

void
role_prefix_recheck_at_commit(void)
{
	wants_recheck = true;
}

static bool
is_member(void)
{
	return IsUnderPostmaster && !IsBinaryUpgrade && !RecoveryInProgress() &&
		setting_proxy_for[0] == '\0';
}

/* Without the privilege, RESET ALL leaves the prefix, and the others fail */
static bool
changes_prefix(const VariableSetStmt *set)
{
	return (set->kind == VAR_RESET_ALL ||
			pg_strcasecmp(set->name, PREFIX_SETTING) == 0) &&
		pg_parameter_aclcheck(PREFIX_SETTING, GetUserId(),
							  ACL_SET) == ACLCHECK_OK;
}

void
role_prefix_note(const AlterRoleSetStmt *statement)
{
	MemoryContext old_context;
	Change	   *change;
	Oid			role;

	if (statement->role == NULL || !is_member() ||
		!changes_prefix(statement->setstmt))
		return;
	role = get_rolespec_oid(statement->role, true);
	if (!logins_manage(role))
		return;
	/* the worker would change the same row as soon as the store has changed */
	logins_lock();
	role_prefix_recheck_at_commit();
	old_context = MemoryContextSwitchTo(TopTransactionContext);
	change = palloc(sizeof(*change));
	change->role = role;
	change->database = statement->database == NULL ? InvalidOid :
		get_database_oid(statement->database, false);
	change->made_in = GetCurrentSubTransactionId();
	changes = lappend(changes, change);
	MemoryContextSwitchTo(old_context);
}

void
role_prefix_note_database(const Node *statement)
{
	if ((IsA(statement, CreatedbStmt) ||
		 (IsA(statement, RenameStmt) &&
		  ((const RenameStmt *) statement)->renameType == OBJECT_DATABASE)) &&
		is_member())
		role_prefix_recheck_at_commit();
}

/* Where the cluster knows nothing, this member's catalog counts */
static const char *
prefix_in(const Quorum__Login *login, Oid database)
{
	const Quorum__RolePrefix *stored =
		policy_find_prefix(login, OidIsValid(database) ? setting_database : "");

	if (stored == NULL)
		return prefix_catalog_get(GetAuthenticatedUserId(), database);
	return stored->origin == PREFIX_RESET ? NULL : stored->prefix;
}

static void
compare_with_store(void)
{
	char	   *role = GetUserNameFromId(GetAuthenticatedUserId(), false);
	Relation	store = sql_open_store_if_any(false);
	const Quorum__Login *login;
	const char *prefix;

	if (store == NULL)
		return;
	login = policy_find_login(policy_read_logins(store), role);
	sql_end_read(store);
	if (login == NULL || login->n_prefixes == 0)
		return;
	prefix = prefix_in(login, MyDatabaseId);
	if (prefix == NULL)
		prefix = prefix_in(login, InvalidOid);
	if (!prefix_catalog_same(prefix, prefix_of_role))
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("this session began with another prefix than role \"%s\" has in the cluster",
						role),
				 errhint("Connect again.  If that does not help, \"pg_quorum doctor\" or quorum.diagnose() names the step.")));
}

void
role_prefix_require(bool serializable)
{
	static bool compared = false;
	static bool confirmed = false;

	if (likely(confirmed) || (serializable && compared))
		return;
	if (is_member() && logins_manage(GetAuthenticatedUserId()))
	{
		if (!serializable)
			member_read_barrier(-1);
		compare_with_store();
	}
	compared = true;
	confirmed = !serializable;
}
