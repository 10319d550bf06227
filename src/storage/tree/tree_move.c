/*-------------------------------------------------------------------------
 *
 * tree_move.c
 *	  Moving a page of the B+tree to another block.
 *
 * The copy and all links to it are one record.  That has no room for the lists
 * of free pages, so it only exchanges the page with the spare one of the meta
 * page.  The old block keeps its contents, like any page that is freed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_move.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "tree_int.h"

StaticAssertDecl(TREE_MAX_VALUE_BYTES / TREE_OVERFLOW_ROOM < PG_UINT16_MAX,
				 "the position in a chain must fit in a hint");

/* Begin the record; returns the copy, which is in *block */
static Page
begin_move(TreeWriter *w, PageLog *log, Buffer buffer, BlockNumber *block)
{
	Page		copy;

	tree_take_spare(w);
	*block = tree_writer_meta(w)->sorted.spare;
	pagelog_begin(log, w->rel);
	copy = pagelog_ring_page(log, w->rel, *block, TREE_OPAQUE_SIZE, w->ring);
	tree_change_meta(w, log)->sorted.spare = BufferGetBlockNumber(buffer);
	return memcpy(copy, BufferGetPage(buffer), BLCKSZ);
}

static void
end_move(TreeWriter *w, PageLog *log)
{
	w->lsn = pagelog_finish(log);
	tree_return_spare(w);
}

/*
 * Move a leaf or an inner page, which tree_writer_find() has found by its lower
 * bound.  left is its left sibling, or InvalidBuffer.
 */
void
tree_move_node(TreeWriter *w, Buffer buffer, Buffer left, const TreeKey *low)
{
	uint16		level = tree_opaque(BufferGetPage(buffer))->level;
	BlockNumber old = BufferGetBlockNumber(buffer);
	Buffer		parent = InvalidBuffer;
	int			slot = 0;
	PageLog		log;
	TreeMeta   *meta;
	PageRef		ref;
	Page		page;

	if (tree_writer_meta(w)->roots[w->tree].block != old)
	{
		parent = tree_writer_find(w, low, level + 1);
		slot = tree_find_child(BufferGetPage(parent), low);
		if (tree_child(BufferGetPage(parent), slot).block != old ||
			(BufferIsValid(left) &&
			 tree_right(BufferGetPage(left)).block != old))
			pagelog_corrupted(w->rel, old,
							  "the right link and the parent disagree");
	}

	page = begin_move(w, &log, buffer, &ref.block);
	meta = tree_change_meta(w, &log);
	ref.incarnation = ++meta->last_incarnation;
	tree_opaque(page)->incarnation = ref.incarnation;
	meta->roots[w->tree].identity = ref.incarnation;
	if (BufferIsValid(left))
		tree_page_set_right(pagelog_change(&log, left), ref);
	if (BufferIsValid(parent))
	{
		Downlink	link = {.block = ref.block};

		incarnation_set(link.incarnation, ref.incarnation);
		page = pagelog_take_page(&log, parent);
		memcpy(tree_payload(tree_tuple(page, slot)), &link, sizeof(link));
	}
	else
	{
		meta->roots[w->tree].block = ref.block;
		meta->roots[w->tree].incarnation = ref.incarnation;
	}
	end_move(w, &log);
}

/*
 * Move the page at this position, from 0, of the long value in a slot of leaf.
 * previous is the block before it, if there is one.  Returns the new block.
 *
 * The page keeps the incarnation of its chain.  A later shrink may move another
 * page of that chain to the old block, so a reader must see the position too.
 */
BlockNumber
tree_move_overflow(TreeWriter *w, Buffer buffer, uint32 position,
				   BlockNumber previous, Buffer leaf, int slot)
{
	BlockNumber block;
	OverflowRef chain;
	PageLog		log;
	Page		page = begin_move(w, &log, buffer, &block);
	char	   *payload;

	tree_opaque(page)->hint = (uint16) (position + 1);
	payload = tree_payload(tree_tuple(pagelog_change(&log, leaf), slot));
	memcpy(&chain, payload, sizeof(chain));
	if (position == 0)
		chain.head = block;
	else
	{
		page = pagelog_take_page(&log, tree_writer_read(w, previous, 0));
		tree_opaque(page)->right = block;
	}
	if (chain.tail == BufferGetBlockNumber(buffer))
		chain.tail = block;
	memcpy(payload, &chain, sizeof(chain));
	end_move(w, &log);
	return block;
}
