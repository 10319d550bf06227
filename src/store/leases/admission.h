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

/* Does a queue with this capacity take the permits of a key from its value? */
extern bool admission_uses_values(int64 capacity);

/*
 * The permits that a key with this value takes of the capacity.  The value is
 * not read unless admission_uses_values().
 */
extern int64 admission_permits(int64 capacity, ProtobufCBinaryData value);

/*
 * The permits that a key with this create revision and value takes ahead of
 * the key with this token.  0 unless it is older.
 */
extern int64 admission_permits_ahead(int64 capacity, int64 token,
									 int64 create_revision,
									 ProtobufCBinaryData value);

/*
 * How many permits must be freed before a key that wants "permits" is admitted,
 * if the older keys take permits_ahead together.  0 means that it is admitted.
 */
extern int64 admission_excess(int64 capacity, int64 permits_ahead,
							  int64 permits);

#endif							/* PGQ_LEASES_ADMISSION_H */
