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
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/serializable.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/ilist.h"
#include "storage/predicate.h"
#include "storage/predicate_internals.h"

#include "transaction/internal.h"
#include "util/compat.h"

/* One with a transaction that can no longer commit does not count */
static bool
has_conflict_out(void)
{
	SERIALIZABLEXACT *own = ShareSerializableXact();
	dlist_iter	iter;
	bool		has;

	if (own == InvalidSerializableXact)
		return false;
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
	if (has_conflict_out())
		ereport(WARNING,
				(errmsg("SERIALIZABLE does not protect keys and tables together"),
				 errdetail("This transaction has used keys, and a concurrent one has changed what it has read from a table."),
				 errhint("Read the rows with FOR SHARE, or lock the table.")));
}
