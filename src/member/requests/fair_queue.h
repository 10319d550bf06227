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

/* Part of a request that waits.  The fields are private to fair_queue.c. */
typedef struct FairItem
{
	dlist_node	node;
	struct FairLane *lane;
	Size		room;
} FairItem;

/* Create the queue of this process, in this memory context */
extern void fair_queue_init(MemoryContext context);

/* Is there room for a request of len bytes? */
extern bool fair_queue_has_room(Size len);

/*
 * The item that has to make room for a request of len bytes.  NULL if no other
 * client has more in the queue than this one would have.
 */
extern FairItem *fair_queue_victim(const void *client, Size len);

/*
 * Add a request of len bytes, behind the others of its client or in front of
 * them.  client is only compared; the requests of NULL go before all others.
 */
extern void fair_queue_add(FairItem *item, const void *client, Size len,
						   bool in_front);

/* The item whose turn it is, or NULL if there is none.  It is not removed. */
extern FairItem *fair_queue_next(void);

/*
 * Remove any item, and charge its client with cost, in bytes.  That is 0 for a
 * request that will not be carried out.
 */
extern void fair_queue_remove(FairItem *item, Size cost);

#endif							/* PGQ_MEMBER_FAIR_QUEUE_H */
