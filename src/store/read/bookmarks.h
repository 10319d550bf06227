/*-------------------------------------------------------------------------
 *
 * bookmarks.h
 *	  How many keys were left after the last pages that this process read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/bookmarks.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_BOOKMARKS_H
#define PGQ_STORE_BOOKMARKS_H

#include "store/mvcc/view.h"

/* "rest" begins with the first key that a page did not have */
extern void bookmark_set(const StoreView *view, int64 revision,
						 const KeyRange *rest, int64 count);

/* The count, or -1.  A bookmark serves once. */
extern int64 bookmark_take(const StoreView *view, int64 revision,
						   const KeyRange *rest);

#endif							/* PGQ_STORE_BOOKMARKS_H */
