/*-------------------------------------------------------------------------
 *
 * admission.h
 *	  The rule that says which keys of a queue hold a lock or a semaphore.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/admission.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LEASES_ADMISSION_H
#define PGQ_LEASES_ADMISSION_H

#include "store/store.h"

/* The capacity of a caller that learns its own from a key */
#define ADMISSION_ANY_CAPACITY	PG_INT64_MAX

/*
 * The parts of the values that name a capacity: a holder's, whose lease is its
 * own, and that of a session in a semaphore.  Both are JSON objects.
 */
#define ADMISSION_BEFORE_HOLDER		"{\"holder\": "
#define ADMISSION_BEFORE_PERMITS	"{\"permits\": "
#define ADMISSION_BEFORE_CAPACITY	", \"capacity\": "

/* What a key asks of its queue */
typedef struct QueueTerms
{
	int64		permits;		/* it takes so many */
	int64		capacity;		/* and all holders together at most so many */
} QueueTerms;

/* The terms that a key names.  Unless it is a semaphore's, both are 1. */
extern QueueTerms admission_named_terms(int64 lease, ProtobufCBinaryData value);

/* Must a caller with this capacity read the values of the other keys? */
extern bool admission_uses_values(int64 capacity);

/*
 * The terms of a key that count for a caller with this capacity.  The value is
 * not read unless admission_uses_values().  For ignores_capacities, see
 * EntryRules.
 */
extern QueueTerms admission_terms(bool ignores_capacities, int64 capacity,
								  int64 lease, ProtobufCBinaryData value);

/*
 * How many permits must be freed before a key that wants "permits" is admitted,
 * if the older keys take permits_ahead together.  0 means that it is admitted.
 * "limit" is the least capacity of the key and the older ones.
 */
extern int64 admission_excess(int64 limit, int64 permits_ahead, int64 permits);

#endif							/* PGQ_LEASES_ADMISSION_H */
