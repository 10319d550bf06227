/*-------------------------------------------------------------------------
 *
 * key_queue.c
 *	  Sorts many keys of the tree, without long pauses.
 *
 * One sort of all keys would stop the raft worker for too long.  So they are
 * sorted in short runs while they are added, and merged while they are taken.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/key_queue.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/upkeep/key_queue.h"

#define RUN_KEYS		2048

typedef struct KeyRun
{
	pairingheap_node node;
	int			n;
	int			taken;
	QueuedKey	keys[RUN_KEYS];
} KeyRun;

#define ST_SORT				sort_keys
#define ST_ELEMENT_TYPE		QueuedKey
#define ST_COMPARE(a, b)	tree_key_compare(&(a)->key, &(b)->key)
#define ST_SCOPE			static
#define ST_DEFINE
#include "lib/sort_template.h"

static const QueuedKey *
first_of_run(const pairingheap_node *node)
{
	const KeyRun *run = pairingheap_const_container(KeyRun, node, node);

	return &run->keys[run->taken];
}

/* A pairing heap has its greatest node first */
static int
compare_runs(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	return tree_key_compare(&first_of_run(b)->key, &first_of_run(a)->key);
}

static void
end_run(KeyQueue *queue)
{
	KeyRun	   *run = queue->unsorted;

	sort_keys(run->keys, run->n);
	pairingheap_add(&queue->runs, &run->node);
	queue->unsorted = NULL;
}

void
key_queue_init(KeyQueue *queue)
{
	*queue = (KeyQueue) {.context = CurrentMemoryContext,
	.runs.ph_compare = compare_runs};
}

void
key_queue_add(KeyQueue *queue, QueuedKey key)
{
	KeyRun	   *run = queue->unsorted;

	if (run == NULL)
	{
		run = MemoryContextAlloc(queue->context, sizeof(KeyRun));
		run->n = run->taken = 0;
		queue->unsorted = run;
	}
	run->keys[run->n++] = key;
	queue->length++;
	if (run->n == RUN_KEYS)
		end_run(queue);
}

const QueuedKey *
key_queue_first(KeyQueue *queue)
{
	if (queue->length == 0)
		return NULL;
	if (queue->unsorted != NULL)
		end_run(queue);
	return first_of_run(pairingheap_first(&queue->runs));
}

/* Remove the least key from a queue that is not empty */
QueuedKey
key_queue_take(KeyQueue *queue)
{
	pairingheap_node *node;
	KeyRun	   *run;
	QueuedKey	key;

	if (queue->unsorted != NULL)
		end_run(queue);
	node = pairingheap_remove_first(&queue->runs);
	run = pairingheap_container(KeyRun, node, node);
	key = run->keys[run->taken++];
	queue->length--;
	if (run->taken < run->n)
		pairingheap_add(&queue->runs, node);
	else
		pfree(run);
	return key;
}
