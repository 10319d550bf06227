/*-------------------------------------------------------------------------
 *
 * key_sets.h
 *	  Sets of keyspaces that are not in use.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/key_sets.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_KEY_SETS_H
#define PGQ_STORE_KEY_SETS_H

#include "store/store_int.h"

/* Within a batch: an empty set for an import.  Empties one if there is none. */
extern KeySet key_set_find_empty(Store *store);

/*
 * Outside a batch: remove items of unused sets.  True while there may be more.
 */
extern bool key_sets_collect_garbage(Store *store, Relation tree,
									 int max_items);

#endif							/* PGQ_STORE_KEY_SETS_H */
