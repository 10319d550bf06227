/*-------------------------------------------------------------------------
 *
 * tree_merge.c
 *	  Merging pages of the B+tree that are empty or nearly empty.
 *
 * A merge concerns two neighbours with the same parent.  The left page takes
 * over the items, the range and the right link of the right page.  The parent
 * loses the downlink to the right page, and the right page is freed.  All of
 * this is one record.  So the lower bound of a page's range never changes
 * while the page is in use.  Readers rely on this when they follow a downlink.
 *
 * Pages with different parents are not merged.  An empty leaf can therefore
 * remain as the first child of its parent, if the next leaf is too full to be
 * merged into it.  It is merged later, when the next leaf has become empty, or
 * it is used again for new keys in its range.
 *
 * When most of a store is removed, nearly all leaves are freed one after the
 * other.  Therefore, if a batch leaves few items on a leaf, the leaf is merged
 * before it is changed (tree_remove_leaf()): the remaining items move to the
 * left sibling, and the leaf itself is neither logged nor written.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_merge.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "tree_int.h"

/* Two pages are merged only if the result uses at most this much space */
#define MERGE_UP_TO			(TREE_PAGE_ROOM * 3 / 4)

/* tree_pack() adds items to a leaf until it uses this much, */
#define PACK_UP_TO			(TREE_PAGE_ROOM * 9 / 10)

/* if that leaf and the next one together use less than this */
#define PACK_PAIRS_BELOW	(TREE_PAGE_ROOM * 4 / 3)

static Buffer
read_child(TreeWriter *w, Page parent, int slot)
{
	PageRef		ref = tree_child(parent, slot);
	Buffer		buffer = tree_writer_read(w, ref.block,
										  tree_opaque(parent)->level - 1);

	if (!tree_page_is(w->rel, BufferGetPage(buffer), ref))
		pagelog_corrupted(w->rel, ref.block,
						  "a downlink leads to the wrong page");
	return buffer;
}

/* The tuples of a page that a merge removes instead of moving them */
typedef struct Gone
{
	int			count;
	Size		space;
	bool		slots[TREE_MAX_COUNT];
} Gone;

/* May the child in slot + 1 be merged into the child in slot? */
static bool
may_merge(Page parent, int slot, Page left, Page right, const Gone *gone,
		  Size limit)
{
	Size		sum = tree_used_space(left) + tree_used_space(right);
	int			moving = tree_count(right);

	if ((tree_opaque(left)->flags | tree_opaque(right)->flags) &
		TREE_PAGE_SPLIT)
		return false;
	if (tree_high(left) != NULL)
		sum -= tree_tuple_space(tree_high(left)->size);
	if (gone != NULL)
	{
		sum -= gone->space;
		moving -= gone->count;
	}
	if (!tree_is_leaf(right))
		sum += tree_tuple_space(tree_tuple(parent, slot + 1)->size);
	if (moving <= (tree_is_leaf(right) ? 0 : 1))
		limit = TREE_PAGE_ROOM;
	return sum <= limit;
}

/* Append the tuples from slot "first" on, except for those to be removed */
static void
copy_moving(Page to, Page from, int first, const Gone *gone)
{
	for (int i = first; i < tree_count(from); i++)
	{
		if (gone == NULL || !gone->slots[i])
			tree_page_copy(to, from, i, i + 1);
	}
}

/*
 * Merge the child in slot + 1 of parent into the child in slot, if possible.
 * If gone is not NULL, the right child is a leaf, and the tuples in gone are
 * removed from it.  True if the pages were merged.
 */
static bool
merge_children(TreeWriter *w, Buffer parent, int slot, const Gone *gone,
			   Size limit)
{
	Page		parent_page = BufferGetPage(parent);
	Buffer		left = read_child(w, parent_page, slot);
	Buffer		right = read_child(w, parent_page, slot + 1);
	bool		merge = may_merge(parent_page, slot, BufferGetPage(left),
								  BufferGetPage(right), gone, limit);

	if (merge)
	{
		Page		source = BufferGetPage(right);
		int			first = 0;
		PageLog		log;
		Page		page;

		if (tree_right(BufferGetPage(left)).block !=
			BufferGetBlockNumber(right))
			pagelog_corrupted(w->rel, BufferGetBlockNumber(left),
						   "the right link and the parent disagree");
		pagelog_begin(&log, w->rel);
		page = pagelog_change(&log, left);
		if (tree_high(source) != NULL)
		{
			TreeKey		high;

			tree_tuple_key(tree_high(source), &high);
			tree_page_set_high(page, &high);
		}
		else
			tree_page_set_high(page, NULL);
		tree_page_set_right(page, tree_right(source));
		if (!tree_is_leaf(source))
		{
			/*
			 * the parent has the real key of the right page's first downlink
			 */
			TreeKey		key;

			tree_tuple_key(tree_tuple(parent_page, slot + 1), &key);
			tree_page_insert_child(page, tree_count(page), &key,
								   tree_child(source, 0));
			first = 1;
		}
		copy_moving(page, source, first, gone);
		tree_page_remove(pagelog_change(&log, parent), slot + 1);
		tree_free_page(w, &log, right);
		w->lsn = pagelog_finish(&log);
	}
	ReleaseBuffer(left);
	ReleaseBuffer(right);
	return merge;
}

