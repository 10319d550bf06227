/*-------------------------------------------------------------------------
 *
 * changes.h
 *	  Scans of the revision index.
 *
 * The revision index lists all puts and deletions in the order in which they
 * were made.  A position in it is a revision and "sub", the number of a change
 * within that revision.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/changes.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_CHANGES_H
#define PGQ_STORE_CHANGES_H

#include "store/mvcc/encoding.h"

typedef struct ChangeScan
{
	TreeScan   *scan;
	uint8		space;
	StorePosition next;			/* all changes before it have been returned */
	StorePosition end;
} ChangeScan;

static inline bool
position_precedes(StorePosition a, StorePosition b)
{
	return a.revision < b.revision ||
		(a.revision == b.revision && a.sub < b.sub);
}

static inline StorePosition
position_max(StorePosition a, StorePosition b)
{
	return position_precedes(a, b) ? b : a;
}

/* The first position of the next revision */
static inline StorePosition
position_after(int64 revision)
{
	return (StorePosition) {revision + 1, 0};
}

static inline StorePosition
position_of(const KeyVersion *version)
{
	return (StorePosition) {version->revision, version->sub};
}

/*
 * What a change adds to the number of keys.  Before cluster version 3 the
 * index does not say which puts have created their key.
 */
static inline int
change_effect(const KeyVersion *change)
{
	return change->tombstone ? -1 : change->version == 1;
}

/*
 * Scan the changes from "from" to before "end".  changes_next() returns false
 * after the last.  It gives no values, and a change is valid until the next
 * call.
 */
extern void changes_begin(ChangeScan *changes, Relation tree, KeySet set,
						  StorePosition from, StorePosition end);
extern bool changes_next(ChangeScan *changes, KeyVersion *change);
extern void changes_end(ChangeScan *changes);

/* Sort by key, and the newest first */
extern void changes_sort(KeyVersion *changes, int n);

#endif							/* PGQ_STORE_CHANGES_H */
