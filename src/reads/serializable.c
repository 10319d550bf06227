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
 *	  src/reads/serializable.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/predicate.h"
#include "storage/predicate_internals.h"

#include "reads/internal.h"
#include "compat.h"

static bool
has_conflict_out(void)
{
	SERIALIZABLEXACT *own = ShareSerializableXact();
	bool		has;

	if (own == InvalidSerializableXact)
		return false;
	LWLockAcquire(SerializableXactHashLock, LW_SHARED);
	has = !pgq_conflicts_are_empty(&own->outConflicts) ||
		(own->flags & SXACT_FLAG_SUMMARY_CONFLICT_OUT) != 0;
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
