/*-------------------------------------------------------------------------
 *
 * diff.h
 *	  What must change to take a prefix back to an earlier state.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/history/diff.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_HISTORY_DIFF_H
#define PGQ_SQL_HISTORY_DIFF_H

#include "sql/history/state.h"

typedef struct Diff
{
	int64		revision;		/* of the present state */
	State	   *present;
	State	   *wanted;
} Diff;

/* From the arguments (prefix, revision, source, as_of) */
extern Diff diff_of_arguments(FunctionCallInfo fcinfo);

/* Gets a key as it is, and as it shall be; NULL where it does not exist */
typedef void (*DiffVisit) (const StateKey *present, const StateKey *wanted, void *arg);

/* Is it a difference that stays, since the key has a lease in one of the states? */
static inline bool
diff_is_skipped(const StateKey *present, const StateKey *wanted)
{
	return present != NULL && wanted != NULL && present->is_leased != wanted->is_leased;
}

/* Visit the differences in the order of their keys.  ERROR if no state has a key. */
extern void diff_run(const Diff *diff, DiffVisit visit, void *arg);

#endif							/* PGQ_SQL_HISTORY_DIFF_H */
