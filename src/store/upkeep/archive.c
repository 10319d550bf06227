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
 * The order is: the meta, the copies, the removal of the puts, that of the
 * tombstones which hide them.  See versions.c for the readers.  A compaction
 * would not look for copies that a crash has left before their meta.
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
	TreeChange *puts;			/* removals */
	TreeChange *tombstones;
	int			ncopies;
	int			nputs;
	int			ntombstones;
	int			max;			/* of ncopies; more than a cut leaves */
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

static void
add_item(Move *move, TreeScan *scan, TreeItem *item, const KeyVersion *cause)
{
	TreeChange *removal;
	KeyVersion	version;

	if (!tree_scan_value(scan, item))
		elog(ERROR, "version of a key has vanished");
	item->key.data = cause->key;
	move->copies[move->ncopies++] = (TreeChange) {
		.key = archive_tree_key(&item->key),
		.value = item->value, .value_len = item->value_len};
	move->bytes += item->key.len + item->value_len;
	decode_version(item, &version);
	removal = version.tombstone ? &move->tombstones[move->ntombstones++] :
		&move->puts[move->nputs++];
	*removal = (TreeChange) {.key = item->key, .remove = true};
}

/*
 * The move ends within a key, whose tombstones begin at "first".  The oldest of
 * them may still hide something, and the next move needs to find the cause.
 */
static void
leave_tombstones(Move *move, int first, const KeyVersion *cause)
{
	if (move->ntombstones > first)
		move->ntombstones--;
	if (move->ntombstones > first && cause->tombstone)
		memmove(&move->tombstones[first], &move->tombstones[first + 1],
				(--move->ntombstones - first) * sizeof(TreeChange));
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

	/* if it is gone, it was moved before, or a compaction is at work */
	if (!tree_scan_find(scan, &key, &item))
		return true;
	move->revision = Max(move->revision, cause->revision);
	if (cause->tombstone)
		add_item(move, scan, &item, cause);
	while (tree_next(scan, &item) && item.key.space == key.space &&
		   bytes_equal(item.key.data, item.key.len, key.data, key.len))
	{
		if (move->ncopies >= move->max ||
			(move->nputs > 0 && move->bytes >= STORE_WRITE_BYTES))
		{
			leave_tombstones(move, before.ntombstones, cause);
			return false;
		}
		add_item(move, scan, &item, cause);
	}
	if (move->ncopies - before.ncopies < least)
		*move = before;
	return true;
}

static void
carry_out(Store *store, Relation tree, const Move *move)
{
	if (move->ncopies == 0)
		return;
	store->meta->archived_revision = Max(store->meta->archived_revision,
										 move->revision);
	store_write_upkeep(store, tree, NULL, 0);
	tree_apply(tree, TREE_MAIN, move->copies, move->ncopies, NULL, 0);
	tree_apply(tree, TREE_MAIN, move->puts, move->nputs, NULL, 0);
	tree_apply(tree, TREE_MAIN, move->tombstones, move->ntombstones, NULL, 0);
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

/* Has the key a version that a snapshot still expects in its place? */
static bool
is_spared(const IndexWork *work, Relation tree, const KeyVersion *cause)
{
	TreeKey		key;
	TreeItem	item;

	if (work->spared == 0)
		return false;
	version_tree_key(&key, cause->set, cause->key, cause->key_len, work->spared,
					 PG_INT64_MAX);
	return tree_lookup(tree, TREE_MAIN, &key, false, &item) &&
		item.key.space == key.space &&
		bytes_equal(item.key.data, item.key.len, key.data, key.len);
}

/* Returns false if some of it is left */
static bool
move_versions(Store *store, Relation tree, const KeyVersion *causes, int n)
{
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	Move		move = {.max = store_index_sizes.changes + n};
	IndexWork  *work = store->index;
	const KeyVersion *cause = NULL;
	bool		whole = true;

	move.copies = palloc((move.max + n) * sizeof(TreeChange));
	move.puts = palloc(move.max * sizeof(TreeChange));
	move.tombstones = palloc((move.max + n) * sizeof(TreeChange));
	for (int i = 0; whole && i < n; i++)
	{
		/* the newest change of a key stands for the others */
		if (cause != NULL && bytes_equal(cause->key, cause->key_len,
										 causes[i].key, causes[i].key_len))
			continue;
		cause = &causes[i];
		if (is_spared(work, tree, cause))
		{
			if (work->passed_over == 0 || cause->revision < work->passed_over)
				work->passed_over = cause->revision;
			continue;
		}
		whole = add_versions(&move, scan, cause,
							 cause->tombstone ? 0 : store_index_sizes.versions);
	}
	tree_scan_end(scan);
	carry_out(store, tree, &move);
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
