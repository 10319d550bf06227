/*-------------------------------------------------------------------------
 *
 * counter.h
 *	  Increments and sequential keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/counter.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_COUNTER_H
#define PGQ_STORE_COUNTER_H

#include "store/store_int.h"

/* Maximum number of digits of a revision */
#define SEQUENTIAL_DIGITS		19

extern StoreError validate_put_sequential(const Quorum__PutSequentialRequest *request,
										  size_t max_key);
extern StoreError apply_increment(Store *store,
								  const Quorum__IncrementRequest *request,
								  Quorum__Result *result);
extern StoreError apply_put_sequential(Store *store,
									   const Quorum__PutSequentialRequest *request,
									   Quorum__Result *result);

#endif							/* PGQ_STORE_COUNTER_H */