/*
 * Try to merge the page whose range contains *key with one of its neighbours,
 * on the given level.  If this leaves the parent nearly empty, the parent is
 * merged too.  If the page is its parent's only child, the parent is merged
 * first, so that the page gets neighbours.
 */
static bool
merge_level(TreeWriter *w, const TreeKey *key, uint16 level)
{
	Buffer		parent;
	Page		page;
	int			slot;
	bool		merged;
	bool		alone;
	bool		sparse;

	if (tree_writer_meta(w)->roots[w->tree].level <= level)
		return false;
	parent = tree_writer_find(w, key, level + 1);
	page = BufferGetPage(parent);
	slot = tree_find_child(page, key);
	merged = (slot > 0 &&
			  merge_children(w, parent, slot - 1, NULL, MERGE_UP_TO)) ||
		(slot + 1 < tree_count(page) &&
		 merge_children(w, parent, slot, NULL, MERGE_UP_TO));
	alone = tree_count(page) == 1;
	sparse = tree_is_sparse(page);
	ReleaseBuffer(parent);

	if (!merged && alone)
		return merge_level(w, key, level + 1) && merge_level(w, key, level);
	if (merged && sparse)
		merge_level(w, key, level + 1);
	return merged;
}

/* As long as the root has only one child, make that child the root */
static void
lower_root(TreeWriter *w)
{
	TreeRoot   *root = &tree_writer_meta(w)->roots[w->tree];

	while (root->level > 0)
	{
		Buffer		buffer = storage_read(w->rel, root->block);
		Page		page = BufferGetPage(buffer);
		bool		lower = tree_count(page) == 1 &&
			!(tree_opaque(page)->flags & TREE_PAGE_SPLIT);

		if (lower)
		{
			PageRef		child = tree_child(page, 0);
			PageLog		log;
			TreeRoot   *changed;

			pagelog_begin(&log, w->rel);
			changed = &tree_change_meta(w, &log)->roots[w->tree];
			changed->block = child.block;
			changed->incarnation = child.incarnation;
			changed->level--;
			tree_free_page(w, &log, buffer);
			w->lsn = pagelog_finish(&log);
		}
		ReleaseBuffer(buffer);
		if (!lower)
			break;
	}
}

/*
 * writer: items were removed from the leaf whose range contains *key.  If it
 * is nearly empty, merge it.
 */
void
tree_merge(TreeWriter *w, const TreeKey *key)
{
	Buffer		leaf = tree_writer_find(w, key, 0);
	bool		sparse = tree_is_sparse(BufferGetPage(leaf));

	ReleaseBuffer(leaf);
	if (sparse && merge_level(w, key, 0))
		lower_root(w);
}

/*
 * Find the tuples that the first changes remove from the leaf.  Returns how
 * many of the changes concern the leaf.  0 if one of them is not a removal, or
 * if it removes a long value.
 */
static int
find_gone(Page leaf, const TreeChange *changes, int nchanges, Gone *gone)
{
	TreeTuple  *high = tree_high(leaf);
	int			slot = 0;
	int			n;

	gone->count = 0;
	gone->space = 0;
	memset(gone->slots, 0, tree_count(leaf) * sizeof(bool));
	for (n = 0; n < nchanges; n++)
	{
		TreeTuple  *tuple;
		bool		found;

		if (high != NULL && tree_compare(&changes[n].key, high) >= 0)
			break;
		if (!changes[n].remove)
			return 0;
		slot = tree_find(leaf, &changes[n].key, slot, &found);
		if (!found)
			continue;
		tuple = tree_tuple(leaf, slot);
		if (tuple->flags & TREE_TUPLE_OVERFLOW)
			return 0;
		gone->slots[slot++] = true;
		gone->count++;
		gone->space += tree_tuple_space(tuple->size) + sizeof(uint16);
	}
	return n;
}

/*
 * writer: carry out the first removals of a batch by freeing the leaf that
 * they concern.  The items that remain move to the left sibling.
 *
 * Returns how many changes were carried out.  0 if this was not possible: too
 * many items would remain, or there is no left sibling with the same parent
 * and enough space.
 *
 * The leaf keeps its contents until it is used again.  The caller keeps the
 * pin.
 */
