/*-------------------------------------------------------------------------
 *
 * tree_shrink.c
 *	  Giving the B+tree's unused space back to the file system.
 *
 * README.md describes the phases.  The position of a walk is a key, so that it
 * stays valid whatever is written between two steps.  No walk has to be complete
 * to be safe: the file is cut only if the count of its free pages proves that
 * nothing is left there.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_shrink.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "tree_int.h"
#include "tree_shrink.h"

/* No file gets shorter, so that its length shows that it has been used */
#define MIN_FILE_BLOCKS		20

/* The multiples of this, modulo 1, are spread evenly and have no period */
#define GOLDEN_RATIO		0.6180339887498949

typedef enum ShrinkPhase
{
	SHRINK_PACK,
	SHRINK_PLAN,
	SHRINK_NODES,
	SHRINK_CHAINS,
	SHRINK_TRUNCATE
} ShrinkPhase;

struct TreeShrink
{
	ShrinkPhase phase;
	BlockNumber room;
	BlockNumber in_use;			/* when the limit was set */

	/* the walk along a level */
	TreeId		tree;
	uint16		level;
	uint32		visited;		/* pages */
	TreeKey		key;
	char		key_data[TREE_MAX_KEY_BYTES];

	/* the walk along the long value of that key */
	uint64		chain;			/* its incarnation; 0: none */
	uint32		position;
	BlockNumber previous;
	BlockNumber next;
};

static void
begin_walk(TreeShrink *s, ShrinkPhase phase, TreeId tree, uint16 level)
{
	s->phase = phase;
	s->tree = tree;
	s->level = level;
	s->visited = 0;
	s->key = TreeKeyMinimum;
	s->chain = 0;
}

static void
set_key(TreeShrink *s, const TreeTuple *tuple)
{
	tree_tuple_key(tuple, &s->key);
	s->key.data = memcpy(s->key_data, s->key.data, s->key.len);
}

/* Go on to the right sibling of a page; false if it has none */
static bool
go_right(TreeWriter *w, TreeShrink *s, Buffer buffer)
{
	static const TreeKey last = {.space = PG_UINT8_MAX, .data = ""};
	TreeTuple  *high = tree_high(BufferGetPage(buffer));

	if (high == NULL)
		return false;
	set_key(s, high);
	if (s->visited++ % (TREE_MAX_PREFETCH / 4) == 0 && s->level == 0)
	{
		TreeAhead	ahead = {0};

		(void) tree_prefetch(w->rel, w->tree, &s->key, &last, &ahead);
	}
	return true;
}

static bool
can_move(TreeWriter *w, Buffer buffer)
{
	const TreeSorted *sorted = &tree_writer_meta(w)->sorted;

	return BufferGetBlockNumber(buffer) >= sorted->limit &&
		sorted->low.count > 0;
}

/* Each of the three walks returns false at the end of its level */
static bool
walk_to_pack(TreeWriter *w, TreeShrink *s)
{
	Buffer		leaf;
	bool		more;

	if (tree_pack(w, &s->key))
		return true;
	leaf = tree_writer_find(w, &s->key, 0);
	more = go_right(w, s, leaf);
	ReleaseBuffer(leaf);
	return more;
}

/* The key is in the last page that was visited, whose link a move changes */
static bool
walk_nodes(TreeWriter *w, TreeShrink *s)
{
	Buffer		left = InvalidBuffer;
	bool		more = true;

	if (s->visited == 0)
		s->visited++;
	else
	{
		left = tree_writer_find(w, &s->key, s->level);
		more = go_right(w, s, left);
	}
	if (more)
	{
		Buffer		buffer = tree_writer_find(w, &s->key, s->level);

		if (can_move(w, buffer))
			tree_move_node(w, buffer, left, &s->key);
		ReleaseBuffer(buffer);
	}
	if (BufferIsValid(left))
		ReleaseBuffer(left);
	return more;
}

/* Go to the first long value of the leaf that is not done; its slot, or -1 */
static int
find_chain(TreeShrink *s, Page leaf)
{
	bool		found;

	for (int slot = tree_find(leaf, &s->key, 0, &found);
		 slot < tree_count(leaf); slot++)
	{
		TreeTuple  *tuple = tree_tuple(leaf, slot);
		OverflowRef chain;

		if (!(tuple->flags & TREE_TUPLE_OVERFLOW))
			continue;
		memcpy(&chain, tree_payload(tuple), sizeof(chain));
		if (incarnation_get(chain.incarnation) != s->chain)
		{
			/* what has replaced the value is on new pages */
			if (s->chain != 0 && tree_compare(&s->key, tuple) == 0)
				continue;
			set_key(s, tuple);
			s->chain = incarnation_get(chain.incarnation);
			s->position = 0;
			s->next = chain.head;
		}
		if (s->position < tree_chain_pages(chain.size))
			return slot;
	}
	s->chain = 0;
	return -1;
}

static void
visit_overflow(TreeWriter *w, TreeShrink *s, Buffer leaf, int slot)
{
	PageRef		ref = {s->next, s->chain};
	Buffer		buffer = ref.block < tree_writer_meta(w)->end ?
		tree_writer_read(w, ref.block, 0) : InvalidBuffer;

	if (!BufferIsValid(buffer) ||
		!tree_page_is(w->rel, BufferGetPage(buffer), ref))
		pagelog_corrupted(w->rel, ref.block,
						  "a page of a long value is not where it should be");
	s->next = tree_right(BufferGetPage(buffer)).block;
	tree_read_ahead(w, ref.block, s->next);
	s->previous = !can_move(w, buffer) ? ref.block :
		tree_move_overflow(w, buffer, s->position, s->previous, leaf, slot);
	s->position++;
	ReleaseBuffer(buffer);
}

