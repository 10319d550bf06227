/*-------------------------------------------------------------------------
 *
 * position.h
 *	  The position of a key in a queue, kept up to date by events.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/position.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_QUEUE_POSITION_H
#define PGQ_QUEUE_POSITION_H

#include "store/store.h"

/* Of a key that wants one permit */
typedef struct QueuePosition
{
	int64		token;			/* create revision of the key */
	int64		capacity;
	int64		limit;			/* the least of that and of the older keys' */
	int64		permits_ahead;	/* of all older keys */
	bool		ignores_capacities; /* see EntryRules */
} QueuePosition;

/* How many permits must be freed before the key is admitted; 0 if it is */
extern int64 queue_position_excess(const QueuePosition *position);

/*
 * Account for the next event of the queue, which must have been read with
 * prev_kv.  Returns false if the event may concern the key itself, or change
 * the limit.  The position is useless then, and the queue must be read again.
 */
extern bool queue_position_advance(QueuePosition *position,
								   const Mvccpb__Event *event);

#endif							/* PGQ_QUEUE_POSITION_H */
