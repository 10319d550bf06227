/*-------------------------------------------------------------------------
 *
 * compact.c
 *	  Physical compaction: removes the versions that a compaction has made
 *	  invisible.
 *
 * A compaction at revision c keeps the newest version of each key that is not
 * newer than c, unless it is a tombstone, and all versions newer than c.  The
 * previous compaction, at revision d, has already done this up to d.  So a
 * version to remove now either was superseded by a change in (d, c], or is a
 * tombstone made in [d, c).  A walk over the revision index from d to c finds
 * all keys concerned.  For each change it removes all versions of the key that
 * are older than the newest one not newer than c, and the change itself if it
 * is a tombstone.  The cost depends on the number of changes since the last
 * compaction, not on the size of the store.
 *
 * At the first change of a key, all old versions of the key are removed.  They
 * are neighbours in the tree, mostly on one page, so this page is changed
 * once.  If each change removed only the version before it, the page would be
 * changed once for each version, each time after the walk had been through the
 * rest of the store.  A store larger than the buffer cache would then be
 * written as many times.
 *
 * Values that are stored apart lie in the order of revisions.  So the walk
 * removes a value when it passes its change, and whole leaves become free.
 * Only the value of a version that has no index item goes with the version,
 * and before it, since nothing else could find the value.
 *
 * The changes of revision c itself, including tombstones, stay in the index
 * until the next compaction, because a watch may begin at the compacted
 * revision and must report them.  That is why the walk begins at d and not at
 * d + 1.
 *
 * The work is done in rounds, of as many changes as maintenance_work_mem
 * allows.  A round sorts its changes by key to examine them, and sorts what it
 * removes.  So it reads and changes each leaf about once.
 *
 * It removes superseded versions, then tombstones, then index items.  The order
 * matters.  If a tombstone were removed before the version it hides, that
 * version would become visible again.  If an index item were removed before
 * its version, the version would never be found and would stay forever.  With
 * this order a round may be interrupted anywhere, even by a crash; the next
 * attempt begins at d again and finds what is left.  compact_done_revision is
 * d.  It changes only at the end.  Beginning again costs little, since the
 * index items of finished rounds are gone.
 *
 * A call does only a part of a round.  What it has collected stays in memory
 * until the next call, and new batches are applied in between.  They cannot
 * invalidate it, because a superseded version stays superseded.  It may be
 * archived meanwhile, so it is removed from both places.
 *
 * The raft worker must not wait for the disk.  So the kernel is asked to read
 * the pages that the next calls will need.  The caller is told, and should do
 * something else before the next call.
 *
 * As a consequence the index covers the revisions from d on.  Versions older
 * than d that are still alive have no index item.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/compact.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "store/copy/import.h"
#include "store/provenance/sweep.h"
#include "store/stage.h"
#include "store/upkeep/census.h"
#include "store/upkeep/index.h"
#include "store/upkeep/key_queue.h"
#include "store/mvcc/values.h"
#include "store/mvcc/versions.h"
#include "store/read/events.h"

/* Pages are prefetched for about so many items at a time, or so many pages */
#define AHEAD_ITEMS		1024
#define AHEAD_PAGES		64

/*
 * Number of neighbouring items, mostly on the same page, that can be read or
 * removed in the time of one item elsewhere in the tree.
 */
#define NEIGHBOURS_PER_STEP	8

/*
 * How many items of leases may be removed in place of one revision.  They are
 * neighbours, so each of them takes less time.
 */
#define LEASE_ITEMS_PER_REVISION	8

/*
 * A portion grows by at most so many items to end with a leaf.  The range of
 * one leaf can have any number of archived keys.
 */
#define LEAF_ITEMS		400
#define MAX_REMOVALS	(AHEAD_ITEMS + LEAF_ITEMS + VALUE_MAX_PIECES)

/* A compaction should end before a quarter as many revisions are new */
#define GROWTH_DIVISOR	4

