/*-------------------------------------------------------------------------
 *
 * key_queue.h
 *	  Sorts many keys of the tree, without long pauses.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/key_queue.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_KEY_QUEUE_H
#define PGQ_STORE_KEY_QUEUE_H

#include "lib/pairingheap.h"

#include "storage/tree/tree.h"

typedef struct QueuedKey
{
	TreeKey		key;			/* its bytes are not copied */
	uint32		bytes;			/* these three are the caller's */
	int16		pieces;
	bool		tombstone;
} QueuedKey;

typedef struct KeyQueue
{
	MemoryContext context;
	int64		length;
	struct KeyRun *unsorted;	/* the keys that were added last */
	pairingheap runs;			/* the others, by their first keys */
} KeyQueue;

/* The queue uses the current memory context, but none of it while empty */
extern void key_queue_init(KeyQueue *queue);
extern void key_queue_add(KeyQueue *queue, QueuedKey key);

/* The least key, which is valid until the queue changes; NULL if it is empty */
extern const QueuedKey *key_queue_first(KeyQueue *queue);
extern QueuedKey key_queue_take(KeyQueue *queue);

#endif							/* PGQ_STORE_KEY_QUEUE_H */
