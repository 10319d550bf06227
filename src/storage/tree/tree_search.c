/*-------------------------------------------------------------------------
 *
 * tree_search.c
 *	  Readers of the B+tree: lookups and forward scans.
 *
 * A reader locks one page at a time, in share mode, and keeps no lock or pin
 * while it moves to the next.  The next page may have changed in the meantime.
 * If it has another incarnation or is marked as free, the reader starts again
 * from the meta page.  If the key is at or after the page's high key, the page
 * was split, and the reader moves right.  A freed page that is not marked
 * still has its old contents and can be used; tree_free.c explains why.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_search.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "storage/recent.h"
#include "tree_int.h"
#include "util/compat.h"

/*
 * A reader that must start again this often reports a corrupted tree: changes
 * by the writer cannot be the cause
 */
#define MAX_ATTEMPTS	10000

struct TreeScan
{
	Relation	rel;
	TreeId		tree;
	bool		have_page;		/* page contains the current leaf */
	bool		ended;
	int			slot;			/* next slot on that leaf */
	TreeKey		start;			/* key of the last tree_seek() */
	char		start_data[TREE_MAX_KEY_BYTES];
	PGAlignedBlock page;
};

/*
 * Is the page still the one that the reference was made for?  ERROR if it is
 * not a tree page at all.
 */
bool
tree_page_is(Relation rel, Page page, PageRef ref)
{
	TreeOpaque *opaque;

	/* a free page, left zeroed by an error while it was taken into use */
	if (PageIsNew(page))
		return false;
	if (((PageHeader) page)->pd_special != BLCKSZ - TREE_OPAQUE_SIZE)
		pagelog_corrupted(rel, ref.block, "a page in use has no valid header");
	opaque = tree_opaque(page);
	if (opaque->page_id != TREE_PAGE_ID)
		pagelog_corrupted(rel, ref.block,
						  "a page in use is not a page of a tree");
	return opaque->incarnation == ref.incarnation &&
		(opaque->flags & (TREE_PAGE_NODE | TREE_PAGE_OVERFLOW)) != 0 &&
		(opaque->flags & TREE_PAGE_GARBAGE) == 0;
}

/*
 * Follow a link.  The page is returned pinned and locked in share mode.
 * InvalidBuffer if the link is out of date.  ring may be NULL.
 */
Buffer
tree_follow(Relation rel, PageRef ref, BufferAccessStrategy ring)
{
	Buffer		buffer = ring == NULL ?
		recent_read_used(rel, ref.block, tree_end) :
		storage_read_used(rel, ref.block, tree_end, ring);

	if (!BufferIsValid(buffer))
		return InvalidBuffer;
	LockBuffer(buffer, BUFFER_LOCK_SHARE);
	if (tree_page_is(rel, BufferGetPage(buffer), ref))
		return buffer;
	UnlockReleaseBuffer(buffer);
	return InvalidBuffer;
}

/*
 * Find the page of a level whose range contains *key; the root if the tree is
 * lower than that.  It is returned pinned and locked in share mode.
 * InvalidBuffer if the tree does not exist.
 */
static Buffer
descend_to_level(Relation rel, TreeId tree, const TreeKey *key, uint16 level)
{
	for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++)
	{
		Buffer		buffer = tree_read_meta_page(rel, BUFFER_LOCK_SHARE);
		TreeRoot   *root = &tree_meta(BufferGetPage(buffer))->roots[tree];
		PageRef		ref;

		ref.block = root->block;
		ref.incarnation = root->incarnation;
		UnlockReleaseBuffer(buffer);
		if (ref.block == InvalidBlockNumber)
			return InvalidBuffer;

		for (;;)
		{
			Page		page;
			TreeTuple  *high;

			buffer = tree_follow(rel, ref, NULL);
			if (!BufferIsValid(buffer))
				break;
			page = BufferGetPage(buffer);
			high = tree_high(page);
			if (high != NULL && tree_compare(key, high) >= 0)
				ref = tree_right(page);
			else if (tree_opaque(page)->level <= level)
				return buffer;
			else
				ref = tree_child(page, tree_find_child(page, key));
			UnlockReleaseBuffer(buffer);
		}
		CHECK_FOR_INTERRUPTS();
	}
	pagelog_corrupted(rel, TREE_META_BLOCK,
					  "links within the tree lead to wrong pages");
}

