/*-------------------------------------------------------------------------
 *
 * versions.h
 *	  The versions of keys, whether they are archived or not.
 *
 * These functions are like those of tree.h.  They take and return keys of
 * SPACE_KEY, and end where that ends.
 *
 * "since" is the oldest revision whose state the caller needs.  Versions that
 * were superseded by then may be missing, and so may tombstones up to it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/versions.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_VERSIONS_H
#define PGQ_STORE_VERSIONS_H

#include "store/mvcc/encoding.h"

/* Values of "since"; only the writer can be sure that it reads the present */
#define VERSIONS_ALL		0
#define VERSIONS_PRESENT	PG_INT64_MAX

typedef struct VersionScan VersionScan;

/* The first version at or after *key, if it is one of the same user key */
extern bool versions_lookup(Relation tree, const TreeKey *key, int64 since,
							uint32 max_value, TreeItem *item);

/* If within is not NULL, the caller needs no key outside of that range */
extern VersionScan *versions_begin(Relation tree, KeySet set, int64 since,
								   const KeyRange *within);
extern void versions_seek(VersionScan *scan, const TreeKey *key);
extern void versions_skip(VersionScan *scan, const TreeKey *key);
extern bool versions_next(VersionScan *scan, TreeItem *item);

/* A later version on the current leaf; archived ones may come before it */
extern bool versions_peek(VersionScan *scan, int ahead, TreeItem *item);
extern bool versions_last_is_archived(const VersionScan *scan);
extern bool versions_find(VersionScan *scan, const TreeKey *key,
						  TreeItem *item);
extern bool versions_head(VersionScan *scan, uint32 max_value, TreeItem *item);
extern void versions_prefetch_value(VersionScan *scan);
extern void versions_end(VersionScan *scan);

static inline bool
versions_value(VersionScan *scan, TreeItem *item)
{
	return versions_head(scan, PG_UINT32_MAX, item);
}

#endif							/* PGQ_STORE_VERSIONS_H */
