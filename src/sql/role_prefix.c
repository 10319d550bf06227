/*-------------------------------------------------------------------------
 *
 * role_prefix.c
 *	  Gives a role of the cluster one prefix and the same settings on all members.
 *
 * ALTER ROLE runs as usual.  Just before the commit, what it has left in the
 * catalog goes to the store, which all members follow (member/logins/logins.c).
 * So a rollback changes nothing, and without a quorum the commit fails.  The
 * GRANT that hands a role over passes its prefixes on in the same way.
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
#include "utils/acl.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "member/member.h"
#include "member/logins/logins.h"
#include "member/logins/logins_inherit.h"
#include "member/logins/logins_settings.h"
#include "member/logins/logins_worker.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "settings/prefix_catalog.h"
#include "settings/settings.h"
#include "sql/role_prefix.h"
#include "sql/sql.h"
#include "sql/commit/xact_end.h"
#include "transaction/local_commit.h"
#include "util/reason.h"

typedef struct Change
{
	Oid			role;
	Oid			database;
	char	   *setting;		/* NULL: the prefix; "": all others */
	bool		handed_over;	/* the role had this prefix before */
	SubTransactionId made_in;
} Change;

/* Of this transaction */
static List *changes = NIL;
static bool wants_recheck = false;

/*
 * Wait until this member's store is current; false if it has none.  From the
 * status, since the session may be in another database.
 */
static bool
await_current_store(void)
{
	MemberStatus status;

	member_await_start();
	member_get_status(&status);
	if (status.cluster_version == 0)
		return false;
	member_read_barrier(-1);
	return true;
}

static const Quorum__Login *
find_login(const char *role)
{
	Relation	store = sql_open_store_if_any(false);
	const Quorum__Login *login;

	if (store == NULL)
		return NULL;
	login = policy_find_login(policy_read_logins(store), role);
	sql_end_read(store);
	return login;
}

/* The logins worker offers it to the cluster as soon as it can */
static void
keep_local(const Change *change, const char *role, const char *why)
{
	if (change->handed_over)
		return;
	role_prefix_recheck_at_commit();
	ereport(WARNING,
			(errmsg("the prefix of role \"%s\" has changed on this member only",
					role),
			 errdetail("%s", why),
			 errhint("Run the statement on each member.")));
}

/* The prefix of a role that is handed over counts if the cluster has none */
static void
hand_over(Quorum__RolePrefix *prefix, const Quorum__Login *login)
{
	const Quorum__RolePrefix *stored =
		policy_find_prefix(login, prefix->database);

	if (stored == NULL)
		prefix->origin = PREFIX_FOUND;
	if (stored == NULL || stored->origin == PREFIX_RESET)
		logins_store_prefix(prefix);
	else if (strcmp(stored->prefix, prefix->prefix) != 0)
		ereport(WARNING,
				(errmsg("role \"%s\" has the prefix \"%s\" in the cluster, not \"%s\"",
						prefix->role, stored->prefix, prefix->prefix),
				 errhint("Choose one with ALTER ROLE.  Keys stay where they were written.")));
}

static void
replicate(const Change *change)
{
	Quorum__RolePrefix prefix = QUORUM__ROLE_PREFIX__INIT;
	char	   *value = prefix_catalog_get(change->role, change->database);
	const Quorum__Login *login = NULL;

	if (!logins_manage(change->role) || (change->handed_over && value == NULL))
		return;
	prefix.role = GetUserNameFromId(change->role, false);
	if (OidIsValid(change->database))
		prefix.database = get_database_name(change->database);
	prefix.origin = value != NULL ? PREFIX_SET : PREFIX_RESET;
	prefix.prefix = value != NULL ? value : "";
	if (prefix.database == NULL)
		return;					/* dropped meanwhile */
	if (!await_current_store())
	{
		keep_local(change, prefix.role, "This member has no store.");
		return;
	}
	if (get_database_oid(setting_database, true) == MyDatabaseId)
	{
		login = find_login(prefix.role);
		if (login == NULL)
		{
			keep_local(change, prefix.role,
					   "Members share it once \"pg_quorum role\" has made the role.");
			return;
		}
		prefix.awaits_login =
			login->privileges == QUORUM__LOGIN__PRIVILEGES__DROPPED;
	}
	if (!change->handed_over)
		logins_store_prefix(&prefix);
	else if (login != NULL)
		hand_over(&prefix, login);
	else
		ereport(WARNING,
				(errmsg("role \"%s\" may lose its prefix \"%s\"",
						prefix.role, prefix.prefix),
				 errdetail("Only a GRANT in database \"%s\" passes it on to the cluster.",
						   setting_database),
				 errhint("Set it again after \"pg_quorum role\".")));
}

