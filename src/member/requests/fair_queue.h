/*-------------------------------------------------------------------------
 *
 * fair_queue.h
 *	  The queue in which the gateway's requests wait for a slot.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/fair_queue.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_FAIR_QUEUE_H
#define PGQ_MEMBER_FAIR_QUEUE_H

#include "lib/ilist.h"

typedef struct FairQueue FairQueue;

/* Part of a request that waits */
typedef struct FairItem
{
	dlist_node	node;
	struct FairLane *lane;		/* NULL if it does not wait */
	Size		room;
} FairItem;

/* In the current memory context */
extern FairQueue *fair_queue_create(void);

/* Give the queue fewer bytes than the most that it has at first */
extern void fair_queue_limit(FairQueue *queue, Size room);

/* Is there room for a request of len bytes? */
extern bool fair_queue_has_room(FairQueue *queue, Size len);

/*
 * The item that has to make room for a request of len bytes.  NULL if no other
 * client has more in the queue than this one would have.
 */
extern FairItem *fair_queue_victim(FairQueue *queue, const void *client,
								   Size len);

/*
 * Add a request of len bytes, behind the others of its client or in front of
 * them.  client is only compared; the requests of NULL go before all others.
 */
extern void fair_queue_add(FairQueue *queue, FairItem *item, const void *client,
						   Size len, bool in_front);

/* The item whose turn it is, or NULL if there is none.  It is not removed. */
extern FairItem *fair_queue_next(FairQueue *queue);

/*
 * Remove any item, and charge its client with cost (StoreCost.work).  That is 0
 * for a request that will not be carried out.
 */
extern void fair_queue_remove(FairQueue *queue, FairItem *item, int cost);

#endif							/* PGQ_MEMBER_FAIR_QUEUE_H */
