/*-------------------------------------------------------------------------
 *
 * gauge.h
 *	  A number in shared memory that can be read without a lock.
 *
 * A reader gets a value that the gauge has had, though maybe not the latest.
 * It says nothing about other memory: what belongs together needs a lock.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/lockfree/gauge.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOCKFREE_GAUGE_H
#define PGQ_LOCKFREE_GAUGE_H

#include "port/atomics.h"

typedef struct Gauge
{
	pg_atomic_uint64 value;
} Gauge;

static inline void
gauge_init(Gauge *gauge, uint64 value)
{
	pg_atomic_init_u64(&gauge->value, value);
}

static inline uint64
gauge_get(Gauge *gauge)
{
	return pg_atomic_read_u64(&gauge->value);
}

static inline void
gauge_set(Gauge *gauge, uint64 value)
{
	pg_atomic_write_u64(&gauge->value, value);
}

/* Many processes may add at once.  Returns the sum */
static inline uint64
gauge_add(Gauge *gauge, int64 amount)
{
	return pg_atomic_add_fetch_u64(&gauge->value, amount);
}

#endif							/* PGQ_LOCKFREE_GAUGE_H */