/* Each phase but the first empties a queue, which earlier ones have filled */
typedef enum RoundPhase
{
	ROUND_READ,
	ROUND_EXAMINE,				/* the changes, by the keys of their versions */
	ROUND_OLD_VALUES,			/* of versions without an index item */
	ROUND_SUPERSEDED,
	ROUND_VALUES,
	ROUND_TOMBSTONES,
	ROUND_INDEXES,
	ROUND_END
} RoundPhase;

typedef enum KeyState
{
	KEY_NEW,
	KEY_BEGUN,					/* the version that stays has been found */
	KEY_DONE					/* and all older ones */
} KeyState;

struct Compaction
{
	MemoryContext context;
	const Store *store;
	KeySet		set;
	int64		target;			/* the revision to compact to */
	int64		begun_at;		/* the revision of the store then */
	StorePosition first;		/* of the index; older versions have no item */
	StorePosition next;			/* the change to read next */

	/* the current round */
	RoundPhase	phase;
	KeyQueue	queues[ROUND_END];
	MemoryContext keys_context; /* the bytes of their keys */
	Size		bytes;			/* that the changes take */
	TreeAhead	ahead;
	TreeAhead	archive_ahead;

	/* the key that was examined last */
	KeyState	key_state;
	TreeKey		kept;			/* its newest version as of the target */
	TreeKey		resume;			/* its first version that was not looked at */

	/* what has been taken from the queues, and prefetched */
	QueuedKey	changes[AHEAD_ITEMS];
	int			n_changes;
	int			examined;
	TreeChange	removals[MAX_REMOVALS];
	uint32		removed_bytes[MAX_REMOVALS];	/* of versions; else 0 */
	int			n_removals;
	int			removed;
};

/* A scan of versions that goes from key to key */
typedef struct Cursor
{
	VersionScan *scan;
	bool		begun;
	bool		valid;
	TreeItem	item;
} Cursor;

/* For the changes of a round, and again for each kind of removal */
static Size
memory_share(void)
{
	return (Size) maintenance_work_mem * 1024 / 4;
}

static void
begin_phase(Compaction *compaction, RoundPhase phase)
{
	compaction->phase = phase;
	compaction->ahead.begun = compaction->archive_ahead.begun = false;
}

static void
begin_round(Compaction *compaction)
{
	MemoryContextReset(compaction->keys_context);
	compaction->bytes = 0;
	compaction->kept = (TreeKey) {0};
	begin_phase(compaction, ROUND_READ);
}

void
store_on_compaction(Store *store, StoreHistoryNeeded needed)
{
	store->history_needed = needed;
}

/*
 * The revision to compact to: the compacted revision, or a lower one if older
 * states are still being read.  Whoever begins to read a state from now on
 * needs nothing below the compacted revision.
 */
static int64
next_target(const Store *store)
{
	int64		target = store->meta->compacted_revision;
	int64		needed;

	if (store->history_needed == NULL)
		return target;

	/* Min() would ask twice, and a reader can end in between */
	needed = store->history_needed();
	return Min(target, needed);
}