/*
 * Find the leaf whose range contains *key.  It is returned pinned and locked
 * in share mode.  InvalidBuffer if the tree does not exist.
 */
Buffer
tree_descend(Relation rel, TreeId tree, const TreeKey *key)
{
	return descend_to_level(rel, tree, key, 0);
}

static void *
allocate_value(Size size)
{
	return palloc_extended(size, size > MaxAllocSize ? MCXT_ALLOC_HUGE : 0);
}

/*
 * Copy an item into the current memory context.  A value on overflow pages
 * cannot be read while the leaf is locked.  In this case *overflow is set to
 * true, *chain refers to the value, and item->value is not set.
 */
static void
copy_item(TreeTuple *tuple, bool want_value, TreeItem *item,
		  OverflowRef *chain, bool *overflow)
{
	Size		payload = tree_payload_size(tuple);
	char	   *copy;

	*overflow = false;
	item->value = NULL;
	if (tuple->flags & TREE_TUPLE_OVERFLOW)
	{
		memcpy(chain, tree_payload(tuple), sizeof(OverflowRef));
		item->value_len = chain->size;
		*overflow = want_value;
		payload = 0;
	}
	else
	{
		item->value_len = (uint32) payload;
		if (!want_value)
			payload = 0;
	}
	tree_tuple_key(tuple, &item->key);
	copy = palloc(item->key.len + payload + 1);
	memcpy(copy, item->key.data, item->key.len + payload);
	item->key.data = copy;
	if (want_value && !*overflow)
		item->value = copy + item->key.len;
}

/*
 * Find the first item at or after *key, and copy it into the current memory
 * context.  Of a value on overflow pages, at most max_value bytes are copied.
 */
static bool
lookup_item(Relation rel, TreeId tree, const TreeKey *key, bool want_value,
			uint32 max_value, TreeItem *item)
{
	for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++)
	{
		Buffer		buffer = tree_descend(rel, tree, key);
		Page		page;
		OverflowRef chain;
		bool		overflow;
		bool		found;
		int			slot;

		if (!BufferIsValid(buffer))
			return false;
		page = BufferGetPage(buffer);
		slot = tree_find(page, key, 0, &found);
		while (slot >= tree_count(page))
		{
			PageRef		ref = tree_right(page);

			UnlockReleaseBuffer(buffer);
			if (ref.block == InvalidBlockNumber)
				return false;
			CHECK_FOR_INTERRUPTS();
			buffer = tree_follow(rel, ref, NULL);
			if (!BufferIsValid(buffer))
				break;
			page = BufferGetPage(buffer);
			slot = 0;
		}
		if (!BufferIsValid(buffer))
		{
			/*
			 * the right sibling was merged, and its block may have been used
			 * again: start again
			 */
			continue;
		}

		copy_item(tree_tuple(page, slot), want_value, item, &chain, &overflow);
		UnlockReleaseBuffer(buffer);
		if (overflow)
		{
			uint32		size = Min(chain.size, max_value);
			char	   *value = allocate_value(size);

			if (!tree_chain_read(rel, &chain, size, value))
			{
				pfree(value);
				pfree(unconstify(char *, item->key.data));
				continue;
			}
			item->value = value;
			item->value_len = size;
		}
		return true;
	}
	pagelog_corrupted(rel, TREE_META_BLOCK,
					  "a link within the tree leads to a wrong page");
}

/*
 * reader: find the first item at or after *key, and copy it into the current
 * memory context, with its whole value if want_value is set.
 */
bool
tree_lookup(Relation rel, TreeId tree, const TreeKey *key, bool want_value,
			TreeItem *item)
{
	return lookup_item(rel, tree, key, want_value, PG_UINT32_MAX, item);
}

/*
 * reader: the same, but of a value on overflow pages at most the first
 * max_value bytes.
 */
bool
tree_lookup_head(Relation rel, TreeId tree, const TreeKey *key,
				 uint32 max_value, TreeItem *item)
{
	return lookup_item(rel, tree, key, true, max_value, item);
}

/* ----------------------------------------------------------------
 *		Estimates
 * ----------------------------------------------------------------
 */

/* Where a key belongs on one level of the tree */
typedef struct Position
{
	BlockNumber block;
	int			slot;
	int			count;			/* of the slots on the page */
	PageRef		right;
} Position;

