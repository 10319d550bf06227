/*-------------------------------------------------------------------------
 *
 * guarded.h
 *	  Writes that depend on the reads of their transaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/commit/guarded.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_GUARDED_H
#define PGQ_SQL_GUARDED_H

#include "transaction/snapshot.h"
#include "sql/sql.h"

/*
 * sql_try_execute(); STORE_GUARD_FAILED unless the reads of the transaction and
 * the further ones hold when the command is applied
 */
extern Quorum__Result *guarded_write(Quorum__Command *command,
									 List *further_reads);

/* The same for member_execute_permitted(), at the commit */
extern Quorum__Result *guarded_commit(Quorum__Command *command);

/* ERROR 40001 unless the reads hold now; linearizable */
extern void guarded_check(void);

/* Do they hold in this member's state? */
extern bool guarded_reads_hold(void);

/*
 * sql_begin_bounded_read() for a read at the revision "snapshot", which needs
 * no read barrier unless it is 0 or this member is behind
 */
extern Relation guarded_begin_read(int64 snapshot, bool serializable,
								   int64 max_staleness);

/* After that read: raise its error, if any, or that of snapshot_verify() */
extern void guarded_check_read(int64 snapshot, StoreError error,
							   int64 revision, int64 compacted);

/*
 * Above READ COMMITTED, a pending command finds the newest state, which must be
 * that of the snapshot.  Call the first before it is tried out, and the second
 * afterwards: ERROR 40001 if one of its keys has changed since.
 */
extern int64 guarded_take_snapshot(void);
extern void guarded_note_command(const Quorum__Command *command,
								 int64 snapshot);

/* A ChangeFinder, on a member and on a proxy */
extern List *guarded_find_changes(const List *revisions);

#endif							/* PGQ_SQL_GUARDED_H */