static Compaction *
begin_compaction(Store *store, int64 target)
{
	MemoryContext context = AllocSetContextCreate(store->context,
												  "quorum compaction",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	Compaction *compaction = palloc0(sizeof(Compaction));

	Assert(target <= store->meta->compacted_revision);
	compaction->context = context;
	compaction->store = store;
	compaction->set = store->meta->key_set;
	compaction->target = target;
	compaction->begun_at = store->meta->revision;
	compaction->next.revision = Max(store->meta->compact_done_revision, 0);
	compaction->keys_context = AllocSetContextCreate(context,
													 "quorum compaction keys",
													 ALLOCSET_DEFAULT_SIZES);
	for (int phase = 0; phase < ROUND_END; phase++)
		key_queue_init(&compaction->queues[phase]);
	begin_round(compaction);
	MemoryContextSwitchTo(old_context);
	return compaction;
}

/* A compaction beyond the archived revision has left the archive empty */
static bool
has_archive(const Compaction *compaction)
{
	const Quorum__StoreMeta *meta = compaction->store->meta;

	return meta->archived_revision >= Max(meta->compact_done_revision, 1);
}

/* Have a phase remove so many items, with consecutive minor numbers */
static void
add_removal(Compaction *compaction, RoundPhase phase, const TreeKey *key,
			int pieces)
{
	if (pieces > 0)
		key_queue_add(&compaction->queues[phase],
					  (QueuedKey) {.key = *key, .pieces = pieces});
}

/* The same for a version, which the census counts with so many bytes */
static void
add_version(Compaction *compaction, RoundPhase phase, const TreeKey *key,
			uint32 bytes)
{
	key_queue_add(&compaction->queues[phase],
				  (QueuedKey) {.key = *key, .bytes = bytes, .pieces = 1});
}

static void
add_value(Compaction *compaction, RoundPhase phase, const KeyVersion *version,
		  int pieces)
{
	TreeKey		key = value_piece_key(version, 0);

	add_removal(compaction, phase, &key, pieces);
}

static bool
same_user_key(const TreeKey *a, const TreeKey *b)
{
	return a->space == b->space &&
		bytes_equal(a->data, a->len, b->data, b->len);
}

/* Returns the number of pages that may be on their way from the disk now */
static int
prefetch(Relation tree, Compaction *compaction, TreeKey from, TreeKey to)
{
	int			pages = tree_prefetch(tree, TREE_MAIN, &from, &to,
									  &compaction->ahead);

	if (space_letter(from.space) != SPACE_KEY || !has_archive(compaction))
		return pages;
	from = archive_tree_key(&from);
	to = archive_tree_key(&to);
	return pages + tree_prefetch(tree, TREE_MAIN, &from, &to,
								 &compaction->archive_ahead);
}

/* ----------------------------------------------------------------
 *	Reading changes
 * ----------------------------------------------------------------
 */

static TreeKey
index_key(const Compaction *compaction, StorePosition position)
{
	TreeKey		key;

	number_tree_key(&key, space_in_set(SPACE_REVISION, compaction->set),
					position.revision, position.sub);
	return key;
}

static void
add_change(Compaction *compaction, const KeyVersion *change)
{
	TreeKey		index = index_key(compaction, position_of(change));
	QueuedKey	queued = {.pieces = value_pieces(change),
	.tombstone = change->tombstone};
	char	   *key = MemoryContextAlloc(compaction->keys_context,
										 change->key_len);

	memcpy(key, change->key, change->key_len);
	version_tree_key(&queued.key, compaction->set, key, change->key_len,
					 change->revision, change->sub);
	key_queue_add(&compaction->queues[ROUND_EXAMINE], queued);
	compaction->bytes += sizeof(QueuedKey) + change->key_len;
	if (change->revision < compaction->target)
		add_removal(compaction, ROUND_INDEXES, &index, 1);
	if (compaction->first.revision == 0)
		compaction->first = position_of(change);
}

static bool
round_is_full(const Compaction *compaction)
{
	return compaction->next.revision > compaction->target ||
		compaction->bytes >= memory_share();
}

/*
 * Each of the functions for the phases works for the time of max key lookups,
 * or prefetches pages.  It returns their number.
 */
static int
read_some(Relation tree, Compaction *compaction, int max)
{
	StorePosition end = position_after(compaction->target);
	TreeKey		next = index_key(compaction, compaction->next);
	ChangeScan	scan;
	KeyVersion	change;

	if (!tree_is_prefetched(&compaction->ahead, &next))
		return prefetch(tree, compaction, next, index_key(compaction, end));

	changes_begin(&scan, tree, compaction->set, compaction->next, end);
	for (int left = max * NEIGHBOURS_PER_STEP;
		 left > 0 && changes_next(&scan, &change); left--)
		add_change(compaction, &change);
	compaction->next = scan.next;
	changes_end(&scan);
	if (round_is_full(compaction))
		begin_phase(compaction, ROUND_EXAMINE);
	return 0;
}

/* ----------------------------------------------------------------
 *	Examining changes
 * ----------------------------------------------------------------
 */

/* Where the versions of a key begin that are not newer than the target */
static TreeKey
key_at_target(const Compaction *compaction, const TreeKey *key)
{
	TreeKey		result;

	version_tree_key(&result, compaction->set, key->data, key->len,
					 compaction->target, PG_INT64_MAX);
	return result;
}

/* Go to the first version at or after *key; never back */
static void
advance(Cursor *cursor, const TreeKey *key)
{
	if (!cursor->begun)
		versions_seek(cursor->scan, key);
	else if (cursor->valid && tree_key_compare(&cursor->item.key, key) < 0)
		versions_skip(cursor->scan, key);
	else
		return;
	cursor->begun = true;
	cursor->valid = versions_next(cursor->scan, &cursor->item);
}

/* Add the removal of the cursor's version.  The bytes of *key last. */
static void
add_superseded(Compaction *compaction, Cursor *cursor, const TreeKey *key)
{
	KeyVersion	version;

	versions_prefetch_value(cursor->scan);
	add_version(compaction, ROUND_SUPERSEDED, key,
				census_measure(cursor->scan, &cursor->item, &version));
	if (position_precedes(position_of(&version), compaction->first))
		add_value(compaction, ROUND_OLD_VALUES, &version,
				  value_pieces(&version));
}

/*
 * Find the version of a key that stays, and add the removal of the older ones.
 * Returns false if it must go on in the next call, as *left is used up.
 */
static bool
examine_key(Compaction *compaction, Cursor *cursor, const TreeKey *key,
			int *left)
{
	if (!same_user_key(key, &compaction->kept))
	{
		compaction->kept = compaction->resume = key_at_target(compaction, key);
		compaction->key_state = KEY_NEW;
		*left -= NEIGHBOURS_PER_STEP - 1;
	}
	else if (compaction->key_state == KEY_DONE)
		return true;

	advance(cursor, &compaction->resume);
	while (cursor->valid && same_user_key(&cursor->item.key, key))
	{
		TreeKey		found = cursor->item.key;

		found.data = key->data;
		if (compaction->key_state == KEY_NEW)
			compaction->kept = found;
		else if (--*left >= 0)
			add_superseded(compaction, cursor, &found);
		else
		{
			compaction->resume = found;
			return false;
		}
		compaction->key_state = KEY_BEGUN;
		cursor->valid = versions_next(cursor->scan, &cursor->item);
	}
	compaction->key_state = KEY_DONE;
	return true;
}

/* Add what goes with a change, after its key has been examined */
static void
examine_change(Compaction *compaction, const QueuedKey *change)
{
	KeyVersion	version;

	(void) decode_version_key(&change->key, compaction->set, &version);
	if (tree_key_compare(&change->key, &compaction->kept) != 0)
		add_value(compaction, ROUND_VALUES, &version, change->pieces);
	else if (change->tombstone && version.revision < compaction->target)
		add_version(compaction, ROUND_TOMBSTONES, &change->key,
					change->key.len + VERSION_OVERHEAD);
}

static int
take_changes(Relation tree, Compaction *compaction)
{
	KeyQueue   *queue = &compaction->queues[ROUND_EXAMINE];
	const TreeKey *last = &compaction->kept;
	int			pages = 0;

	compaction->n_changes = compaction->examined = 0;
	while (queue->length > 0 && compaction->n_changes < AHEAD_ITEMS &&
		   pages < AHEAD_PAGES)
	{
		QueuedKey  *change = &compaction->changes[compaction->n_changes++];
		TreeKey		end;

		*change = key_queue_take(queue);
		if (same_user_key(&change->key, last))
			continue;
		last = &change->key;
		key_end_tree_key(&end, compaction->set, last->data, last->len);
		pages += prefetch(tree, compaction, key_at_target(compaction, last),
						  end);
	}
	return pages;
}

static bool
all_are_examined(const Compaction *compaction)
{
	return compaction->examined == compaction->n_changes &&
		compaction->queues[ROUND_EXAMINE].length == 0;
}

static int
examine_some(Relation tree, Compaction *compaction, int max)
{
	Cursor		cursor = {0};
	int			left = max * NEIGHBOURS_PER_STEP;

	if (all_are_examined(compaction) ||
		compaction->queues[ROUND_SUPERSEDED].length * sizeof(QueuedKey) >=
		memory_share())
	{
		begin_phase(compaction, ROUND_OLD_VALUES);
		return 0;
	}
	if (compaction->examined == compaction->n_changes)
		return take_changes(tree, compaction);

	cursor.scan = versions_begin(tree, compaction->set,
								 has_archive(compaction) ? VERSIONS_ALL :
								 VERSIONS_PRESENT, NULL);
	for (; left > 0 && compaction->examined < compaction->n_changes; left--)
	{
		const QueuedKey *change = &compaction->changes[compaction->examined];

		if (!examine_key(compaction, &cursor, &change->key, &left))
			break;
		examine_change(compaction, change);
		compaction->examined++;
	}
	versions_end(cursor.scan);
	return 0;
}

/* ----------------------------------------------------------------
 *	Removing items
 * ----------------------------------------------------------------
 */

/*
 * The number of removals that take the time of max key lookups, beginning with
 * the first
 */
static int
portion(const TreeChange *changes, int n, int max)
{
	int			left = max * NEIGHBOURS_PER_STEP;
	int			i;

	for (i = 0; i < n && left > 0; i++)
	{
		const TreeKey *key = &changes[i].key;
		const TreeKey *last = i > 0 ? &changes[i - 1].key : NULL;

		left -= last != NULL &&
			bytes_equal(key->data, key->len, last->data, last->len) &&
			(space_letter(key->space) != SPACE_VALUE ||
			 key->major - last->major <= 1) ? 1 : NEIGHBOURS_PER_STEP;
	}
	return i;
}

/* Ends with a leaf if it can, so that this is not changed twice */
static int
take_removals(Relation tree, Compaction *compaction, KeyQueue *queue)
{
	int			pages = 0;
	int			n = 0;

	while (queue->length > 0 && n + VALUE_MAX_PIECES <= MAX_REMOVALS &&
		   ((n < AHEAD_ITEMS && pages < AHEAD_PAGES) ||
			tree_is_prefetched(&compaction->ahead,
							   &key_queue_first(queue)->key)))
	{
		QueuedKey	first = key_queue_take(queue);
		TreeChange	removal = {.key = first.key, .remove = true};

		for (int piece = 0; piece < first.pieces; piece++)
		{
			removal.key.minor = first.key.minor + piece;
			compaction->removed_bytes[n] = first.bytes;
			compaction->removals[n++] = removal;
		}
		pages += prefetch(tree, compaction, first.key, removal.key);
	}
	compaction->n_removals = n;
	compaction->removed = 0;
	return pages;
}

static int
remove_some(Relation tree, Compaction *compaction, int max)
{
	KeyQueue   *queue = &compaction->queues[compaction->phase];
	TreeChange *changes = compaction->removals + compaction->removed;
	int			left = compaction->n_removals - compaction->removed;
	StoreView	view = {.tree = tree};
	int			n;

	if (left == 0 && queue->length > 0)
		return take_removals(tree, compaction, queue);
	if (left == 0)
	{
		/* the superseded versions may have filled their memory early */
		begin_phase(compaction, compaction->phase == ROUND_SUPERSEDED &&
					!all_are_examined(compaction) ? ROUND_EXAMINE :
					compaction->phase + 1);
		return 0;
	}

	n = portion(changes, left, max);
	n = tree_whole_leaves(tree, TREE_MAIN, changes, Min(left, n + LEAF_ITEMS),
						  n);
	remove_items(&view, changes, n);
	for (int i = 0; i < n && space_letter(changes->key.space) == SPACE_KEY; i++)
		census_remove(compaction->store->census, &changes[i].key,
					  compaction->removed_bytes[compaction->removed + i]);
	if (space_letter(changes->key.space) == SPACE_KEY &&
		has_archive(compaction))
	{
		for (int i = 0; i < n; i++)
			changes[i].key = archive_tree_key(&changes[i].key);
		remove_items(&view, changes, n);
	}
	compaction->removed += n;
	return 0;
}

/* ----------------------------------------------------------------
 *	Control
 * ----------------------------------------------------------------
 */

/* The walk has reached the target and everything has been removed */
static void
end_compaction(Store *store, Relation tree)
{
	Quorum__StoreMeta *meta = store->meta;
	Compaction *compaction = store->compaction;

	meta->compact_done_revision = compaction->target;
	store_write_upkeep(store, tree, NULL, 0);
	store->compaction = NULL;
	MemoryContextDelete(compaction->context);
}

/* Do a part of the physical compaction */
static StoreCompaction
compact_versions(Store *store, Relation tree, int max_revisions)
{
	Quorum__StoreMeta *meta = store->meta;
	Compaction *compaction = store->compaction;
	int			pages;

	/* an import has replaced the keys that it works on */
	if (compaction != NULL && compaction->set != meta->key_set)
	{
		MemoryContextDelete(compaction->context);
		compaction = store->compaction = NULL;
	}
	if (compaction == NULL &&
		meta->compact_done_revision >= meta->compacted_revision)
		return COMPACTION_DONE;
	if (compaction == NULL)
	{
		int64		target = next_target(store);

		if (target <= meta->compact_done_revision)
			return COMPACTION_BLOCKED;
		if (store_index_count_until(store, tree, target))
			return COMPACTION_GOES_ON;
		compaction = store->compaction = begin_compaction(store, target);
	}

	if (compaction->phase == ROUND_READ)
		pages = read_some(tree, compaction, max_revisions);
	else if (compaction->phase == ROUND_EXAMINE)
		pages = examine_some(tree, compaction, max_revisions);
	else
		pages = remove_some(tree, compaction, max_revisions);
	if (pages > 0)
		return COMPACTION_READS;

	if (compaction->phase == ROUND_END)
	{
		if (compaction->next.revision > compaction->target)
			end_compaction(store, tree);
		else
			begin_round(compaction);
	}
	return meta->compact_done_revision < meta->compacted_revision ?
		COMPACTION_GOES_ON : COMPACTION_DONE;
}

/*
 * store_compact_slice
 *		Do a part of the physical compaction: as much as takes the time to
 *		look up max_revisions keys, or to remove as many items.  Also remove
 *		some of what leases, imports and stages have left behind, and sweep.
 *
 * Must be called outside a batch.  If there is nothing to do, it writes
 * nothing and returns COMPACTION_DONE.  COMPACTION_READS means that pages
 * needed by the next call have been prefetched: a call that came at once would
 * wait for the disk.
 */
StoreCompaction
store_compact_slice(Store *store, Relation tree, int max_revisions)
{
	StoreCompaction result;
	StoreCompaction swept;

	Assert(store->view.tree == NULL);
	max_revisions = Max(max_revisions, 1);
	result = compact_versions(store, tree, max_revisions);
	if (lease_collect_garbage(store, tree,
							  max_revisions * LEASE_ITEMS_PER_REVISION) &&
		result == COMPACTION_DONE)
		result = COMPACTION_GOES_ON;
	/* the keys that an import has replaced may still be read */
	if (store->import_garbage &&
		next_target(store) == store->meta->compacted_revision &&
		import_collect_garbage(store, tree,
							   max_revisions * NEIGHBOURS_PER_STEP) &&
		result == COMPACTION_DONE)
		result = COMPACTION_GOES_ON;
	if (stage_collect_garbage(store, tree) && result == COMPACTION_DONE)
		result = COMPACTION_GOES_ON;
	swept = sweep_step(store, tree, max_revisions * NEIGHBOURS_PER_STEP);
	return result == COMPACTION_DONE || swept == COMPACTION_READS ? swept : result;
}

/*
 * store_compaction_overtaken
 *		Do the writes outrun the current compaction?
 *
 * They do if a newer compaction has been requested, or if the history has
 * grown by a good part of what this one removes.
 */
bool
store_compaction_overtaken(const Store *store)
{
	const Compaction *compaction = store->compaction;
	const Quorum__StoreMeta *meta = store->meta;

	return compaction != NULL &&
		(compaction->target < meta->compacted_revision ||
		 meta->revision - compaction->begun_at >
		 (compaction->target - meta->compact_done_revision) / GROWTH_DIVISOR);
}
