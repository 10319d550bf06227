/*-------------------------------------------------------------------------
 *
 * tree_batch.c
 *	  Looking up many keys of the B+tree together.
 *
 * A lookup in a large tree mostly waits for memory, since its leaf is not in
 * the processor's cache.  Here all keys descend one level at a time.  So the
 * pages of the next level are fetched side by side, and a page that the keys
 * have in common is locked once.
 *
 * The rules for readers are those of tree_search.c.  But a key whose link is
 * out of date, or whose page was split, is left to an ordinary lookup.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_batch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "storage/recent.h"
#include "tree_int.h"

/* A deeper tree is left to ordinary lookups, and so is a cycle of links */
#define MAX_LEVELS	16

typedef struct Descent
{
	Relation	rel;
	TreeFound	found;
	void	   *arg;
	Buffer		buffer;			/* locked; or InvalidBuffer */
	PageRef		locked;			/* the link that has led to it */
} Descent;

static PageRef
read_root(Relation rel, TreeId tree)
{
	Buffer		buffer = tree_read_meta_page(rel, BUFFER_LOCK_SHARE);
	TreeRoot   *root = &tree_meta(BufferGetPage(buffer))->roots[tree];
	PageRef		ref = {root->block, root->incarnation};

	UnlockReleaseBuffer(buffer);
	return ref;
}

static void
unlock_page(Descent *descent)
{
	if (BufferIsValid(descent->buffer))
		UnlockReleaseBuffer(descent->buffer);
	descent->buffer = InvalidBuffer;
}

/* Returns NULL if the link is out of date */
static Page
lock_page(Descent *descent, PageRef ref)
{
	if (!BufferIsValid(descent->buffer) || descent->locked.block != ref.block ||
		descent->locked.incarnation != ref.incarnation)
	{
		unlock_page(descent);
		descent->buffer = tree_follow(descent->rel, ref, NULL);
		descent->locked = ref;
	}
	if (!BufferIsValid(descent->buffer))
		return NULL;
	return BufferGetPage(descent->buffer);
}

static void
search_leaf(const Descent *descent, Page leaf, const TreeKey *key, int number)
{
	bool		found;
	int			slot = tree_find(leaf, key, 0, &found);
	TreeTuple  *tuple;

	if (!found)
		return;
	tuple = tree_tuple(leaf, slot);
	if (!(tuple->flags & TREE_TUPLE_OVERFLOW))
		descent->found(number, tree_payload(tuple),
					   (uint32) tree_payload_size(tuple), descent->arg);
}

/* Follow the link of a key.  Returns its next one, which is invalid at the end */
static PageRef
step_down(Descent *descent, PageRef ref, const TreeKey *key, int number)
{
	static const PageRef none = {InvalidBlockNumber, 0};
	Page		page = lock_page(descent, ref);

	if (page == NULL)
		return none;
	if (tree_is_leaf(page))
	{
		search_leaf(descent, page, key, number);
		return none;
	}
	return tree_child(page, tree_find_child(page, key));
}

/* Returns whether any of the links is valid */
static bool
prefetch_pages(const PageRef *refs, int nrefs)
{
	bool		any = false;

	for (int i = 0; i < nrefs; i++)
	{
		if (refs[i].block == InvalidBlockNumber)
			continue;
		recent_prefetch(refs[i].block);
		any = true;
	}
	return any;
}

/*
 * reader: see tree.h.
 */
void
tree_lookup_batch(Relation rel, TreeId tree, const TreeKey *keys, int nkeys,
				  TreeFound found, void *arg)
{
	Descent		descent = {.rel = rel, .found = found, .arg = arg};
	PageRef		refs[TREE_MAX_BATCH];
	PageRef		root = read_root(rel, tree);
	bool		more = true;

	Assert(nkeys <= TREE_MAX_BATCH);
	for (int i = 0; i < nkeys; i++)
		refs[i] = root;

	for (int level = 0; more && level < MAX_LEVELS; level++)
	{
		for (int i = 0; i < nkeys; i++)
		{
			if (refs[i].block == InvalidBlockNumber)
				continue;
			refs[i] = step_down(&descent, refs[i], &keys[i], i);
		}
		more = prefetch_pages(refs, nkeys);
	}
	unlock_page(&descent);
}
