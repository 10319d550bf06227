/*-------------------------------------------------------------------------
 *
 * serializable.c
 *	  Warns where SERIALIZABLE cannot vouch for keys and tables together.
 *
 * PostgreSQL follows the dependencies between transactions through tables, and
 * the guards follow those through keys.  Neither sees a cycle through both.
 * Guards order transactions as they commit, so such a cycle needs one that has
 * not seen a concurrent change of a table.  PostgreSQL calls that a conflict
 * out.  It may arise until the keys are written, when it is too late to fail.
 *
 * PostgreSQL does not keep the conflicts of a transaction that is READ ONLY from
 * its start: among tables alone it can be ordered at its snapshot.  For such a
 * one, each concurrent transaction that has written counts as a conflict.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/serializable.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/transam.h"
#include "catalog/pg_class.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "storage/predicate.h"
#include "storage/predicate_internals.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "transaction/internal.h"
#include "util/compat.h"

static ExecutorCheckPerms_hook_type next_check;

/* Is the transaction SERIALIZABLE, and has it used a table? */
static bool used_table = false;

/* As in predicate.c, catalogs and materialized views do not count */
static bool
has_table(List *range_table)
{
	for (int i = 0; i < list_length(range_table); i++)
	{
		RangeTblEntry *entry = list_nth(range_table, i);

		if (entry->rtekind == RTE_RELATION &&
			entry->relkind == RELKIND_RELATION &&
			entry->relid >= FirstNormalObjectId)
			return true;
	}
	return false;
}

static void
forget_tables(void *arg)
{
	used_table = false;
}

/* Unlike the executor's other hooks, this one also sees COPY */
static bool
note_tables(List *range_table PGQ_SINCE_16(List *permissions), bool report)
{
	static MemoryContextCallback at_end = {.func = forget_tables};

	if (IsolationIsSerializable() && !used_table && has_table(range_table))
	{
		used_table = true;
		MemoryContextRegisterResetCallback(TopTransactionContext, &at_end);
	}
	return next_check == NULL ||
		next_check(range_table PGQ_SINCE_16(permissions), report);
}

void
serializable_install_hook(void)
{
	next_check = ExecutorCheckPerms_hook;
	ExecutorCheckPerms_hook = note_tables;
}

/* Is there a transaction ID that had not ended when the snapshot was taken? */
static bool
has_concurrent_writer(void)
{
	return TransactionIdPrecedes(TransactionXmin, ReadNextTransactionId());
}

/* One with a transaction that can no longer commit does not count */
static bool
has_conflict_out(SERIALIZABLEXACT *own)
{
	dlist_iter	iter;
	bool		has;

	LWLockAcquire(SerializableXactHashLock, LW_SHARED);
	has = (own->flags & SXACT_FLAG_SUMMARY_CONFLICT_OUT) != 0;
	dlist_foreach(iter, pgq_conflict_list(&own->outConflicts))
	{
		RWConflict	conflict = (RWConflict)
			((char *) iter.cur - offsetof(RWConflictData, outLink));

		has |= (conflict->sxactIn->flags & SXACT_FLAG_DOOMED) == 0;
	}
	LWLockRelease(SerializableXactHashLock);
	return has;
}

void
serializable_warn_of_cycle(void)
{
	SERIALIZABLEXACT *own = ShareSerializableXact();

	if (own == InvalidSerializableXact || (own->flags & SXACT_FLAG_READ_ONLY))
	{
		if (used_table && has_concurrent_writer())
			ereport(WARNING,
					(errmsg("SERIALIZABLE does not protect keys and tables together"),
					 errdetail("This read-only transaction has used keys, and a concurrent one may have changed what it has read from a table."),
					 errhint("Without READ ONLY, PostgreSQL tracks whether that is so.")));
	}
	else if (has_conflict_out(own))
		ereport(WARNING,
				(errmsg("SERIALIZABLE does not protect keys and tables together"),
				 errdetail("This transaction has used keys, and a concurrent one has changed what it has read from a table."),
				 errhint("Read the rows with FOR SHARE, or lock the table.")));
}