static void
replicate_setting(const Change *change)
{
	if (!logins_manage(change->role) || !await_current_store() ||
		logins_settings_store(change->role, change->database, change->setting))
		return;
	ereport(WARNING,
			(errmsg("the settings of role \"%s\" have changed on this member only",
					GetUserNameFromId(change->role, false)),
			 errdetail("Members share them once all are upgraded."),
			 errhint("Until then, run the statement on each member.")));
}

static void
on_transaction(XactEvent event, void *arg)
{
	ListCell   *cell;

	if (event == XACT_EVENT_PRE_COMMIT)
	{
		if (changes != NIL)
			local_commit_check();
		foreach(cell, changes)
		{
			const Change *change = lfirst(cell);

			if (change->setting != NULL)
				replicate_setting(change);
			else
				replicate(change);
		}
		return;
	}
	if (event == XACT_EVENT_PRE_PREPARE && changes != NIL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot PREPARE a transaction that has changed the settings of a role of the cluster")));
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
	RegisterSubXactCallback(on_subtransaction, NULL);
}

void
role_prefix_recheck_at_commit(void)
{
	xact_end_call_last(on_transaction);
	wants_recheck = true;
}

static bool
is_member(void)
{
	return IsUnderPostmaster && !IsBinaryUpgrade && !RecoveryInProgress() &&
		!setting_is_proxy;
}

static void
note_change(Oid role, Oid database, const char *setting, bool handed_over)
{
	MemoryContext old_context;
	Change	   *change;

	/* the worker would change the same row as soon as the store has changed */
	logins_lock();
	xact_end_call_last(on_transaction);
	old_context = MemoryContextSwitchTo(TopTransactionContext);
	change = palloc(sizeof(*change));
	change->role = role;
	change->database = database;
	change->setting = setting != NULL ? pstrdup(setting) : NULL;
	change->handed_over = handed_over;
	change->made_in = GetCurrentSubTransactionId();
	changes = lappend(changes, change);
	MemoryContextSwitchTo(old_context);
}

static bool
names_prefix(const VariableSetStmt *set)
{
	return set->name != NULL && pg_strcasecmp(set->name, PREFIX_SETTING) == 0;
}

/* Without the privilege, RESET ALL leaves the prefix, and the others fail */
static bool
changes_prefix(const VariableSetStmt *set)
{
	return (set->kind == VAR_RESET_ALL || names_prefix(set)) &&
		pg_parameter_aclcheck(PREFIX_SETTING, GetUserId(),
							  ACL_SET) == ACLCHECK_OK;
}

static void
refuse_setting(Oid role, const char *detail, const char *hint)
{
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errreason("cluster_role"),
			 errmsg("cannot change this setting of role \"%s\" on one member",
					GetUserNameFromId(role, false)),
			 errdetail_internal("%s", detail),
			 errhint("%s", hint)));
}

/* A setting other than the prefix.  One that is not shared may be reset. */
static void
note_other_setting(Oid role, Oid database, const VariableSetStmt *set)
{
	bool		is_reset = set->kind == VAR_RESET || set->kind == VAR_SET_DEFAULT;
	bool		is_all = set->kind == VAR_RESET_ALL;
	bool		is_at_store = get_database_oid(setting_database, true) == MyDatabaseId;

	if (!is_all && (set->kind == VAR_SET_MULTI ||
					!logins_setting_is_shared(set->name)))
	{
		if (!is_reset)
			refuse_setting(role,
						   "Members share only the settings of PostgreSQL and pg_quorum that every session may change.",
						   "Set it for the database or the server, on each member.");
		return;
	}
	if (superuser() && is_at_store)
		note_change(role, database, is_all ? "" : set->name, false);
	else if (!is_all || logins_settings_exist(role, database))
		refuse_setting(role,
					   "The role belongs to the cluster.",
					   psprintf("Run the statement as a superuser in database \"%s\", as \"pg_quorum psql\" does.  It then holds on all members.",
								setting_database));
}

/* Would the statement leave another value than this one, which may be NULL? */
static bool
replaces(const VariableSetStmt *set, const char *value)
{
	return !prefix_catalog_same(value,
								ExtractSetVariableArgs(unconstify(VariableSetStmt *, set)));
}

