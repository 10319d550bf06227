/*-------------------------------------------------------------------------
 *
 * counter.h
 *	  Increments.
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

extern StoreError apply_increment(Store *store,
								  const Quorum__IncrementRequest *request,
								  Quorum__Result *result);

#endif							/* PGQ_STORE_COUNTER_H */
