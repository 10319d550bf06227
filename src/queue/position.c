/*-------------------------------------------------------------------------
 *
 * position.c
 *	  The position of a key in a queue, kept up to date by events.
 *
 * An event has the versions of its key before and after the change.  So the sum
 * of the permits ahead of a waiter stays exact without a read of the queue.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/position.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "queue/position.h"
#include "store/leases/admission.h"

int64
queue_position_excess(const QueuePosition *position)
{
	return admission_excess(position->limit, position->permits_ahead, 1);
}

/*
 * Add a version's permits, or subtract them; false if it has a say in the
 * limit
 */
static bool
count_version(QueuePosition *position, const Mvccpb__KeyValue *kv, int sign)
{
	QueueTerms	terms = admission_terms(position->ignores_capacities,
										position->capacity, kv->lease,
										kv->value);

	position->permits_ahead += sign * terms.permits;
	return terms.capacity >= position->capacity;
}

bool
queue_position_advance(QueuePosition *position, const Mvccpb__Event *event)
{
	bool		is_put = event->type == MVCCPB__EVENT__EVENT_TYPE__PUT;

	Assert(position->token != 0);

	/*
	 * The key is new, or its former version was compacted.  Then only the put
	 * of a newer key is known not to matter.
	 */
	if (event->prev_kv == NULL)
		return is_put && event->kv->create_revision > position->token;
	if (event->prev_kv->create_revision == position->token)
		return false;
	if (event->prev_kv->create_revision > position->token)
		return true;

	return count_version(position, event->prev_kv, -1) &&
		(!is_put || count_version(position, event->kv, 1));
}