/* Returns false if the tree does not have this level */
static bool
find_position(Relation rel, TreeId tree, const TreeKey *key, uint16 level,
			  Position *position)
{
	Buffer		buffer = descend_to_level(rel, tree, key, level);
	Page		page;
	bool		exists;
	bool		found;

	if (!BufferIsValid(buffer))
		return false;
	page = BufferGetPage(buffer);
	exists = tree_opaque(page)->level == level;
	position->block = BufferGetBlockNumber(buffer);
	position->count = tree_count(page);
	position->right = tree_right(page);
	position->slot = tree_opaque(page)->level == 0 ?
		tree_find(page, key, 0, &found) : tree_find_child(page, key);
	UnlockReleaseBuffer(buffer);
	return exists;
}

/* The number of slots on the next page; those on this one if there is none */
static int
count_to_the_right(Relation rel, const Position *position)
{
	int			count = position->count;
	Buffer		buffer;

	if (position->right.block == InvalidBlockNumber)
		return count;
	buffer = tree_follow(rel, position->right, NULL);
	if (!BufferIsValid(buffer))
		return count;
	count = tree_count(BufferGetPage(buffer));
	UnlockReleaseBuffer(buffer);
	return count;
}

/*
 * tree_estimate() -- see tree.h.
 *
 * Count the slots between the two keys on each level, up to the page that has
 * both.  The pages between are taken to be as full as the first of them.
 */
double
tree_estimate(Relation rel, TreeId tree, const TreeKey *from, const TreeKey *to)
{
	double		items = 0;
	double		per_slot = 1;
	Position	first;
	Position	last;

	for (uint16 level = 0; find_position(rel, tree, from, level, &first) &&
		 find_position(rel, tree, to, level, &last); level++)
	{
		/* the child with *from has been counted on the level below */
		int			slots = last.slot - first.slot - (level > 0 ? 1 : 0);

		if (first.block == last.block)
			return items + Max(slots, 0) * per_slot;
		items += Max(first.count + slots, 0) * per_slot;
		per_slot *= count_to_the_right(rel, &first);
	}
	return items;
}

/* ----------------------------------------------------------------
 *		Scans
 * ----------------------------------------------------------------
 */

/*
 * reader: start a scan before the first item.  It is allocated in the current
 * memory context.
 */
TreeScan *
tree_scan_begin(Relation rel, TreeId tree)
{
	TreeScan   *scan = palloc(sizeof(TreeScan));

	scan->rel = rel;
	scan->tree = tree;
	tree_seek(scan, &TreeKeyMinimum);
	return scan;
}

/* reader: position the scan before the first item at or after *key */
void
tree_seek(TreeScan *scan, const TreeKey *key)
{
	if (key->len > TREE_MAX_KEY_BYTES)
		elog(ERROR, "key of %u bytes is too long", key->len);
	scan->start = *key;
	memmove(scan->start_data, key->data, key->len);
	scan->start.data = scan->start_data;
	scan->have_page = false;
	scan->ended = false;
}

/* reader: the same, for a key that is not before the scan's position */
void
tree_skip(TreeScan *scan, const TreeKey *key)
{
	Page		page = scan->page.data;
	bool		found;

	if (scan->have_page &&
		(tree_high(page) == NULL || tree_compare(key, tree_high(page)) < 0))
		scan->slot = tree_find(page, key, scan->slot, &found);
	else
		tree_seek(scan, key);
}

bool
tree_scan_needs_leaf(TreeScan *scan)
{
	return !scan->have_page || scan->slot >= tree_count(scan->page.data);
}

/* Copy the leaf whose range contains scan->start */
static bool
load_start(TreeScan *scan)
{
	Buffer		buffer = tree_descend(scan->rel, scan->tree, &scan->start);
	bool		found;

	if (!BufferIsValid(buffer))
		return false;
	memcpy(scan->page.data, BufferGetPage(buffer), BLCKSZ);
	UnlockReleaseBuffer(buffer);
	scan->slot = tree_find(scan->page.data, &scan->start, 0, &found);
	scan->have_page = true;
	return true;
}

/*
 * Copy the right sibling.  If it is no longer the expected page, search for
 * the high key of the current leaf: all remaining items are at or after it.
 */
