/*-------------------------------------------------------------------------
 *
 * row_lock_cycle.c
 *	  Deadlocks that pass through row locks and PostgreSQL's own locks.
 *
 * PostgreSQL does not know who waits for a row of quorum.keys, and the leader
 * does not know who waits for a table.  A cycle with both kinds of waits has, on
 * some server, a holder of row locks that waits in PostgreSQL for a session that
 * waits for a row lock.  That session gives way.  It cannot see the rest of the
 * cycle, so it does that without one too.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_lock_cycle.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_extension.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "storage/lock.h"
#include "utils/array.h"
#include "utils/fmgrprotos.h"
#include "utils/memutils.h"

#include "member/rows/row_lock_cycle.h"

/* No extension has this OID, and transaction/local_commit.c has number 0 */
static LOCKTAG
holder_tag(void)
{
	LOCKTAG		tag;

	SET_LOCKTAG_OBJECT(tag, InvalidOid, ExtensionRelationId, InvalidOid, 1);
	return tag;
}

void
row_lock_cycle_note_holder(void)
{
	LOCKTAG		tag = holder_tag();

	(void) LockAcquire(&tag, AccessShareLock, false, false);
}

/* The processes that have row locks, and wait for a lock of PostgreSQL */
static List *
waiting_holders(void)
{
	LOCKTAG		tag = holder_tag();
	LockData   *data = GetLockStatusData();
	List	   *holders = NIL;
	List	   *waiters = NIL;

	for (int i = 0; i < data->nelements; i++)
	{
		const LockInstanceData *lock = &data->locks[i];

		if (memcmp(&lock->locktag, &tag, sizeof(tag)) == 0)
			holders = lappend_int(holders, lock->leaderPid);
		if (lock->waitLockMode != NoLock)
			waiters = lappend_int(waiters, lock->leaderPid);
	}
	return list_intersection_int(holders, waiters);
}

static List *
add_blockers(List *pids, int pid)
{
	Datum		result = DirectFunctionCall1(pg_blocking_pids,
											 Int32GetDatum(pid));
	Datum	   *blockers;
	int			count;

	deconstruct_array(DatumGetArrayTypeP(result), INT4OID, sizeof(int32), true,
					  TYPALIGN_INT, &blockers, NULL, &count);
	for (int i = 0; i < count; i++)
		pids = list_append_unique_int(pids, DatumGetInt32(blockers[i]));
	return pids;
}

static bool
holder_waits_for_me(void)
{
	List	   *pids = waiting_holders();

	for (int i = 0; i < list_length(pids); i++)
		pids = add_blockers(pids, list_nth_int(pids, i));
	return list_member_int(pids, MyProcPid);
}

void
row_lock_cycle_give_way(void)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum deadlock check",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	bool		is_awaited = holder_waits_for_me();

	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
	if (is_awaited)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_DEADLOCK_DETECTED),
				 errmsg("row of quorum.keys was not locked, because a transaction with such locks waits for this one"),
				 errhint("Run the transaction again.  Lock the rows of quorum.keys before those of tables.")));
}
