/*-------------------------------------------------------------------------
 *
 * vacate.c
 *	  Leaves the store's database to commands that need it for themselves.
 *
 * PostgreSQL drops, renames, moves and copies a database only while nobody is
 * connected to it.  The database that holds the store always has connections:
 * our background workers, and the other members of the cluster.  So before
 * such a command runs, this file locks the database and terminates these
 * processes.  When the command has ended, the workers start again and the
 * members reconnect, as after a crash.
 *
 * A copy or a move of a large database takes long.  PostgreSQL lets a new
 * connection wait for the lock meanwhile.  The other members give up after a
 * few seconds and try again, but their old connections would go on waiting,
 * until none is left for anybody.  So members are refused while the database
 * is locked.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/host/vacate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "postmaster/bgworker.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/backend_status.h"

#include "member/trust/peer_role.h"
#include "member/process/database.h"
#include "settings/settings.h"
#include "vacate.h"
#include "util/compat.h"
#include "util/reason.h"

/* Is this one of our background workers, or a connection of another member? */
static bool
is_ours(const PgBackendStatus *entry)
{
	const char *type;

	if (entry->st_backendType == B_BACKEND)
		return peer_role_is_member(entry->st_userid, entry->st_appname);
	if (entry->st_backendType != B_BG_WORKER)
		return false;
	type = GetBackgroundWorkerTypeByPid(entry->st_procpid);
	return type != NULL && strncmp(type, "pg_quorum ", 10) == 0;
}

static DefElem *
find_option(List *options, const char *name)
{
	ListCell   *lc;

	foreach(lc, options)
	{
		DefElem    *option = lfirst_node(DefElem, lc);

		if (strcmp(option->defname, name) == 0)
			return option;
	}
	return NULL;
}

/*
 * The database to which nobody may be connected while this command runs, NULL
 * if there is none.  Sets *lock to the lock that the command takes on it.
 */
static const char *
database_needed(Node *stmt, LOCKMODE *lock)
{
	*lock = AccessExclusiveLock;
	if (IsA(stmt, DropdbStmt))
		return castNode(DropdbStmt, stmt)->dbname;
	if (IsA(stmt, RenameStmt) &&
		castNode(RenameStmt, stmt)->renameType == OBJECT_DATABASE)
		return castNode(RenameStmt, stmt)->subname;
	if (IsA(stmt, AlterDatabaseStmt) &&
		find_option(castNode(AlterDatabaseStmt, stmt)->options, "tablespace"))
		return castNode(AlterDatabaseStmt, stmt)->dbname;
	if (IsA(stmt, CreatedbStmt))
	{
		DefElem    *template =
			find_option(castNode(CreatedbStmt, stmt)->options, "template");

		*lock = ShareLock;
		return template != NULL && template->arg != NULL ?
			defGetString(template) : "template1";
	}
	return NULL;
}

/*
 * Lock the store's database and terminate our sessions in it.  Does nothing if
 * the command will be refused for another reason.
 */
static void
vacate(LOCKMODE lock)
{
	Oid			database = get_database_oid(setting_database, true);
	int			n;
	int			i;

	if (!OidIsValid(database) || !pgq_owns_database(database) ||
		database == MyDatabaseId)
		return;
	LockSharedObject(DatabaseRelationId, database, 0, lock);

	n = pgstat_fetch_stat_numbackends();
	for (i = 1; i <= n; i++)
	{
		const PgBackendStatus *entry = pgq_backend_status(i);

		if (entry != NULL && entry->st_procpid > 0 &&
			entry->st_databaseid == database && is_ours(entry))
			(void) kill(entry->st_procpid, SIGTERM);
	}
}

bool
vacate_for(Node *stmt, bool top_level)
{
	LOCKMODE	lock;
	const char *name = database_needed(stmt, &lock);
	bool		rename = IsA(stmt, RenameStmt);
	bool		ours = name != NULL && strcmp(name, setting_database) == 0;

	/* PostgreSQL refuses the others in a transaction block */
	if (ours && (rename || (top_level && !IsTransactionBlock())))
		vacate(lock);
	return ours && rename;
}

void
vacate_warn_of_rename(void)
{
	ereport(WARNING,
			(errmsg("this member does not take part in its cluster while database \"%s\" does not exist",
					setting_database),
			 errhint("Set pg_quorum.database to the new name and restart the server.")));
}

void
vacate_check_login(const Port *port)
{
	if (strcmp(port->database_name, setting_database) == 0 &&
		peer_role_is_member(get_role_oid(port->user_name, true),
							port->application_name) &&
		database_is_vacated())
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("database_busy"),
				 errmsg("database \"%s\" is being moved, copied, renamed or dropped",
						setting_database)));
}
