/*-------------------------------------------------------------------------
 *
 * lock_queue.c
 *	  The order of the keys that contend for a name.
 *
 * A queue consists of all keys with a prefix, in the order of their create
 * revisions.  The store has no index in this order.  So while calls wait in a
 * queue, it is kept in memory, once for all of them: the keys are read in
 * slices, and from then on a watch reports the keys that are created and
 * deleted.  Each change costs the logarithm of the queue's length, however many
 * calls wait.
 *
 * Only the front matters.  A call waits until no key is left that was created
 * before its own, and new keys join at the end.
 *
 * The memory is counted for one of the calls that wait.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/lock_queue.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/rbtree.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"

#include "bytes.h"
#include "gateway/services/watch_hub.h"
#include "gateway/services/contend.h"
#include "gateway/services/kv.h"
#include "gateway/services/lock_queue.h"
#include "secret_hash.h"

/* A key of a queue, found by its bytes */
typedef struct QueueKey
{
	ProtobufCBinaryData key;	/* the hash key; its bytes are palloc'd */
	int64		token;			/* create revision */
} QueueKey;

/* The same key in the order of create revisions */
typedef struct OrderNode
{
	RBTNode		node;
	int64		token;
	const uint8_t *key;			/* makes the order unique */
} OrderNode;

struct LockQueue
{
	MemoryContext context;
	MemoryContext keys_context; /* of "keys" and "order" */
	dlist_head	seats;			/* in the order of their tokens */
	QueueSeat  *payer;			/* its call is charged with "charged" bytes */
	Size		charged;

	HTAB	   *keys;
	RBTree	   *order;
	Etcdserverpb__RangeRequest request;
	StoreRangeRead *read;		/* NULL when all keys have been read */
	HubWatch   *watch;			/* reports changes after that */
	int64		known;			/* revision up to which changes are known */
};

typedef struct QueueEntry
{
	ProtobufCBinaryData prefix;
	LockQueue  *queue;
} QueueEntry;

static HTAB *queues;			/* of QueueEntry; NULL before the first queue */

/* ----------------------------------------------------------------
 *	Tables with byte strings as keys
 * ----------------------------------------------------------------
 */

static uint32
hash_key(const void *key, Size size)
{
	const ProtobufCBinaryData *bytes = key;

	return secret_hash(bytes->data, bytes->len);
}

static int
match_keys(const void *a, const void *b, Size size)
{
	const ProtobufCBinaryData *x = a;
	const ProtobufCBinaryData *y = b;

	return !bytes_same(*x, *y);
}

static HTAB *
create_table(const char *name, Size entry_size, MemoryContext context)
{
	HASHCTL		ctl;

	memset(&ctl, 0, sizeof(ctl));
	ctl.keysize = sizeof(ProtobufCBinaryData);
	ctl.entrysize = entry_size;
	ctl.hash = hash_key;
	ctl.match = match_keys;
	ctl.hcxt = context;
	return hash_create(name, 64, &ctl,
					   HASH_ELEM | HASH_FUNCTION | HASH_COMPARE | HASH_CONTEXT);
}

/* ----------------------------------------------------------------
 *	The keys
 * ----------------------------------------------------------------
 */

/* rbt_comparator */
static int
compare_nodes(const RBTNode *a, const RBTNode *b, void *arg)
{
	const OrderNode *x = (const OrderNode *) a;
	const OrderNode *y = (const OrderNode *) b;

	if (x->token != y->token)
		return x->token < y->token ? -1 : 1;
	return x->key < y->key ? -1 : x->key > y->key ? 1 : 0;
}

/* rbt_combiner; not called, since no two nodes are equal */
static void
combine_nodes(RBTNode *existing, const RBTNode *new, void *arg)
{
}

/* rbt_allocfunc */
static RBTNode *
alloc_node(void *arg)
{
	return MemoryContextAlloc(((LockQueue *) arg)->keys_context,
							  sizeof(OrderNode));
}

/* rbt_freefunc */
static void
free_node(RBTNode *node, void *arg)
{
	pfree(node);
}

