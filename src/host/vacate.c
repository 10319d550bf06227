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
 * members reconnect, as after a crash.  A proxy's workers use no database.
 *
 * They must be gone before the command looks: DROP DATABASE WITH (FORCE) fails
 * at once if its user may not terminate a process that it finds.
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
#include "storage/latch.h"
#include "storage/lmgr.h"
#include "storage/procarray.h"
#include "utils/acl.h"
#include "utils/backend_status.h"
#include "utils/wait_event.h"

#include "member/trust/peer_role.h"
#include "member/process/database.h"
#include "member/state/timeouts.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/utility/last_copy.h"
#include "vacate.h"
#include "util/clock.h"
#include "util/compat.h"
#include "util/reason.h"

/* The wait for our processes; after it, PostgreSQL's own rules apply */
#define GONE_WITHIN_MS		(3 * LEAVE_MS)
#define LOOK_EVERY_MS		10

/*
 * Is this one of our background workers, or a connection of another member?
 *
 * A connection from another database stands for a user of the store, and ends
 * only by force.  But it logs in as a superuser, so no owner could end it.
 */
static bool
is_ours(const PgBackendStatus *entry, bool force)
{
	const char *type;

	if (entry->st_backendType == B_BACKEND)
		return peer_role_is_member(entry->st_userid, entry->st_appname) ||
			(force && proxy_is_loopback_client(entry));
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

static bool
is_forced(Node *stmt)
{
	return IsA(stmt, DropdbStmt) &&
		find_option(castNode(DropdbStmt, stmt)->options, "force") != NULL;
}

static void
await_end(List *pids)
{
	static uint32 wait_event = 0;
	ClockTime	since = clock_now();
	ListCell   *lc;

	foreach(lc, pids)
	{
		while (BackendPidGetProc(lfirst_int(lc)) != NULL &&
			   !clock_exceeds(since, clock_now(), GONE_WITHIN_MS))
		{
			(void) WaitLatch(MyLatch,
							 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
							 LOOK_EVERY_MS,
							 pgq_wait_event(&wait_event, "QuorumVacate"));
			ResetLatch(MyLatch);
			CHECK_FOR_INTERRUPTS();
		}
	}
}

/*
 * Lock the store's database and terminate our sessions in it.  Does nothing if
 * the command will be refused for another reason.
 */
static void
vacate(Node *stmt, LOCKMODE lock)
{
	bool		force = is_forced(stmt);
	Oid			database = get_database_oid(setting_database, true);
	List	   *pids = NIL;
	int			n;
	int			i;

	if (!OidIsValid(database) || !pgq_owns_database(database) ||
		database == MyDatabaseId)
		return;
	if (IsA(stmt, DropdbStmt))
		last_copy_check_database();
	LockSharedObject(DatabaseRelationId, database, 0, lock);

	pgstat_clear_backend_activity_snapshot();
	n = pgstat_fetch_stat_numbackends();
	for (i = 1; i <= n; i++)
	{
		const PgBackendStatus *entry = pgq_backend_status(i);

		if (entry != NULL && entry->st_procpid > 0 &&
			entry->st_databaseid == database && is_ours(entry, force))
		{
			(void) kill(entry->st_procpid, SIGTERM);
			pids = lappend_int(pids, entry->st_procpid);
		}
	}
	await_end(pids);
}

bool
vacate_for(Node *stmt, bool top_level)
{
	LOCKMODE	lock;
	const char *name = database_needed(stmt, &lock);
	bool		rename = IsA(stmt, RenameStmt);
	bool		ours = name != NULL && !setting_is_proxy &&
		strcmp(name, setting_database) == 0;

	/* PostgreSQL refuses the others in a transaction block */
	if (ours && (rename || (top_level && !IsTransactionBlock())))
		vacate(stmt, lock);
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
