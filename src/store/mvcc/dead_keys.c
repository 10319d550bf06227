/*-------------------------------------------------------------------------
 *
 * dead_keys.c
 *	  Stretches of the key space in which the tree has only deleted keys.
 *
 * A deleted key stays in the tree until it is compacted, and a scan has to step
 * over it.  A small transaction can scan the same range hundreds of times, and
 * the worker of each member does so.  Members compact at different times, so a
 * limit for deleted keys would let them decide differently.  Instead, the
 * writer remembers where its scans have found only deleted keys, and later
 * scans skip these stretches.  So repeated scans step over each deleted key
 * about once.
 *
 * This is about the newest versions in the tree.  It does not concern the
 * overlay, and it stays true until the tree is written.  See view.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/dead_keys.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/rbtree.h"
#include "utils/memutils.h"

#include "store/mvcc/dead_keys.h"
#include "store/mvcc/encoding.h"

/*
 * No new stretches are added beyond this size.  It is reached only if more than
 * ten million deleted keys of usual length are mixed with others, or if the
 * keys are very long.
 */
#define DEAD_KEYS_MAX_BYTES		(64 * 1024 * 1024)

/* From the first to the last of some deleted keys, both included */
typedef struct Stretch
{
	RBTNode		node;
	char	   *first;
	uint32		first_len;
	char	   *last;
	uint32		last_len;
} Stretch;

struct DeadKeys
{
	MemoryContext context;
	RBTree	   *stretches;		/* NULL if there are none */
};

/*
 * rbt_comparator.  Stretches that have a key in common are equal.  Those in the
 * tree have none in common.
 */
static int
compare_stretches(const RBTNode *a, const RBTNode *b, void *arg)
{
	const Stretch *x = (const Stretch *) a;
	const Stretch *y = (const Stretch *) b;

	if (bytes_compare(x->last, x->last_len, y->first, y->first_len) < 0)
		return -1;
	if (bytes_compare(x->first, x->first_len, y->last, y->last_len) > 0)
		return 1;
	return 0;
}

/* rbt_combiner; not called, since no two nodes are equal */
static void
combine_stretches(RBTNode *existing, const RBTNode *added, void *arg)
{
	Assert(false);
}

/* rbt_allocfunc */
static RBTNode *
allocate_stretch(void *arg)
{
	return MemoryContextAlloc(((DeadKeys *) arg)->context, sizeof(Stretch));
}

/* rbt_freefunc */
static void
free_stretch(RBTNode *node, void *arg)
{
	pfree(node);
}

/* Create an empty set in the current memory context */
DeadKeys *
dead_keys_create(void)
{
	DeadKeys   *dead = palloc(sizeof(DeadKeys));

	dead->context = AllocSetContextCreate(CurrentMemoryContext,
										  "quorum deleted keys",
										  ALLOCSET_DEFAULT_SIZES);
	dead->stretches = NULL;
	return dead;
}

void
dead_keys_reset(DeadKeys *dead)
{
	if (dead->stretches == NULL)
		return;
	MemoryContextReset(dead->context);
	dead->stretches = NULL;
}

static char *
copy_key(DeadKeys *dead, const char *key, uint32 key_len)
{
	return memcpy(MemoryContextAlloc(dead->context, key_len), key, key_len);
}

/*
 * dead_keys_add
 *		Remember that all keys from first to last are deleted.
 *
 * If a known stretch goes on after last, *last is set to its end, and the
 * result is true.  last must have space for TREE_MAX_KEY_BYTES.
 */
bool
dead_keys_add(DeadKeys *dead, const char *first, uint32 first_len,
			  char *last, uint32 *last_len)
{
	Stretch		added;
	Stretch    *known;
	bool		is_new;
	bool		merged = false;
	bool		longer = false;

	if (dead->stretches == NULL)
	{
		MemoryContext old_context = MemoryContextSwitchTo(dead->context);

		dead->stretches = rbt_create(sizeof(Stretch), compare_stretches,
									 combine_stretches, allocate_stretch,
									 free_stretch, dead);
		MemoryContextSwitchTo(old_context);
	}

	memset(&added, 0, sizeof(added));
	added.first = copy_key(dead, first, first_len);
	added.first_len = first_len;
	added.last = copy_key(dead, last, *last_len);
	added.last_len = *last_len;

	/* merge it with all stretches that it touches */
	while ((known = (Stretch *) rbt_find(dead->stretches,
										 &added.node)) != NULL)
	{
		Stretch		old = *known;

		merged = true;
		rbt_delete(dead->stretches, &known->node);
		if (bytes_compare(old.first, old.first_len, added.first,
						  added.first_len) < 0)
		{
			pfree(added.first);
			added.first = old.first;
			added.first_len = old.first_len;
		}
		else
			pfree(old.first);
		if (bytes_compare(old.last, old.last_len, added.last,
						  added.last_len) > 0)
		{
			pfree(added.last);
			added.last = old.last;
			added.last_len = old.last_len;
			longer = true;
		}
		else
			pfree(old.last);
	}

	if (longer)
	{
		memcpy(last, added.last, added.last_len);
		*last_len = added.last_len;
	}
	if (merged || MemoryContextMemAllocated(dead->context,
											false) < DEAD_KEYS_MAX_BYTES)
		(void) rbt_insert(dead->stretches, &added.node, &is_new);
	else
	{
		pfree(added.first);
		pfree(added.last);
	}
	return longer;
}
