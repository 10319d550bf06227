/*-------------------------------------------------------------------------
 *
 * sweep.h
 *	  Removes the times and authors of revisions that have left nothing.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/provenance/sweep.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_PROVENANCE_SWEEP_H
#define PGQ_STORE_PROVENANCE_SWEEP_H

#include "store/store_int.h"

/* No sweep is for fewer revisions.  A variable so that tests can lower it. */
extern int	store_sweep_revisions;

/* Do a part of a sweep, if one is due; as store_compact_slice() */
extern StoreCompaction sweep_step(Store *store, Relation tree, int max_items);

#endif							/* PGQ_STORE_PROVENANCE_SWEEP_H */