static bool
load_right(TreeScan *scan)
{
	Page		old = scan->page.data;
	PageRef		ref = tree_right(old);
	Buffer		buffer;

	if (ref.block == InvalidBlockNumber)
		return false;
	CHECK_FOR_INTERRUPTS();
	buffer = tree_follow(scan->rel, ref, NULL);
	if (!BufferIsValid(buffer))
	{
		TreeKey		high;

		tree_tuple_key(tree_high(old), &high);
		tree_seek(scan, &high);
		return load_start(scan);
	}
	memcpy(scan->page.data, BufferGetPage(buffer), BLCKSZ);
	UnlockReleaseBuffer(buffer);
	scan->slot = 0;
	return true;
}

static inline void
item_of_tuple(TreeTuple *tuple, TreeItem *item)
{
	tree_tuple_key(tuple, &item->key);
	if (tuple->flags & TREE_TUPLE_OVERFLOW)
	{
		OverflowRef chain;

		memcpy(&chain, tree_payload(tuple), sizeof(OverflowRef));
		item->value = NULL;
		item->value_len = chain.size;
	}
	else
	{
		item->value = tree_payload(tuple);
		item->value_len = (uint32) tree_payload_size(tuple);
	}
}

/* reader: go to the next item; false at the end. */
bool
tree_next(TreeScan *scan, TreeItem *item)
{
	if (scan->ended)
		return false;
	if (!scan->have_page && !load_start(scan))
	{
		scan->ended = true;
		return false;
	}
	while (scan->slot >= tree_count(scan->page.data))
	{
		if (!load_right(scan))
		{
			scan->ended = true;
			return false;
		}
	}
	item_of_tuple(tree_tuple(scan->page.data, scan->slot++), item);
	return true;
}

bool
tree_scan_peek(TreeScan *scan, int ahead, TreeItem *item)
{
	if (!scan->have_page || scan->slot + ahead >= tree_count(scan->page.data))
		return false;
	item_of_tuple(tree_tuple(scan->page.data, scan->slot + ahead), item);
	return true;
}

/*
 * reader: go to the item with exactly this key; false if there is none.
 *
 * The copy of the current leaf is searched first, so the item may be outdated.
 * Use this only for items that never change.  Finding many items that are
 * close together then takes hardly longer than finding one.
 */
bool
tree_scan_find(TreeScan *scan, const TreeKey *key, TreeItem *item)
{
	bool		found = false;

	if (scan->have_page)
	{
		scan->slot = tree_find(scan->page.data, key, 0, &found);
		scan->ended = false;
	}
	if (!found)
		tree_seek(scan, key);
	return tree_next(scan, item) &&
		(found || tree_key_compare(&item->key, key) == 0);
}

/* The tuple of the item that tree_next() has just returned */
static TreeTuple *
current_tuple(TreeScan *scan)
{
	if (!scan->have_page || scan->slot < 1)
		elog(ERROR, "tree scan is not on an item");
	return tree_tuple(scan->page.data, scan->slot - 1);
}

/*
 * reader: read the value of the item that tree_next() has just returned, into
 * the current memory context.  Needed if item->value was NULL.  False if the
 * item was removed meanwhile.
 */
bool
tree_scan_value(TreeScan *scan, TreeItem *item)
{
	return tree_scan_head(scan, PG_UINT32_MAX, item);
}

/*
 * reader: the same, but of a value on overflow pages at most the first
 * max_value bytes.
 */
bool
tree_scan_head(TreeScan *scan, uint32 max_value, TreeItem *item)
{
	TreeTuple  *tuple = current_tuple(scan);
	OverflowRef chain;
	TreeItem	now;
	char	   *value;
	uint32		size;

	if (!(tuple->flags & TREE_TUPLE_OVERFLOW))
	{
		value = palloc(tree_payload_size(tuple) + 1);
		memcpy(value, tree_payload(tuple), tree_payload_size(tuple));
		item->value = value;
		return true;
	}

	memcpy(&chain, tree_payload(tuple), sizeof(OverflowRef));
	size = Min(chain.size, max_value);
	value = allocate_value(size);
	if (tree_chain_read(scan->rel, &chain, size, value))
	{
		item->value = value;
		item->value_len = size;
		return true;
	}
	pfree(value);

	/* the item was replaced or removed after the leaf was copied */
	if (!tree_lookup_head(scan->rel, scan->tree, &item->key, max_value, &now) ||
		tree_key_compare(&now.key, &item->key) != 0)
		return false;
	item->value = now.value;
	item->value_len = now.value_len;
	return true;
}

