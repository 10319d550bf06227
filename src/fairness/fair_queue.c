/*-------------------------------------------------------------------------
 *
 * fair_queue.c
 *	  A queue in which applications, and the connections of each, take turns.
 *
 * This is self-clocked fair queueing (Golestani, 1994), on two levels.  Each
 * connection that has items is a lane.  The lanes of an application are the
 * children of a lane of that application, and these are the children of the
 * root.
 *
 * A lane's clock counts the cost that each of its children has been served.  A
 * child is due when that clock has advanced by the cost of its next item, and
 * the child that is due first goes first.  So those that wait get the same cost,
 * and a cheap item passes expensive ones.  An item is paid for by waiting, so a
 * lane that runs empty leaves no debt, and can be forgotten.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/fairness/fair_queue.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/pairingheap.h"
#include "utils/hsearch.h"

#include "fairness/fair_queue.h"

typedef struct LaneKey
{
	uint64		connection;
	uint32		application;
	uint32		is_connection;	/* else the lane of an application */
} LaneKey;

typedef struct FairLane
{
	LaneKey		key;
	struct FairLane *parent;
	pairingheap_node node;		/* among the children of the parent */
	int64		start;			/* on the parent's clock */
	int64		due;			/* start, plus the cost of the next item */
	uint64		arrival;		/* decides between lanes that are equally due */

	dlist_head	items;			/* of a connection */
	pairingheap children;		/* of the others */
	int64		clock;
} FairLane;

struct FairQueue
{
	HTAB	   *lanes;
	FairLane	root;
	uint64		arrivals;
};

static int
compare_due(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	const FairLane *x = pairingheap_const_container(FairLane, node, a);
	const FairLane *y = pairingheap_const_container(FairLane, node, b);

	if (x->due != y->due)
		return x->due < y->due ? 1 : -1;
	return x->arrival < y->arrival ? 1 : -1;
}

FairQueue *
fair_queue_create(void)
{
	FairQueue  *queue = palloc0(sizeof(FairQueue));
	HASHCTL		control = {.keysize = sizeof(LaneKey),
		.entrysize = sizeof(FairLane), .hcxt = CurrentMemoryContext};

	queue->lanes = hash_create("pg_quorum lanes", 64, &control,
							   HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	queue->root.children.ph_compare = compare_due;
	return queue;
}

/* NULL if the lane is empty */
static FairItem *
next_item(FairLane *lane)
{
	while (!pairingheap_is_empty(&lane->children))
		lane = pairingheap_container(FairLane, node,
									 pairingheap_first(&lane->children));
	return dlist_is_empty(&lane->items) ? NULL :
		dlist_head_element(FairItem, node, &lane->items);
}

static LaneKey
connection_key(const FairItem *item)
{
	return (LaneKey) {item->connection, item->application, true};
}

static FairLane *
enter_lane(FairQueue *queue, FairLane *parent, LaneKey key)
{
	bool		found;
	FairLane   *lane = hash_search(queue->lanes, &key, HASH_ENTER, &found);

	if (found)
		return lane;
	*lane = (FairLane) {.key = key, .parent = parent, .start = parent->clock,
		.arrival = queue->arrivals++, .children.ph_compare = compare_due};
	dlist_init(&lane->items);
	pairingheap_add(&parent->children, &lane->node);
	return lane;
}

/* The items of a connection have changed: give it and its application a place */
static void
reorder(FairQueue *queue, FairLane *lane)
{
	while (lane != &queue->root)
	{
		FairLane   *parent = lane->parent;
		FairItem   *next = next_item(lane);

		pairingheap_remove(&parent->children, &lane->node);
		if (next == NULL)
			(void) hash_search(queue->lanes, &lane->key, HASH_REMOVE, NULL);
		else
		{
			lane->due = lane->start + next->cost;
			pairingheap_add(&parent->children, &lane->node);
		}
		lane = parent;
	}
}

void
fair_queue_add(FairQueue *queue, FairItem *item)
{
	LaneKey		key = {.application = item->application};
	FairLane   *application = enter_lane(queue, &queue->root, key);

	Assert(!fair_item_waits(item) && item->cost > 0);
	item->lane = enter_lane(queue, application, connection_key(item));
	dlist_push_tail(&item->lane->items, &item->node);
	if (next_item(item->lane) == item)
		reorder(queue, item->lane);
}

FairItem *
fair_queue_first(FairQueue *queue)
{
	return next_item(&queue->root);
}

void
fair_queue_take(FairQueue *queue, FairItem *item)
{
	Assert(item == fair_queue_first(queue));
	for (FairLane *lane = item->lane; lane != &queue->root; lane = lane->parent)
	{
		lane->parent->clock = Max(lane->parent->clock, lane->due);
		lane->start = lane->due;
		lane->arrival = queue->arrivals++;
	}
	fair_queue_remove(queue, item);
}

void
fair_queue_remove(FairQueue *queue, FairItem *item)
{
	FairLane   *lane = item->lane;

	item->lane = NULL;
	dlist_delete(&item->node);
	reorder(queue, lane);
}

bool
fair_queue_has_lane(FairQueue *queue, const FairItem *item)
{
	LaneKey		key = connection_key(item);

	return hash_search(queue->lanes, &key, HASH_FIND, NULL) != NULL;
}
