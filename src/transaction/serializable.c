/*-------------------------------------------------------------------------
 *
 * serializable.c
 *	  Prevents cycles of dependencies that pass through keys and tables.
 *
 * PostgreSQL follows the dependencies between transactions through tables, and
 * the guards follow those through keys.  Neither sees a cycle through both.
 * Guards order transactions as they commit, so such a cycle needs one that has
 * not seen a concurrent change of a table.  PostgreSQL calls that a conflict
 * out, and orders the transaction before that change.  So with a conflict out:
 *
 * - A transaction must not write keys, since whoever has read them earlier may
 *   have seen the change.
 * - The keys that it has read must be as old as the snapshot of its tables.
 *
 * A conflict can also arise while the keys are on their way, when it is too
 * late to fail.  Then the transaction that has changed the table waits, and so
 * comes second.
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
#include "lib/ilist.h"
#include "storage/predicate.h"
#include "storage/predicate_internals.h"
#include "utils/snapmgr.h"

#include "transaction/internal.h"
#include "transaction/local_commit.h"
#include "util/compat.h"
#include "util/reason.h"

/* Is there a transaction ID that had not ended when the snapshot was taken? */
static bool
has_concurrent_writer(void)
{
	return TransactionIdPrecedes(TransactionXmin, ReadNextTransactionId());
}

/* One with a transaction that can no longer commit does not count */
static bool
has_conflict_out(void)
{
	SERIALIZABLEXACT *own = ShareSerializableXact();
	dlist_iter	iter;
	bool		has;

	if (own == InvalidSerializableXact || (own->flags & SXACT_FLAG_READ_ONLY))
		return has_concurrent_writer();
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

/* Is a transaction committing that has not seen a change of this one? */
static bool
has_committing_reader(void)
{
	SERIALIZABLEXACT *own = ShareSerializableXact();
	dlist_iter	iter;
	bool		has = false;

	if (own == InvalidSerializableXact)
		return false;
	LWLockAcquire(SerializableXactHashLock, LW_SHARED);
	dlist_foreach(iter, pgq_conflict_list(&own->inConflicts))
	{
		RWConflict	conflict = (RWConflict)
			((char *) iter.cur - offsetof(RWConflictData, inLink));

		has |= (conflict->sxactOut->flags &
				(SXACT_FLAG_PREPARED | SXACT_FLAG_COMMITTED)) ==
			SXACT_FLAG_PREPARED;
	}
	LWLockRelease(SerializableXactHashLock);
	return has;
}

static void
raise_cycle(const char *detail)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errreason("keys_changed"),
			 errmsg("could not serialize access due to dependencies among tables and keys"),
			 errdetail_internal("%s", detail),
			 errhint("Run the transaction again.")));
}

void
serializable_check_write(void)
{
	if (snapshot_serializes_tables() && has_conflict_out())
		raise_cycle("This transaction writes keys, and a concurrent one has changed what it has read from a table.");
}

static void
before_commit(XactEvent event, void *arg)
{
	if ((event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE) ||
		!snapshot_serializes_tables())
		return;
	if (TransactionIdIsValid(GetTopTransactionIdIfAny()) &&
		has_committing_reader())
		local_commit_await();
	if (read_set.reads != NIL && has_conflict_out() && snapshot_may_be_ahead())
		raise_cycle("Both rows and keys that this transaction has read may have been changed by concurrent ones.");
}

/* The newest callback is called first, so before those that check the keys */
void
serializable_watch_commit(void)
{
	static bool is_registered = false;

	if (!is_registered)
		RegisterXactCallback(before_commit, NULL);
	is_registered = true;
}
