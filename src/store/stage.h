/*-------------------------------------------------------------------------
 *
 * stage.h
 *	  A transaction that comes in several commands.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/stage.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_STAGE_H
#define PGQ_STORE_STAGE_H

#include "store/store_int.h"

extern StoreError validate_txn_part(const Quorum__Command *command);
extern StoreError apply_txn_part(Store *store, const Quorum__Command *command,
								 Quorum__Result *result);

/* In a batch, remove the stage with all that it has written */
extern void stage_remove(Store *store);

/* Before a batch uses or skips a revision; the staged versions would show */
static inline void
stage_yield(Store *store, int64 revision)
{
	if (unlikely(store->meta->stage != NULL) && !store->trial &&
		revision >= store->meta->stage->revision)
		stage_remove(store);
}

/*
 * Outside of a batch, remove some versions of a stage that was given up.
 * Returns true while there may be more.
 */
extern bool stage_collect_garbage(Store *store, Relation tree);

#endif							/* PGQ_STORE_STAGE_H */
