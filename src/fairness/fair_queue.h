/*-------------------------------------------------------------------------
 *
 * fair_queue.h
 *	  A queue in which applications, and the connections of each, take turns.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/fairness/fair_queue.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FAIRNESS_FAIR_QUEUE_H
#define PGQ_FAIRNESS_FAIR_QUEUE_H

#include "lib/ilist.h"

typedef struct FairQueue FairQueue;

/* Part of whatever waits.  Its owner sets the first three before it does. */
typedef struct FairItem
{
	uint32		application;	/* these two are only compared */
	uint64		connection;
	int64		cost;			/* above 0, in any unit */

	struct FairLane *lane;		/* NULL if it does not wait */
	dlist_node	node;
} FairItem;

/* In the current memory context */
extern FairQueue *fair_queue_create(void);

/* Add an item behind the others of its connection */
extern void fair_queue_add(FairQueue *queue, FairItem *item);

/* The item whose turn it is, or NULL if there is none.  It is not removed. */
extern FairItem *fair_queue_first(FairQueue *queue);

/* Remove that item, and charge its connection and application with the cost */
extern void fair_queue_take(FairQueue *queue, FairItem *item);

/* Remove any item, free of charge */
extern void fair_queue_remove(FairQueue *queue, FairItem *item);

/* Does an item wait that has the same application and connection as this one? */
extern bool fair_queue_has_lane(FairQueue *queue, const FairItem *item);

static inline bool
fair_item_waits(const FairItem *item)
{
	return item->lane != NULL;
}

#endif							/* PGQ_FAIRNESS_FAIR_QUEUE_H */