static void
remove_key(LockQueue *queue, ProtobufCBinaryData key)
{
	QueueKey   *entry = hash_search(queue->keys, &key, HASH_FIND, NULL);
	OrderNode	wanted = {0};
	uint8_t    *bytes;

	if (entry == NULL)
		return;
	bytes = entry->key.data;
	wanted.token = entry->token;
	wanted.key = bytes;
	rbt_delete(queue->order, rbt_find(queue->order, &wanted.node));
	(void) hash_search(queue->keys, &key, HASH_REMOVE, NULL);
	pfree(bytes);
}

static void
add_key(LockQueue *queue, const Mvccpb__KeyValue *kv)
{
	ProtobufCBinaryData key;
	OrderNode	node = {0};
	QueueKey   *entry;
	bool		found;

	remove_key(queue, kv->key);
	key = bytes_copy_in(queue->keys_context, kv->key);
	entry = hash_search(queue->keys, &key, HASH_ENTER, &found);
	entry->token = node.token = kv->create_revision;
	node.key = key.data;
	(void) rbt_insert(queue->order, &node.node, &found);
}

/* ----------------------------------------------------------------
 *	Queues
 * ----------------------------------------------------------------
 */

/* Charge the memory of the queue to the first call that waits */
static void
charge(LockQueue *queue)
{
	QueueSeat  *payer = dlist_is_empty(&queue->seats) ? NULL :
		dlist_head_element(QueueSeat, node, &queue->seats);
	Size		size = MemoryContextMemAllocated(queue->context, true);

	if (payer == queue->payer && size == queue->charged)
		return;
	if (queue->payer != NULL)
		call_hold(queue->payer->call, -(ssize_t) queue->charged);
	if (payer != NULL)
		call_hold(payer->call, (ssize_t) size);
	queue->payer = payer;
	queue->charged = size;
}

static void
free_queue(LockQueue *queue)
{
	charge(queue);
	if (queue->watch != NULL)
		hub_unwatch(queue->watch);
	(void) hash_search(queues, &queue->request.key, HASH_REMOVE, NULL);
	MemoryContextDelete(queue->context);
}

static void
take_seat_off(QueueSeat *seat)
{
	LockQueue  *queue = seat->queue;

	dlist_delete(&seat->node);
	if (queue->payer == seat)
		charge(queue);
	seat->queue = NULL;
}

static void read_later(LockQueue *queue);

void
lock_queue_leave(QueueSeat *seat)
{
	LockQueue  *queue = seat->queue;

	if (queue == NULL)
		return;
	take_seat_off(seat);
	if (dlist_is_empty(&queue->seats))
		free_queue(queue);
	else if (queue->read != NULL)
		read_later(queue);		/* the call that left may have been reading */
}

/*
 * Tell the calls that are first now.  Frees the queue if none is left.
 */
static void
tell_first(LockQueue *queue)
{
	while (!dlist_is_empty(&queue->seats))
	{
		QueueSeat  *seat = dlist_head_element(QueueSeat, node, &queue->seats);
		const OrderNode *front = (const OrderNode *) rbt_leftmost(queue->order);

		/* are all keys known that were created before the call's own? */
		if (seat->token > queue->known ||
			(front != NULL && front->token < seat->token))
		{
			charge(queue);
			return;
		}
		take_seat_off(seat);
		seat->first(seat->call, STORE_OK);
	}
	free_queue(queue);
}

static void
tell_error(LockQueue *queue, StoreError error)
{
	while (!dlist_is_empty(&queue->seats))
	{
		QueueSeat  *seat = dlist_head_element(QueueSeat, node, &queue->seats);

		take_seat_off(seat);
		seat->first(seat->call, error);
	}
	free_queue(queue);
}

/* ----------------------------------------------------------------
 *	Reading
 * ----------------------------------------------------------------
 */

