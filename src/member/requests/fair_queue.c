/*-------------------------------------------------------------------------
 *
 * fair_queue.c
 *	  The queue in which the gateway's requests wait for a slot.
 *
 * Each client that has requests here has a lane, in which they keep their
 * order.  The lanes take turns, and each may spend the same cost in a round.
 *
 * A request is paid for afterwards, and a lane in debt misses turns ("surplus
 * round robin").  If it had to save up first, a single large request would wait
 * for many rounds of small ones.
 *
 * When the queue is full, the largest lane loses its last request.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/fair_queue.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/pairingheap.h"
#include "utils/hsearch.h"

#include "member/requests/fair_queue.h"
#include "store/command.h"

/* Bytes for all requests.  The minimum for each one limits their number. */
#define QUEUE_ROOM			((Size) 256 * 1024 * 1024)
#define MIN_ROOM			(QUEUE_ROOM / 65536)

/* What a lane may spend in a round: about 30 small commands */
#define ROUND_COST			(32 * STORE_WRITE_COST)

typedef struct FairLane
{
	const void *client;			/* hash key */
	dlist_head	items;			/* never empty */
	Size		room;			/* of all items */
	int64		credit;			/* what it may still spend in this round */
	dlist_node	turn_node;
	pairingheap_node room_node;
} FairLane;

struct FairQueue
{
	HTAB	   *lanes;
	pairingheap by_room;		/* all lanes, the largest first */
	dlist_head	turns;			/* NULL's is never charged, and stays first */
	Size		room;
	Size		used_room;
};

static int
compare_room(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	Size		x = pairingheap_const_container(FairLane, room_node, a)->room;
	Size		y = pairingheap_const_container(FairLane, room_node, b)->room;

	return x < y ? -1 : x > y ? 1 : 0;
}

static Size
room_for(Size len)
{
	return Max(len, MIN_ROOM);
}

FairQueue *
fair_queue_create(void)
{
	FairQueue  *queue = palloc0(sizeof(FairQueue));
	HASHCTL		control = {.keysize = sizeof(const void *),
		.entrysize = sizeof(FairLane), .hcxt = CurrentMemoryContext};

	queue->lanes = hash_create("pg_quorum lanes", 64, &control,
							   HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	queue->by_room.ph_compare = compare_room;
	dlist_init(&queue->turns);
	queue->room = QUEUE_ROOM;
	return queue;
}

void
fair_queue_limit(FairQueue *queue, Size room)
{
	queue->room = Min(room, QUEUE_ROOM);
}

bool
fair_queue_has_room(FairQueue *queue, Size len)
{
	return queue->used_room == 0 ||
		queue->used_room + room_for(len) <= queue->room;
}

FairItem *
fair_queue_victim(FairQueue *queue, const void *client, Size len)
{
	FairLane   *own = hash_search(queue->lanes, &client, HASH_FIND, NULL);
	FairLane   *largest;

	if (pairingheap_is_empty(&queue->by_room))
		return NULL;
	largest = pairingheap_container(FairLane, room_node,
									pairingheap_first(&queue->by_room));
	if (largest->room <= (own != NULL ? own->room : 0) + room_for(len))
		return NULL;
	return dlist_tail_element(FairItem, node, &largest->items);
}

void
fair_queue_add(FairQueue *queue, FairItem *item, const void *client, Size len,
			   bool in_front)
{
	bool		found;
	FairLane   *lane = hash_search(queue->lanes, &client, HASH_ENTER, &found);

	if (found)
		pairingheap_remove(&queue->by_room, &lane->room_node);
	else
	{
		dlist_init(&lane->items);
		lane->room = 0;
		lane->credit = ROUND_COST;
		if (client == NULL)
			dlist_push_head(&queue->turns, &lane->turn_node);
		else
			dlist_push_tail(&queue->turns, &lane->turn_node);
	}
	item->lane = lane;
	item->room = room_for(len);
	if (in_front)
		dlist_push_head(&lane->items, &item->node);
	else
		dlist_push_tail(&lane->items, &item->node);
	queue->used_room += item->room;
	lane->room += item->room;
	pairingheap_add(&queue->by_room, &lane->room_node);
}

FairItem *
fair_queue_next(FairQueue *queue)
{
	while (!dlist_is_empty(&queue->turns))
	{
		FairLane   *lane = dlist_head_element(FairLane, turn_node,
											  &queue->turns);

		if (lane->credit > 0)
			return dlist_head_element(FairItem, node, &lane->items);
		lane->credit += ROUND_COST;
		dlist_move_tail(&queue->turns, &lane->turn_node);
	}
	return NULL;
}

void
fair_queue_remove(FairQueue *queue, FairItem *item, int cost)
{
	FairLane   *lane = item->lane;

	item->lane = NULL;
	dlist_delete(&item->node);
	queue->used_room -= item->room;
	pairingheap_remove(&queue->by_room, &lane->room_node);
	if (dlist_is_empty(&lane->items))
	{
		dlist_delete(&lane->turn_node);
		(void) hash_search(queue->lanes, &lane->client, HASH_REMOVE, NULL);
		return;
	}
	lane->room -= item->room;
	pairingheap_add(&queue->by_room, &lane->room_node);
	if (lane->client != NULL)
		lane->credit -= cost;
}
