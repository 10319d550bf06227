/*-------------------------------------------------------------------------
 *
 * changes.c
 *	  Scans of the revision index.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/mvcc/changes.h"

void
changes_begin(ChangeScan *changes, Relation tree, KeySet set,
			  StorePosition from, StorePosition end)
{
	TreeKey		first;

	changes->scan = tree_scan_begin(tree, TREE_MAIN);
	changes->space = space_in_set(SPACE_REVISION, set);
	changes->next = from;
	changes->end = end;
	number_tree_key(&first, changes->space, from.revision, from.sub);
	tree_seek(changes->scan, &first);
}

/*
 * The next change, as decode_index() gives it; valid until the next call.  A
 * reader must check afterwards that no compaction has removed any.
 */
bool
changes_next(ChangeScan *changes, KeyVersion *change)
{
	TreeItem	item;

	while (tree_next(changes->scan, &item) && item.key.space == changes->space)
	{
		if (item.value == NULL && !tree_scan_value(changes->scan, &item))
			continue;
		decode_index(&item, change);
		if (!position_precedes(position_of(change), changes->end))
			break;
		changes->next = (StorePosition) {change->revision, change->sub + 1};
		return true;
	}
	changes->next = changes->end;
	return false;
}

void
changes_end(ChangeScan *changes)
{
	tree_scan_end(changes->scan);
}

static int
compare_changes(const void *a, const void *b)
{
	const KeyVersion *x = a;
	const KeyVersion *y = b;
	int			cmp = bytes_compare(x->key, x->key_len, y->key, y->key_len);

	return cmp != 0 ? cmp : position_precedes(position_of(x), position_of(y)) -
		position_precedes(position_of(y), position_of(x));
}

/* Sort changes as versions are stored: by key, and the newest first */
void
changes_sort(KeyVersion *changes, int n)
{
	qsort(changes, n, sizeof(KeyVersion), compare_changes);
}
