/*-------------------------------------------------------------------------
 *
 * count.h
 *	  Counts the keys of a range without reading them all.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/count.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_COUNT_H
#define PGQ_STORE_COUNT_H

#include "store/mvcc/tallies.h"
#include "store/mvcc/view.h"

/*
 * So many keys are counted faster one by one.  It is a variable so that tests
 * can lower it.
 */
extern int	store_few_keys;

/*
 * reader: the number of keys between two bounds at a revision.  -1 if the
 * tallies cannot tell it soon: then the caller must scan.
 */
extern int64 count_keys(const StoreView *view, int64 revision, Bound lower,
						Bound upper);

#endif							/* PGQ_STORE_COUNT_H */
