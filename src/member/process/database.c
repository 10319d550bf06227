/*-------------------------------------------------------------------------
 *
 * database.c
 *	  Waiting until the database of the store exists.
 *
 * If a background worker connects to a database that does not exist, it ends
 * with a FATAL error, and the postmaster starts it again and again.  The
 * worker cannot check first, because a process can connect only once.  The
 * flusher is connected to no database, but it can read the shared catalogs.
 * So the other workers ask the flusher, and wait.  Meanwhile the flusher
 * writes one line a minute to the log.
 *
 * A waiting worker asks a new question each time, so that it never uses an
 * answer from before a DROP DATABASE.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/database.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_database.h"
#include "storage/lock.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"

#include "member/process/database.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "settings/settings.h"

#include "member/shmem/wakeup.h"
#include "util/compat.h"

/*
 * Ask the flusher whether the database exists.  Returns true also if there is
 * no answer: the flusher does not run then.
 */
static bool
ask(void)
{
	uint64		ticket = gauge_add(&member_shared->database_asked, 1);
	ClockTime	since = clock_now();

	for (;;)
	{
		bool		answered;
		bool		exists;

		SpinLockAcquire(&member_shared->mutex);
		answered = member_shared->database_answered >= ticket;
		exists = member_shared->database_exists;
		SpinLockRelease(&member_shared->mutex);
		if (answered)
			return exists;
		if (clock_exceeds(since, clock_now(), START_MAX_MS))
			return true;
		wake_procno(member_shared->flusher_procno);
		worker_pause(POLL_MS);
	}
}

/*
 * database_await() -- wait until the database pg_quorum.database exists.
 */
void
database_await(void)
{
	while (!ask())
		worker_pause(RECHECK_MS);
}

/*
 * The OID of the database of this name, or InvalidOid.  A process that is
 * connected to no database cannot use the index, so this is a sequential scan
 * of pg_database.
 */
static Oid
find_database(const char *name)
{
	Relation	rel = table_open(DatabaseRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple	tuple;
	Oid			oid = InvalidOid;

	ScanKeyInit(&key, Anum_pg_database_datname, BTEqualStrategyNumber, F_NAMEEQ,
				CStringGetDatum(name));
	scan = systable_beginscan(rel, InvalidOid, false, NULL, 1, &key);
	tuple = systable_getnext(scan);
	if (HeapTupleIsValid(tuple))
		oid = ((Form_pg_database) GETSTRUCT(tuple))->oid;
	systable_endscan(scan);
	table_close(rel, AccessShareLock);
	return oid;
}

/*
 * Is the database locked, see database_is_vacated()?  A worker that connects
 * would wait for the command, and could then end with a FATAL error.
 */
static bool
is_vacated(Oid database)
{
	LOCKTAG		tag;

	SET_LOCKTAG_OBJECT(tag, InvalidOid, DatabaseRelationId, database, 0);
	if (!pgq_try_lock(&tag, RowExclusiveLock))
		return true;
	LockRelease(&tag, RowExclusiveLock, false);
	return false;
}

/*
 * Lock pg_database for find_database().  Returns false if that is not possible
 * now: a FATAL error of the flusher would stop the raft worker too.
 */
static bool
lock_databases(void)
{
	LOCKTAG		tag;

	SET_LOCKTAG_RELATION(tag, InvalidOid, DatabaseRelationId);
	return pgq_try_lock(&tag, AccessShareLock);
}

/*
 * database_is_vacated() -- does a command such as DROP DATABASE or CREATE
 * DATABASE ... TEMPLATE need the store's database for itself at present?
 *
 * Within a transaction.  May be called by a process that is connected to no
 * database.
 */
bool
database_is_vacated(void)
{
	Oid			database = find_database(setting_database);

	return OidIsValid(database) && is_vacated(database);
}

/*
 * database_answer() -- in the flusher: answer the workers that are waiting for
 * the database, if there are any.
 */
void
database_answer(void)
{
	static ClockTime said;
	uint64		asked = gauge_get(&member_shared->database_asked);
	ClockTime	now = clock_now();
	bool		vacated = true;
	bool		exists = false;

	if (asked == member_shared->database_answered)
		return;
	StartTransactionCommand();
	if (lock_databases())
	{
		Oid			database = find_database(setting_database);

		exists = OidIsValid(database);
		vacated = exists && is_vacated(database);
	}
	CommitTransactionCommand();
	MemoryContextSwitchTo(TopMemoryContext);
	if (vacated)
		return;					/* the worker wakes us again */

	SpinLockAcquire(&member_shared->mutex);
	member_shared->database_exists = exists;
	member_shared->database_answered = asked;
	SpinLockRelease(&member_shared->mutex);
	if (exists)
		said = 0;
	else if (said == 0 || clock_exceeds(said, now, REPEAT_LOG_MS))
	{
		said = now;
		ereport(LOG,
				(errmsg("database \"%s\" does not exist; the member waits for it", setting_database),
				 errhint("Create the database and the extension in it, or set pg_quorum.database and restart.")));
	}
}
