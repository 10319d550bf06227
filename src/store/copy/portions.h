/*-------------------------------------------------------------------------
 *
 * portions.h
 *	  The portions of an import: its chunks, kept in the tree until it ends.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/portions.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_PORTIONS_H
#define PGQ_STORE_PORTIONS_H

#include "store/copy/copy.h"
#include "store/store_int.h"

extern void portion_keep(Store *store, uint64 number, const void *data,
						 uint32 len);
extern Quorum__CopyChunk *portion_read(Store *store, uint64 number);
extern void portions_write(Store *store, ChangeSlice *slice);
extern bool portions_remove_ended(Store *store, Relation tree);

#endif							/* PGQ_STORE_PORTIONS_H */
