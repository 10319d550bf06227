/*-------------------------------------------------------------------------
 *
 * admission.c
 *	  The rule that says which keys of a queue hold a lock or a semaphore.
 *
 * The keys of a queue are ordered by create revision.  A key is admitted if its
 * permits and those of all older keys fit into the capacity.
 *
 * All of src/queue decides by these functions.  They are in this lower layer
 * because the state machine needs them too, for a deletion that applies only
 * while its key waits.  Members of different releases apply the same log, so
 * the results must not change without a new cluster version.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/admission.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/leases/admission.h"

bool
admission_uses_values(int64 capacity)
{
	/* the value of a lock's or an election's key is the client's own */
	return capacity > 1;
}

int64
admission_permits(int64 capacity, ProtobufCBinaryData value)
{
	if (!admission_uses_values(capacity))
		return 1;
	return store_queue_permits((const char *) value.data, value.len);
}

int64
admission_permits_ahead(int64 capacity, int64 token, int64 create_revision,
						ProtobufCBinaryData value)
{
	if (create_revision >= token)
		return 0;
	return admission_permits(capacity, value);
}

int64
admission_excess(int64 capacity, int64 permits_ahead, int64 permits)
{
	Assert(capacity >= 1 && permits >= 1);
	return Max(permits_ahead + permits - capacity, 0);
}