static bool
walk_chains(TreeWriter *w, TreeShrink *s)
{
	Buffer		leaf = tree_writer_find(w, &s->key, 0);
	int			slot = find_chain(s, BufferGetPage(leaf));
	bool		more = slot >= 0 || go_right(w, s, leaf);

	if (slot >= 0)
		visit_overflow(w, s, leaf, slot);
	ReleaseBuffer(leaf);
	return more;
}

/* Visit the next page of any tree; false if all have been visited */
static bool
walk_trees(TreeWriter *w, TreeShrink *s)
{
	const TreeRoot *root = &tree_writer_meta(w)->roots[s->tree];

	if (root->block == InvalidBlockNumber)
		return false;
	if (s->phase == SHRINK_NODES)
	{
		if (s->level > root->level)
			begin_walk(s, SHRINK_CHAINS, s->tree, 0);
		else if (!walk_nodes(w, s))
			begin_walk(s, SHRINK_NODES, s->tree, s->level + 1);
	}
	else if (!walk_chains(w, s))
	{
		if (s->tree == TREE_INCOMING)
			return false;
		begin_walk(s, SHRINK_NODES, TREE_INCOMING, 0);
	}
	return true;
}

static void
plan(TreeWriter *w, TreeShrink *s)
{
	const TreeMeta *meta = tree_writer_meta(w);

	(void) tree_sort_end(w);	/* of a shrink that was abandoned */
	s->in_use = tree_pages_in_use(meta);
	if (s->room >= meta->end - s->in_use)
		s->phase = SHRINK_TRUNCATE;
	else
	{
		tree_sort_begin(w, s->in_use + s->room);
		begin_walk(s, SHRINK_NODES, TREE_MAIN, 0);
	}
}

static void
vacate(TreeWriter *w, TreeShrink *s)
{
	const TreeMeta *meta = tree_writer_meta(w);

	/* tree_start_over() removes the limit */
	if (meta->sorted.limit != 0 && !tree_is_vacated(meta))
	{
		if (meta->free_head != InvalidBlockNumber)
		{
			tree_sort_some(w);
			return;
		}
		if (meta->sorted.low.count > 0 && walk_trees(w, s))
			return;
	}
	if (tree_sort_end(w))
		s->phase = SHRINK_TRUNCATE;
	else
	{
		/* writes have used up the room; as it doubles, the attempts end */
		uint64		grown = Max(tree_pages_in_use(meta), s->in_use) - s->in_use;

		s->room = (BlockNumber) Min(2 * Max(s->room, grown) + 1, meta->end);
		s->phase = SHRINK_PLAN;
	}
}

TreeShrink *
tree_shrink_begin(BlockNumber room)
{
	TreeShrink *s = palloc0(sizeof(TreeShrink));

	s->room = room;
	begin_walk(s, SHRINK_PACK, TREE_MAIN, 0);
	return s;
}

ShrinkStep
tree_shrink_step(Relation rel, TreeShrink *shrink)
{
	TreeWriter	w;
	ShrinkStep	step = SHRINK_STEP_MORE;

	tree_writer_begin(&w, rel, shrink->tree);
	w.ring = tree_ring_for(shrink->key.space);
	tree_chain_drop_pending(&w);
	if (shrink->phase == SHRINK_TRUNCATE)
		step = storage_truncate(rel, STORAGE_TREE,
								Max(tree_writer_meta(&w)->end,
									MIN_FILE_BLOCKS));
	else if (tree_writer_meta(&w)->garbage_count > 0)
		tree_collect(&w, 1);
	else if (shrink->phase == SHRINK_PLAN)
		plan(&w, shrink);
	else if (shrink->phase != SHRINK_PACK)
		vacate(&w, shrink);
	else if (!walk_to_pack(&w, shrink))
		shrink->phase = SHRINK_PLAN;
	tree_writer_end(&w);
	return step;
}

/* A page counts the more, the less likely a path is to reach it */
double
tree_sample_slack(Relation rel, int sample)
{
	Buffer		buffer = tree_read_meta_page(rel, BUFFER_LOCK_SHARE);
	const TreeRoot *root = &tree_meta(BufferGetPage(buffer))->roots[TREE_MAIN];
	PageRef		ref = {root->block, root->incarnation};
	double		whole;
	double		place = modf((sample + 1) * GOLDEN_RATIO, &whole);
	double		weight = 1;
	double		slack = 0;

	UnlockReleaseBuffer(buffer);
	while (ref.block != InvalidBlockNumber &&
		   (buffer = tree_follow(rel, ref, NULL)) != InvalidBuffer)
	{
		Page		page = BufferGetPage(buffer);

		slack += weight * (double) tree_free_space(page);
		weight *= tree_count(page);
		place = modf(place * tree_count(page), &whole);
		if (tree_is_leaf(page))
			ref.block = InvalidBlockNumber;
		else
			ref = tree_child(page, (int) whole);
		UnlockReleaseBuffer(buffer);
	}
	return slack;
}
