/*-------------------------------------------------------------------------
 *
 * portions.c
 *	  The portions of an import: its chunks, kept in the tree until it ends.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/portions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/damage.h"
#include "store/copy/portions.h"

/* Number of portions that one call of portions_remove_ended() removes */
#define GARBAGE_PORTIONS	8

/* A portion that the batch has not written yet */
typedef struct PortionEdit
{
	uint64		copy;
	uint64		number;
	char	   *data;
	uint32		len;
} PortionEdit;

void
portion_keep(Store *store, uint64 number, const void *data, uint32 len)
{
	MemoryContext old_context = MemoryContextSwitchTo(store->edit_context);
	PortionEdit *edit = palloc(sizeof(PortionEdit));

	edit->copy = store->meta->import->copy;
	edit->number = number;
	edit->len = len;
	edit->data = MemoryContextAllocHuge(store->edit_context, edit->len);
	memcpy(edit->data, data, len);
	store->import_edits = lappend(store->import_edits, edit);
	MemoryContextSwitchTo(old_context);
	store->nchanges++;
}

static int
edit_cmp(const ListCell *a, const ListCell *b)
{
	const PortionEdit *x = lfirst(a);
	const PortionEdit *y = lfirst(b);

	if (x->copy != y->copy)
		return x->copy < y->copy ? -1 : 1;
	return x->number < y->number ? -1 : x->number > y->number;
}

/*
 * portions_write
 *		Write the portions of the batch.  The caller resets the edit context.
 */
void
portions_write(Store *store, ChangeSlice *slice)
{
	ListCell   *cell;

	list_sort(store->import_edits, edit_cmp);
	foreach(cell, store->import_edits)
	{
		const PortionEdit *edit = lfirst(cell);
		TreeChange *change = next_change(slice);

		number_tree_key(&change->key, SPACE_IMPORT, edit->copy, edit->number);
		change->remove = false;
		change->value = edit->data;
		change->value_len = edit->len;
	}
	store->import_edits = NIL;
}

/* Read a portion of the current import into the current memory context */
Quorum__CopyChunk *
portion_read(Store *store, uint64 number)
{
	uint64		copy = store->meta->import->copy;
	Quorum__CopyChunk *chunk;
	TreeKey		tree_key;
	TreeItem	item;
	ListCell   *cell;

	foreach(cell, store->import_edits)
	{
		const PortionEdit *edit = lfirst(cell);

		if (edit->copy == copy && edit->number == number)
			return copy_unpack(edit->data, edit->len);
	}

	number_tree_key(&tree_key, SPACE_IMPORT, copy, number);
	if (!tree_lookup(store->view.tree, TREE_MAIN, &tree_key, true, &item) ||
		tree_key_compare(&item.key, &tree_key) != 0 ||
		(chunk = copy_unpack(item.value, item.value_len)) == NULL)
		ereport(ERROR,
				(errdamage(NULL),
				 errmsg("portion %llu of an import is missing or damaged",
						(unsigned long long) number)));
	return chunk;
}

/* Remove some portions of imports that have ended; false if there is none */
bool
portions_remove_ended(Store *store, Relation tree)
{
	TreeChange	removals[GARBAGE_PORTIONS];
	TreeScan   *scan;
	TreeKey		seek_key;
	TreeItem	item;
	int			n = 0;

	scan = tree_scan_begin(tree, TREE_MAIN);
	number_tree_key(&seek_key, SPACE_IMPORT, 0, 0);
	tree_seek(scan, &seek_key);
	while (n < GARBAGE_PORTIONS && tree_next(scan, &item) &&
		   item.key.space == SPACE_IMPORT)
	{
		if (store->meta->import != NULL &&
			item.key.major == store->meta->import->copy)
		{
			number_tree_key(&seek_key, SPACE_IMPORT, item.key.major + 1, 0);
			if (seek_key.major == 0)
				break;
			tree_seek(scan, &seek_key);
			continue;
		}
		memset(&removals[n], 0, sizeof(TreeChange));
		number_tree_key(&removals[n].key, SPACE_IMPORT, item.key.major,
						item.key.minor);
		removals[n].remove = true;
		n++;
	}
	tree_scan_end(scan);

	if (n > 0)
		tree_apply(tree, TREE_MAIN, removals, n, NULL, 0);
	return n > 0;
}