/* Begin to read all keys, at first or after changes were missed */
static void
begin_reading(LockQueue *queue)
{
	MemoryContext old;

	MemoryContextReset(queue->keys_context);
	old = MemoryContextSwitchTo(queue->keys_context);
	queue->keys = create_table("pg_quorum queue", sizeof(QueueKey),
							   queue->keys_context);
	queue->order = rbt_create(sizeof(OrderNode), compare_nodes, combine_nodes,
							  alloc_node, free_node, queue);
	queue->known = 0;
	MemoryContextSwitchTo(queue->context);
	if (queue->read == NULL)
		queue->read = store_range_begin(NULL, &queue->request, false, true);
	MemoryContextSwitchTo(old);
}

/*
 * HubListener.compacted: changes were missed, so read all keys again.
 */
static void
changes_were_lost(HubWatch *watch, CursorStatus why, void *arg)
{
	LockQueue  *queue = arg;

	queue->watch = NULL;
	begin_reading(queue);
	read_later(queue);
}

/* HubListener.events */
static void
keys_have_changed(HubWatch *watch, const HubEvents *events, void *arg)
{
	LockQueue  *queue = arg;
	int			i;

	for (i = 0; i < events->n; i++)
	{
		Mvccpb__Event *event = watch_event_unpack(events->items[i]);

		if (event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE)
			remove_key(queue, event->kv->key);
		else if (event->kv->create_revision == event->kv->mod_revision)
			add_key(queue, event->kv);
	}
	queue->known = events->revision;
	tell_first(queue);
}

static void
watch_changes(LockQueue *queue)
{
	static const HubListener listener = {.events = keys_have_changed,
		.ended = changes_were_lost};
	WatchCursor cursor = {.kinds = WATCH_ALL};

	cursor.range.key = (const char *) queue->request.key.data;
	cursor.range.key_len = (uint32) queue->request.key.len;
	cursor.range.end = (const char *) queue->request.range_end.data;
	cursor.range.end_len = (uint32) queue->request.range_end.len;
	queue->watch = watch_hub_add(&cursor, queue->known + 1, &listener, queue);
}

/* StoreKvVisit */
static bool
visit_key(const Mvccpb__KeyValue *kv, void *arg)
{
	add_key((LockQueue *) arg, kv);
	return true;
}

/* call_run_later(): reads a slice of the keys */
static void
read_slice(Call *call, void *arg)
{
	LockQueue  *queue = ((QueueSeat *) arg)->queue;
	StoreRangeState state;
	StoreError	error;

	if (queue == NULL || queue->read == NULL)
		return;
	error = store_range_slice(queue->read, call_store(), KV_SLICE_USEC,
							  visit_key, queue, &state);
	if (error != STORE_OK)
		tell_error(queue, error);
	else if (state == STORE_RANGE_DONE)
	{
		queue->known = store_range_info(queue->read)->revision;
		store_range_end(queue->read);
		queue->read = NULL;
		watch_changes(queue);
		tell_first(queue);
	}
	else
	{
		if (state == STORE_RANGE_AGAIN)
			begin_reading(queue);
		charge(queue);
		read_later(queue);
	}
}

/* Read on in the name of the first call that waits */
static void
read_later(LockQueue *queue)
{
	QueueSeat  *seat = dlist_head_element(QueueSeat, node, &queue->seats);

	call_run_later(seat->call, read_slice, seat);
}

/* ----------------------------------------------------------------
 *	Joining
 * ----------------------------------------------------------------
 */

static LockQueue *
find_queue(ProtobufCBinaryData prefix)
{
	QueueEntry *entry;
	MemoryContext context;
	LockQueue  *queue;
	ProtobufCBinaryData key;
	bool		found;

	if (queues == NULL)
		queues = create_table("pg_quorum queues", sizeof(QueueEntry),
							  TopMemoryContext);
	entry = hash_search(queues, &prefix, HASH_FIND, NULL);
	if (entry != NULL)
		return entry->queue;

	context = AllocSetContextCreate(TopMemoryContext, "pg_quorum queue",
									ALLOCSET_SMALL_SIZES);
	queue = MemoryContextAllocZero(context, sizeof(LockQueue));
	queue->context = context;
	queue->keys_context = AllocSetContextCreate(context, "pg_quorum queue keys",
												ALLOCSET_DEFAULT_SIZES);
	dlist_init(&queue->seats);
	key = bytes_copy_in(context, prefix);
	etcdserverpb__range_request__init(&queue->request);
	queue->request.key = key;
	queue->request.range_end = bytes_copy_in(context,
											 contend_prefix_end(prefix));
	queue->request.keys_only = true;
	begin_reading(queue);
	entry = hash_search(queues, &key, HASH_ENTER, &found);
	entry->queue = queue;
	return queue;
}

