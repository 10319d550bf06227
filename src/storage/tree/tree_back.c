/*-------------------------------------------------------------------------
 *
 * tree_back.c
 *	  A step back in the B+tree, whose pages link only to the right.
 *
 * The result only says where a forward scan should begin.  So any smaller key
 * is correct, whatever the writer does meanwhile.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_back.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/bufmgr.h"

#include "tree_back.h"
#include "tree_int.h"

/* More attempts cannot be due to the writer */
#define MAX_ATTEMPTS	10000

static void
copy_key(TreeTuple *tuple, TreeKey *key)
{
	tree_tuple_key(tuple, key);
	key->data = memcpy(palloc(key->len + 1), key->data, key->len);
}

/*
 * Descend towards the last item before *key, and keep the lower bound of each
 * page on the way.  Returns false if a page has been freed meanwhile.
 */
static bool
descend_before(Relation rel, PageRef ref, const TreeKey *key, TreeKey *bound)
{
	while (ref.block != InvalidBlockNumber)
	{
		Buffer		buffer = tree_follow(rel, ref, NULL);
		Page		page;
		TreeTuple  *high;

		if (!BufferIsValid(buffer))
			return false;
		page = BufferGetPage(buffer);
		high = tree_high(page);
		if (high != NULL && tree_compare(key, high) > 0)
		{
			copy_key(high, bound);
			ref = tree_right(page);
		}
		else if (tree_is_leaf(page))
		{
			if (tree_count(page) > 0 && tree_compare(key, tree_tuple(page, 0)) > 0)
				copy_key(tree_tuple(page, 0), bound);
			ref.block = InvalidBlockNumber;
		}
		else
		{
			int			slot = tree_find_child(page, key);

			if (slot > 0 && tree_compare(key, tree_tuple(page, slot)) == 0)
				slot--;
			if (slot > 0)
				copy_key(tree_tuple(page, slot), bound);
			ref = tree_child(page, slot);
		}
		UnlockReleaseBuffer(buffer);
		CHECK_FOR_INTERRUPTS();
	}
	return true;
}

bool
tree_step_back(Relation rel, TreeId tree, const TreeKey *key, TreeKey *before)
{
	for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++)
	{
		Buffer		buffer = tree_read_meta_page(rel, BUFFER_LOCK_SHARE);
		const TreeRoot *root = &tree_meta(BufferGetPage(buffer))->roots[tree];
		PageRef		ref = {.block = root->block, .incarnation = root->incarnation};

		UnlockReleaseBuffer(buffer);
		before->data = NULL;
		if (descend_before(rel, ref, key, before))
			return before->data != NULL;
		CHECK_FOR_INTERRUPTS();
	}
	pagelog_corrupted(rel, TREE_META_BLOCK,
					  "links within the tree lead to wrong pages");
}
