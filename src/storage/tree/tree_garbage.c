/*-------------------------------------------------------------------------
 *
 * tree_garbage.c
 *	  Freeing the pages of replaced trees, a few at a time.
 *
 * A replaced tree is freed level by level from the root, and each level along
 * its right links.  The record that frees a page also stores the next page on
 * the meta page, so the work can continue after a crash.
 *
 * Before a leaf is freed, its overflow chains are.  The leaf is marked first.
 * A reader that is still in the old tree then starts again in the new one, and
 * does not miss items.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_garbage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "tree_int.h"

/*
 * The first item of a leaf whose value is on overflow pages; -1 if there is
 * none
 */
static int
find_overflow(Page page)
{
	if (tree_is_leaf(page))
	{
		for (int i = 0; i < tree_count(page); i++)
		{
			if (tree_tuple(page, i)->flags & TREE_TUPLE_OVERFLOW)
				return i;
		}
	}
	return -1;
}

/* Free one page or one overflow chain of the tree that was replaced last */
static void
collect_one(TreeWriter *w)
{
	TreeMeta   *meta = tree_writer_meta(w);
	int			last = meta->garbage_count - 1;
	BlockNumber block = meta->garbage[last].next;
	Buffer		buffer = storage_read(w->rel, block);
	Page		page = BufferGetPage(buffer);
	PageLog		log;
	int			slot;

	if (PageIsNew(page) || tree_opaque(page)->page_id != TREE_PAGE_ID ||
		!(tree_opaque(page)->flags & TREE_PAGE_NODE))
		pagelog_corrupted(w->rel, block,
						  "a link within a replaced tree leads to the wrong page");

	slot = find_overflow(page);
	pagelog_begin(&log, w->rel);
	if (slot >= 0)
	{
		OverflowRef chain;
		Page		changed = pagelog_change(&log, buffer);

		memcpy(&chain, tree_payload(tree_tuple(page, slot)),
			   sizeof(OverflowRef));
		tree_opaque(changed)->flags |= TREE_PAGE_GARBAGE;
		tree_page_remove(changed, slot);
		tree_free_chain(w, &log, &chain);
	}
	else
	{
		TreeGarbage garbage = meta->garbage[last];

		if (!tree_is_leaf(page) && garbage.below == InvalidBlockNumber)
			garbage.below = tree_child(page, 0).block;
		garbage.next = tree_right(page).block;
		if (garbage.next == InvalidBlockNumber)
		{
			garbage.next = garbage.below;
			garbage.below = InvalidBlockNumber;
		}
		meta = tree_change_meta(w, &log);
		meta->garbage[last] = garbage;
		if (garbage.next == InvalidBlockNumber)
			meta->garbage_count--;
		tree_free_page(w, &log, buffer);
	}
	w->lsn = pagelog_finish(&log);
	ReleaseBuffer(buffer);
}

/* Free at most max_pages pages or overflow chains */
void
tree_collect(TreeWriter *w, int max_pages)
{
	for (int i = 0; i < max_pages &&
		 tree_writer_meta(w)->garbage_count > 0; i++)
	{
		CHECK_FOR_INTERRUPTS();
		collect_one(w);
	}
}

/*
 * writer: free at most max_pages pages of replaced or discarded trees.  A long
 * value counts as one page.  True if there is more to free.
 */
bool
tree_collect_garbage(Relation rel, int max_pages)
{
	TreeWriter	w;
	bool		more;

	tree_writer_begin(&w, rel, TREE_MAIN);
	tree_collect(&w, max_pages);
	more = tree_writer_meta(&w)->garbage_count > 0;
	tree_writer_end(&w);
	return more;
}
