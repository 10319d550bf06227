/*-------------------------------------------------------------------------
 *
 * archive.c
 *	  Moves deleted keys and old versions out of the way of the present.
 *
 * A deletion moves its tombstone and all versions before it.  A put moves the
 * versions before it if they are many: a few cost a scan little, and would
 * each cost the archive a page.  To spare the lookup, only a sample of the
 * puts is looked at.  A key that is written often is soon among them.
 *
 * The order is: the copies, the meta, the removal of the older versions, that
 * of the tombstones which hide them.  See versions.c for the readers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/archive.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"

#include "store/upkeep/index.h"

typedef struct Move
{
	TreeChange *copies;
	TreeChange *older;			/* removals */
	TreeChange *tombstones;
	int			nolder;
	int			ntombstones;
	int			max;			/* of nolder */
	Size		bytes;
	int64		revision;		/* the newest that has caused any of it */
} Move;

static bool
is_cause(const KeyVersion *change)
{
	if (change_effect(change) != 0)
		return change->tombstone;
	return murmurhash32(murmurhash32(change->revision) + change->sub) %
		(2 * store_index_sizes.versions) == 0;
}

/* Collect the changes that may move something, in the order of the tree */
static int
find_causes(ChangeScan *changes, KeyVersion *causes, int max)
{
	int			left = 2 * store_index_sizes.changes;
	int			n = 0;

	while (n < max && left-- > 0 && changes_next(changes, &causes[n]))
	{
		KeyVersion *change = &causes[n];

		if (!is_cause(change))
			continue;
		change->key = (char *) bytes_copy(change->key, change->key_len).data;
		n++;
	}
	changes_sort(causes, n);
	return n;
}

static TreeKey
key_of(const KeyVersion *version)
{
	TreeKey		key;

	version_tree_key(&key, version->set, version->key, version->key_len,
					 version->revision, version->sub);
	return key;
}

/* Add the scan's item; returns its removal */
static TreeChange
add_copy(Move *move, TreeScan *scan, TreeItem *item, const KeyVersion *cause)
{
	if (!tree_scan_value(scan, item))
		elog(ERROR, "version of a key has vanished");
	item->key.data = cause->key;
	move->copies[move->nolder + move->ntombstones] = (TreeChange) {
		.key = archive_tree_key(&item->key),
		.value = item->value, .value_len = item->value_len};
	move->bytes += item->key.len + item->value_len;
	return (TreeChange) {.key = item->key, .remove = true};
}

/*
 * Add what a change has made old, if that is at least so many versions.
 * Returns false if only a part of it has found room.
 */
static bool
add_versions(Move *move, TreeScan *scan, const KeyVersion *cause, int least)
{
	Move		before = *move;
	TreeKey		key = key_of(cause);
	TreeItem	item;
	TreeChange	removal;

	/* if it is gone, it was moved before, or a compaction is at work */
	if (!tree_scan_find(scan, &key, &item))
		return true;
	move->revision = Max(move->revision, cause->revision);
	if (cause->tombstone)
	{
		removal = add_copy(move, scan, &item, cause);
		move->tombstones[move->ntombstones++] = removal;
	}
	while (tree_next(scan, &item) && item.key.space == key.space &&
		   bytes_equal(item.key.data, item.key.len, key.data, key.len))
	{
		if (move->nolder == move->max ||
			(move->nolder > 0 && move->bytes >= STORE_WRITE_BYTES))
			return false;
		removal = add_copy(move, scan, &item, cause);
		move->older[move->nolder++] = removal;
	}
	if (move->nolder - before.nolder < least)
		*move = before;
	return true;
}

/* With keep_last, the last tombstone still hides something */
static void
carry_out(Store *store, Relation tree, const Move *move, bool keep_last)
{
	int			n = move->nolder + move->ntombstones;

	if (n == 0)
		return;
	store->meta->archived_revision = Max(store->meta->archived_revision,
										 move->revision);
	store_write_upkeep(store, tree, move->copies, n);
	tree_apply(tree, TREE_MAIN, move->older, move->nolder, NULL, 0);
	tree_apply(tree, TREE_MAIN, move->tombstones,
			   move->ntombstones - keep_last, NULL, 0);
}

/* Let the disk read the leaves side by side */
static void
prefetch(Relation tree, const KeyVersion *causes, int n)
{
	TreeAhead	keys = {0};
	TreeAhead	archive = {0};

	for (int i = 0; i < n; i++)
	{
		TreeKey		key = key_of(&causes[i]);
		TreeKey		archived = archive_tree_key(&key);

		(void) tree_prefetch(tree, TREE_MAIN, &key, &key, &keys);
		if (causes[i].tombstone)
			(void) tree_prefetch(tree, TREE_MAIN, &archived, &archived,
								 &archive);
	}
}

/* Returns false if some of it is left */
static bool
move_versions(Store *store, Relation tree, const KeyVersion *causes, int n)
{
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	Move		move = {.max = store_index_sizes.changes};
	const KeyVersion *cause = NULL;
	bool		whole = true;

	move.copies = palloc((move.max + n) * sizeof(TreeChange));
	move.older = palloc(move.max * sizeof(TreeChange));
	move.tombstones = palloc(n * sizeof(TreeChange));
	for (int i = 0; whole && i < n; i++)
	{
		/* the newest change of a key stands for the others */
		if (cause != NULL && bytes_equal(cause->key, cause->key_len,
										 causes[i].key, causes[i].key_len))
			continue;
		cause = &causes[i];
		whole = add_versions(&move, scan, cause,
							 cause->tombstone ? 0 : store_index_sizes.versions);
	}
	tree_scan_end(scan);
	carry_out(store, tree, &move, !whole && cause->tombstone);
	return whole;
}

bool
archive_step(Store *store, Relation tree)
{
	Quorum__StoreMeta *meta = store->meta;
	StorePosition next = {meta->archive_next_revision, meta->archive_next_sub};
	int			max = 2 * store_index_sizes.deletions;
	KeyVersion *causes = palloc(max * sizeof(KeyVersion));
	ChangeScan	changes;
	int			n;

	if (next.revision > meta->revision)
		return false;
	changes_begin(&changes, tree, meta->key_set, next,
				  position_after(meta->revision));
	n = find_causes(&changes, causes, max);
	changes_end(&changes);
	prefetch(tree, causes, n);
	if (!move_versions(store, tree, causes, n))
		return true;
	meta->archive_next_revision = changes.next.revision;
	meta->archive_next_sub = changes.next.sub;
	store_write_upkeep(store, tree, NULL, 0);
	return position_precedes(changes.next, changes.end);
}
