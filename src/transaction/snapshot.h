/*-------------------------------------------------------------------------
 *
 * snapshot.h
 *	  The revision that a transaction above READ COMMITTED reads.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/snapshot.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TRANSACTION_SNAPSHOT_H
#define PGQ_TRANSACTION_SNAPSHOT_H

#include "fmgr.h"

#include "transaction/reads.h"

/*
 * A new list of Reads that cover the keys which were changed in these
 * Quorum__Revisions
 */
typedef List *(*ChangeFinder) (const List *revisions);

/* In _PG_init() */
extern void snapshot_install_hook(ChangeFinder finder);

/* Has this transaction, or the proxy's that it serves, one snapshot? */
static inline bool
snapshot_is_needed(void)
{
	return unlikely(IsolationUsesXactSnapshot() ||
					(reads_in_use() && reads_current()->repeatable));
}

/*
 * The revision for the next read.  0 stands for the newest one, which must be
 * passed to snapshot_keep() afterwards.
 */
extern int64 snapshot_revision(void);

/* The same for the call of a function that returns what it reads */
extern int64 snapshot_revision_for(FunctionCallInfo fcinfo);

/* Begin the snapshot at this revision, if one is needed and none exists */
extern void snapshot_keep(int64 revision);

/* Let the next read begin a new one, with all that has been written by now */
extern void snapshot_release(void);

/*
 * Call this after reads were noted, and before the client gets their results.
 * ERROR 40001 if they show the keys of a transaction without its rows.
 */
extern void snapshot_verify(void);

/* Is the transaction SERIALIZABLE, and has it used a table? */
extern bool snapshot_serializes_tables(void);

#endif							/* PGQ_TRANSACTION_SNAPSHOT_H */