static bool
note_setting(const RoleSpec *spec, const char *dbname,
			 const VariableSetStmt *set)
{
	Oid			role;
	Oid			database;
	const char *prefix;

	if (!is_member())
		return false;
	role = spec != NULL ? get_rolespec_oid(spec, false) : InvalidOid;
	database = dbname != NULL ? get_database_oid(dbname, false) : InvalidOid;
	if (!names_prefix(set) && logins_govern(role))
		note_other_setting(role, database, set);
	if (!changes_prefix(set))
		return false;
	prefix = prefix_catalog_get(role, database);
	if (logins_manage(role))
	{
		/* whoever undoes a timeout does not mean to give the role all keys */
		if (set->kind == VAR_RESET_ALL && prefix != NULL)
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errreason("cluster_role"),
					 errmsg("cannot reset all settings of role \"%s\", which its prefix confines",
							GetUserNameFromId(role, false)),
					 errhint("Reset them one by one.  RESET %s removes the prefix.",
							 PREFIX_SETTING)));
		note_change(role, database, NULL, false);
		return false;
	}
	if (!OidIsValid(role) && replaces(set, prefix))
		logins_inherit_check_change(database, false);
	return names_prefix(set) || prefix != NULL;
}

static bool
note_server_setting(const VariableSetStmt *set)
{
	if (!is_member() || !names_prefix(set))
		return false;
	logins_inherit_check_change(InvalidOid, true);
	return true;
}

bool
role_prefix_note_set(const Node *statement)
{
	if (IsA(statement, AlterRoleSetStmt))
	{
		const AlterRoleSetStmt *alter = (const AlterRoleSetStmt *) statement;

		return note_setting(alter->role, alter->database, alter->setstmt);
	}
	if (IsA(statement, AlterDatabaseSetStmt))
	{
		const AlterDatabaseSetStmt *alter =
			(const AlterDatabaseSetStmt *) statement;

		return note_setting(NULL, alter->dbname, alter->setstmt);
	}
	return IsA(statement, AlterSystemStmt) &&
		note_server_setting(((const AlterSystemStmt *) statement)->setstmt);
}

void
role_prefix_warn_local(void)
{
	MemberPeer	peer;

	if (member_get_peers(&peer, 1) > 0)
		ereport(WARNING,
				(errmsg("the prefix has changed on this member only"),
				 errdetail("Members share only the prefixes of roles that \"pg_quorum role\" has made."),
				 errhint("Run the statement on each member.  \"pg_quorum join\" copies it to a new one.")));
}

/* Has the store a login of this name?  Only its own database can tell. */
static bool
has_login(Oid role)
{
	const Quorum__Login *login = find_login(GetUserNameFromId(role, false));

	return login != NULL && login->privileges != LOGIN_DROPPED;
}

static void
note_handover(Oid role)
{
	ListCell   *cell;

	if (!OidIsValid(role) || logins_manage(role))
		return;
	/* it may have a password or privileges that the cluster has withdrawn */
	if (has_login(role))
		role_prefix_recheck_at_commit();
	foreach(cell, prefix_catalog_list())
	{
		const CatalogPrefix *prefix = lfirst(cell);

		if (prefix->role == role)
			note_change(role, prefix->database, NULL, true);
	}
}

static bool
hands_over(const GrantRoleStmt *grant)
{
	ListCell   *cell;

	foreach(cell, grant->granted_roles)
	{
		const char *name = lfirst_node(AccessPriv, cell)->priv_name;

		if (name != NULL && strcmp(name, MANAGED_ROLE) == 0)
			return grant->is_grant && is_member();
	}
	return false;
}

void
role_prefix_note_other(const Node *statement)
{
	ListCell   *cell;

	if (IsA(statement, GrantRoleStmt) &&
		hands_over((const GrantRoleStmt *) statement))
	{
		foreach(cell, ((const GrantRoleStmt *) statement)->grantee_roles)
			note_handover(get_rolespec_oid(lfirst(cell), true));
	}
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
	const Quorum__Login *login = find_login(role);
	const char *prefix;

	if (login == NULL || login->n_prefixes == 0)
		return;
	prefix = prefix_in(login, MyDatabaseId);
	if (prefix == NULL)
		prefix = prefix_in(login, InvalidOid);
	if (!prefix_catalog_same(prefix, prefix_of_role))
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("prefix_mismatch"),
				 errmsg("this session began with another prefix than role \"%s\" has in the cluster",
						role),
				 errhint("Connect again.  If that does not help, \"pg_quorum doctor\" or quorum.diagnose() names the step.")));
}

void
role_prefix_require(bool serializable)
{
	static bool compared = false;
	static bool confirmed = false;
	static bool inherits = false;

	if (unlikely(!confirmed) && !(serializable && compared))
	{
		if (is_member() && logins_manage(GetAuthenticatedUserId()))
		{
			if (!serializable)
				member_read_barrier(-1);
			logins_check_session();
			compare_with_store();
			inherits = prefix_of_role == NULL && !proxy_is_client();
		}
		compared = true;
		confirmed = !serializable;
	}
	/* at each call, since a reload can change the prefix of the server */
	if (prefix_is_set() && inherits)
		logins_inherit_check_session();
}