void
lock_queue_join(QueueSeat *seat, ProtobufCBinaryData prefix)
{
	LockQueue  *queue = find_queue(prefix);
	dlist_node *before = &queue->seats.head;

	Assert(seat->queue == NULL);
	/* most calls join at the end */
	while (before->prev != &queue->seats.head &&
		   dlist_container(QueueSeat, node, before->prev)->token > seat->token)
		before = before->prev;
	dlist_insert_before(before, &seat->node);
	seat->queue = queue;
	if (queue->read != NULL)
		read_later(queue);
	else
		tell_first(queue);
}

/* ----------------------------------------------------------------
 *	Reading the first key
 * ----------------------------------------------------------------
 */

typedef struct FirstRead
{
	Etcdserverpb__RangeRequest request;
	StoreRangeRead *read;
	int64		token;			/* 0: no key yet */
	char		key[STORE_MAX_KEY_BYTES];
	uint32		key_len;
	void		(*found) (Call *call, Mvccpb__KeyValue *kv, int64 revision);
} FirstRead;

/* StoreKvVisit: keeps the key that was created first */
static bool
keep_first(const Mvccpb__KeyValue *kv, void *arg)
{
	FirstRead  *first = arg;

	if (first->token != 0 && first->token <= kv->create_revision)
		return true;
	first->token = kv->create_revision;
	first->key_len = (uint32) kv->key.len;
	memcpy(first->key, kv->key.data, kv->key.len);
	return true;
}

/* call_run_later() */
static void
read_first_slice(Call *call, void *arg)
{
	FirstRead  *first = arg;
	Mvccpb__KeyValue *kv = NULL;
	StoreRangeInfo info = {0};
	StoreRangeState state;
	StoreError	error;
	int64		revision;

	if (first->read == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(call->context);

		first->read = store_range_begin(NULL, &first->request, false, true);
		first->token = 0;
		MemoryContextSwitchTo(old);
	}
	error = store_range_slice(first->read, call_store(), KV_SLICE_USEC,
							  keep_first, first, &state);
	if (error == STORE_OK && state != STORE_RANGE_DONE)
	{
		if (state == STORE_RANGE_AGAIN)
			first->token = 0;
		call_run_later(call, read_first_slice, first);
		return;
	}
	revision = store_range_info(first->read)->revision;
	store_range_end(first->read);
	first->read = NULL;

	/* read its value at the same revision, unless that has been compacted */
	if (error == STORE_OK && first->token != 0)
		error = store_get(call_store(), NULL, first->key, first->key_len,
						  revision, &kv, &info);
	if (error == STORE_COMPACTED)
		call_run_later(call, read_first_slice, first);
	else if (error != STORE_OK)
		contend_fail_store(call, error);
	else
	{
		void		(*found) (Call *, Mvccpb__KeyValue *, int64) = first->found;

		pfree(first);
		found(call, kv, revision);
	}
}

void
lock_queue_read_first(Call *call, ProtobufCBinaryData prefix,
				 void (*found) (Call *call, Mvccpb__KeyValue *kv,
								int64 revision))
{
	FirstRead  *first = MemoryContextAllocZero(call->context,
											   sizeof(FirstRead));

	etcdserverpb__range_request__init(&first->request);
	first->request.key = prefix;
	first->request.range_end = bytes_copy_in(call->context,
										  contend_prefix_end(prefix));
	first->request.keys_only = true;
	first->found = found;
	read_first_slice(call, first);
}
