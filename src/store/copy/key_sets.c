/*-------------------------------------------------------------------------
 *
 * key_sets.c
 *	  Sets of keyspaces that are not in use: finds one for an import, and
 *	  empties those that imports have left behind.
 *
 * A set is in use if the meta names it, as that of the store or of the import
 * in progress.  The items of all others are garbage, and can be removed in any
 * order.  There are many sets, so that an import need not wait for this.
 *
 * No result depends on the number of a set, so each member makes its own
 * choice.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/key_sets.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/copy/key_sets.h"
#include "store/read/meta.h"

/* One bit for each set */
typedef uint32 SetMask;

StaticAssertDecl(KEY_SETS <= sizeof(SetMask) * BITS_PER_BYTE, "too many sets");

#define SET_BIT(set)	((SetMask) 1 << (set))

static SetMask
sets_in_use(const Quorum__StoreMeta *meta)
{
	SetMask		sets = SET_BIT(meta->key_set);

	if (meta->import != NULL && meta->import->key_set != 0)
		sets |= SET_BIT(meta->import->key_set);
	return sets;
}

/* Make removals of the first items of some sets.  Returns how many. */
static int
find_items(Relation tree, SetMask sets, TreeChange *removals, int max)
{
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	TreeItem	item;
	int			n = 0;

	while (n < max && tree_next(scan, &item))
	{
		int			set = space_set(item.key.space);

		if (set >= 0 && (sets & SET_BIT(set)) != 0)
		{
			item.key.data = memcpy(palloc(item.key.len), item.key.data,
								   item.key.len);
			removals[n++] = (TreeChange) {.key = item.key, .remove = true};
		}
		else
		{
			number_tree_key(&item.key, item.key.space + 1, 0, 0);
			tree_seek(scan, &item.key);
		}
	}
	tree_scan_end(scan);
	return n;
}

/* Remove at most max items of some sets.  Returns false if there was none. */
static bool
remove_some(Relation tree, SetMask sets, int max)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum replaced keys",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	TreeChange *removals = palloc(max * sizeof(TreeChange));
	int			n = find_items(tree, sets, removals, max);

	if (n == max)
		n = tree_whole_leaves(tree, TREE_MAIN, removals, n, (n + 1) / 2);
	if (n > 0)
		tree_apply(tree, TREE_MAIN, removals, n, NULL, 0);
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
	return n > 0;
}

/*
 * key_set_find_empty
 *		Within a batch, find an empty set for an import.  It is never 0.
 *
 * The sets of the published meta are needed if the batch is interrupted.
 *
 * If no set is empty, one is emptied now.  That takes thirty imports while
 * nothing can be removed, for example during one export.  Whoever still reads
 * keys that were replaced learns of it by the generation.
 */
KeySet
key_set_find_empty(Store *store)
{
	Relation	tree = store->view.tree;
	SetMask		used = sets_in_use(store->meta) |
		sets_in_use(store_read_meta(tree));
	KeySet		unused = 0;

	for (KeySet set = 1; set < KEY_SETS; set++)
	{
		TreeChange	first;

		if ((used & SET_BIT(set)) != 0)
			continue;
		if (find_items(tree, SET_BIT(set), &first, 1) == 0)
			return set;
		unused = set;
	}
	tree_next_generation(tree);
	while (remove_some(tree, SET_BIT(unused), STORE_WRITE_SLICE))
		view_poll(&store->view);
	return unused;
}

/*
 * key_sets_collect_garbage
 *		Outside a batch, remove some items of the sets that are not in use.
 *		Returns true while there may be more.
 */
bool
key_sets_collect_garbage(Store *store, Relation tree, int max_items)
{
	return remove_some(tree, ~sets_in_use(store->meta), max_items);
}