int
tree_remove_leaf(TreeWriter *w, Buffer leaf, const TreeChange *changes,
				 int nchanges)
{
	Page		page = BufferGetPage(leaf);
	const TreeKey *key = &changes[0].key;
	Gone		gone;
	int			n = find_gone(page, changes, nchanges, &gone);
	Buffer		parent;
	int			slot;
	bool		merged;
	bool		sparse;

	if (gone.count == 0 || n == 0 ||
		tree_used_space(page) - gone.space >= TREE_SPARSE_SPACE ||
		tree_writer_meta(w)->roots[w->tree].level == 0)
		return 0;
	parent = tree_writer_find(w, key, 1);
	slot = tree_find_child(BufferGetPage(parent), key);
	merged = slot > 0 &&
		merge_children(w, parent, slot - 1, &gone, MERGE_UP_TO);
	sparse = tree_is_sparse(BufferGetPage(parent));
	ReleaseBuffer(parent);

	if (merged && sparse && merge_level(w, key, 1))
		lower_root(w);
	return merged ? n : 0;
}

/*
 * How many items of a leaf should go to its left sibling?  At least one stays.
 * *separator, of at most max_size, is their new bound, and points into right.
 */
static int
count_to_shift(Page left, Page right, Size max_size, TreeKey *separator)
{
	Size		used = tree_used_space(left) -
		tree_tuple_space(tree_high(left)->size);
	int			best = 0;

	if (((tree_opaque(left)->flags | tree_opaque(right)->flags) &
		 TREE_PAGE_SPLIT) || used + tree_used_space(right) >= PACK_PAIRS_BELOW)
		return 0;
	for (int n = 1; n < tree_count(right) && used < PACK_UP_TO; n++)
	{
		TreeTuple  *tuple = tree_tuple(right, n - 1);
		TreeKey		last;
		TreeKey		next;
		TreeKey		between;
		Size		size;

		used += tree_tuple_space(tuple->size) + sizeof(uint16);
		tree_tuple_key(tuple, &last);
		tree_tuple_key(tree_tuple(right, n), &next);
		tree_separator(&last, &next, &between);
		size = tree_tuple_space(tree_key_size(&between));
		if (size <= max_size && used + size <= TREE_PAGE_ROOM)
		{
			best = n;
			*separator = between;
		}
	}
	return best;
}

/*
 * Move the first items of the leaf in slot + 1 to the one in slot.  That raises
 * its lower bound, so it gets a new incarnation.
 */
static void
shift_items(TreeWriter *w, Buffer parent, int slot)
{
	Page		page = BufferGetPage(parent);
	Buffer		left = read_child(w, page, slot);
	Buffer		right = read_child(w, page, slot + 1);
	Page		source = BufferGetPage(right);
	Size		room = tree_free_space(page) - sizeof(Downlink) +
		tree_tuple_space(tree_tuple(page, slot + 1)->size);
	TreeKey		bound;
	int			n = count_to_shift(BufferGetPage(left), source, room, &bound);

	if (n > 0)
	{
		PageLog		log;
		PageRef		ref;

		pagelog_begin(&log, w->rel);
		ref.block = BufferGetBlockNumber(right);
		ref.incarnation = ++tree_change_meta(w, &log)->last_incarnation;

		page = pagelog_change(&log, left);
		tree_page_set_high(page, &bound);
		tree_page_set_right(page, ref);
		tree_page_copy(page, source, 0, n);

		page = pagelog_change(&log, right);
		tree_opaque(page)->incarnation = ref.incarnation;
		while (n > 0)
			tree_page_remove(page, --n);

		page = pagelog_change(&log, parent);
		tree_page_remove(page, slot + 1);
		tree_page_insert_child(page, slot + 1, &bound, ref);
		w->lsn = pagelog_finish(&log);
	}
	ReleaseBuffer(left);
	ReleaseBuffer(right);
}

/*
 * writer: fill the leaf whose range contains *key from its right sibling, if
 * the two are less than two thirds full.  True if that sibling was freed.
 */
bool
tree_pack(TreeWriter *w, const TreeKey *key)
{
	Buffer		parent;
	int			slot;
	bool		merged = false;
	bool		sparse;

	if (tree_writer_meta(w)->roots[w->tree].level == 0)
		return false;
	parent = tree_writer_find(w, key, 1);
	slot = tree_find_child(BufferGetPage(parent), key);
	if (slot + 1 < tree_count(BufferGetPage(parent)))
	{
		merged = merge_children(w, parent, slot, NULL, TREE_PAGE_ROOM);
		if (!merged)
			shift_items(w, parent, slot);
	}
	sparse = tree_is_sparse(BufferGetPage(parent));
	ReleaseBuffer(parent);

	if (merged && sparse)
	{
		(void) merge_level(w, key, 1);
		lower_root(w);
	}
	return merged;
}
