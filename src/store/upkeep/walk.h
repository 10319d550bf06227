/*-------------------------------------------------------------------------
 *
 * walk.h
 *	  A walk through all versions, in steps between which the store changes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/walk.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_UPKEEP_WALK_H
#define PGQ_STORE_UPKEEP_WALK_H

#include "store/mvcc/versions.h"
#include "store/writer.h"

typedef struct Walk
{
	/* the last version that was visited; of length 0 at first */
	TreeKey		passed;
	char		passed_data[TREE_MAX_KEY_BYTES];
	TreeAhead	ahead;
	TreeAhead	archive_ahead;
} Walk;

/* During the call, Walk.passed is the version before the item */
typedef void (*WalkVisit) (VersionScan *scan, const TreeItem *item, void *arg);

extern void walk_begin(Walk *walk);

/* Visit at most so many versions, outside of a batch; as store_compact_slice() */
extern StoreCompaction walk_step(Walk *walk, Relation tree, KeySet set,
								 int versions, WalkVisit visit, void *arg);

static inline bool
walk_has_passed(const Walk *walk, const TreeKey *key)
{
	return walk->passed.len > 0 && tree_key_compare(key, &walk->passed) <= 0;
}

#endif							/* PGQ_STORE_UPKEEP_WALK_H */