void
tree_scan_end(TreeScan *scan)
{
	pfree(scan);
}

/* ----------------------------------------------------------------
 *		Reading ahead
 * ----------------------------------------------------------------
 */

/*
 * Ask the operating system to read a page.  True if it may be on its way now
 */
static bool
prefetch(Relation rel, BlockNumber block)
{
	return storage_prefetch_used(rel, block, tree_end);
}

/* Note that the leaves before a tuple's key are requested; NULL: all */
static void
set_ahead(TreeAhead *ahead, const TreeTuple *end)
{
	ahead->begun = true;
	ahead->all = end == NULL;
	if (ahead->all)
		return;
	tree_tuple_key(end, &ahead->end);
	ahead->end.data = memcpy(ahead->end_data, ahead->end.data, ahead->end.len);
}

bool
tree_is_prefetched(const TreeAhead *ahead, const TreeKey *key)
{
	return ahead->begun &&
		(ahead->all || tree_key_compare(key, &ahead->end) < 0);
}

/*
 * reader: request the first leaves with keys from *from to *to.
 *
 * Only leaves with the same parent are requested.  A range rarely has more,
 * and the caller can request them when it gets there.  The inner pages are
 * read for this; there are so few of them that they are usually in shared
 * buffers.
 */
int
tree_prefetch(Relation rel, TreeId tree, const TreeKey *from, const TreeKey *to,
			  TreeAhead *ahead)
{
	BlockNumber blocks[TREE_MAX_PREFETCH];
	int			nblocks = 0;
	int			asked = 0;
	Buffer		buffer;
	Page		page;

	if (tree_is_prefetched(ahead, to))
		return 0;
	if (tree_is_prefetched(ahead, from))
		from = &ahead->end;
	buffer = descend_to_level(rel, tree, from, 1);
	set_ahead(ahead, NULL);
	if (!BufferIsValid(buffer))
		return 0;
	page = BufferGetPage(buffer);
	if (!tree_is_leaf(page))
	{
		int			slot = tree_find_child(page, from);

		do
			blocks[nblocks++] = tree_child(page, slot++).block;
		while (slot < tree_count(page) && nblocks < TREE_MAX_PREFETCH &&
			   tree_compare(to, tree_tuple(page, slot)) >= 0);
		set_ahead(ahead, slot < tree_count(page) ? tree_tuple(page, slot) :
				  tree_high(page));
	}
	UnlockReleaseBuffer(buffer);
	for (int i = 0; i < nblocks; i++)
		asked += prefetch(rel, blocks[i]) ? 1 : 0;
	return asked;
}

/*
 * reader: if the value of the item that tree_next() has just returned is on
 * overflow pages, request the page that must be read to free them.
 */
void
tree_scan_prefetch_value(TreeScan *scan)
{
	TreeTuple  *tuple = current_tuple(scan);
	OverflowRef chain;

	if (!(tuple->flags & TREE_TUPLE_OVERFLOW))
		return;
	memcpy(&chain, tree_payload(tuple), sizeof(OverflowRef));
	(void) prefetch(scan->rel, chain.tail);
}

/* ----------------------------------------------------------------
 *		Dividing a batch of changes
 * ----------------------------------------------------------------
 */

/*
 * reader: how many changes to carry out now, at least at_least (one or more),
 * so that the leaf of the last one has no further changes.
 */
int
tree_whole_leaves(Relation rel, TreeId tree, const TreeChange *changes,
				  int nchanges, int at_least)
{
	int			n = at_least;
	Buffer		leaf;
	TreeTuple  *high;

	if (n >= nchanges)
		return nchanges;
	leaf = tree_descend(rel, tree, &changes[n - 1].key);
	if (!BufferIsValid(leaf))
		return n;
	high = tree_high(BufferGetPage(leaf));
	while (n < nchanges &&
		   (high == NULL || tree_compare(&changes[n].key, high) < 0))
		n++;
	UnlockReleaseBuffer(leaf);
	return n;
}
