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
 * The work is done in rounds.  A round examines some thousand changes, then
 * removes superseded versions, then tombstones, then index items.  The order
 * matters.  If a tombstone were removed before the version it hides, that
 * version would become visible again.  If an index item were removed before
 * its version, the version would never be found and would stay forever.  With
 * this order a round may be interrupted anywhere, even by a crash; the next
 * attempt begins at d again and finds what is left.  compact_done_revision is
 * d.  It changes only at the end.  Beginning again costs little, since the
 * index items of finished rounds are gone.
 *
 * Keys whose old versions have been removed are remembered from round to
 * round, in at most maintenance_work_mem, so that a key that changes often is
 * looked up only once.  Some of them may be forgotten: looking up such a key
 * again only finds nothing to remove.
 *
 * Versions are not removed one by one, because removals are sorted: the more
 * there are, the more of them fall on the same page and share one WAL record.
 *
 * A call does only a part of a round.  What it has collected stays in memory
 * until the next call, and new batches are applied in between.  They cannot
 * invalidate it, because a superseded version stays superseded.  It may be
 * archived meanwhile, so it is removed from both places.
 *
 * The raft worker must not wait for the disk.  So the changes are read from
 * the index some time before they are examined, and the kernel is asked to
 * read the pages that this will need.  The caller is told, and should do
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
#include "store/upkeep/index.h"
#include "store/upkeep/known_keys.h"
#include "store/mvcc/values.h"
#include "store/mvcc/versions.h"
#include "store/read/events.h"

/*
 * A round stops examining changes after this many changes, or when it holds
 * this many bytes of keys.
 */
#define ROUND_CHANGES	8192
#define ROUND_BYTES		(2 * 1024 * 1024)

/*
 * Number of changes that are read ahead, and of pages that are prefetched at a
 * time
 */
#define AHEAD_CHANGES	512
#define AHEAD_PAGES		32

/* Number of leaf pages that are prefetched for one key, and for the index */
#define AHEAD_KEY_PAGES		TREE_MAX_PREFETCH
#define AHEAD_INDEX_PAGES	2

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
 * A portion grows by at most so many keys to end with a leaf.  The range of one
 * leaf can have any number of archived keys.
 */
#define LEAF_KEYS		256

typedef struct Removals
{
	TreeChange *changes;
	int			n;
	int			done;
} Removals;

/* A change read ahead from the index */
typedef struct AheadChange
{
	KnownKey	key;
	KeyVersion	version;		/* without the key */
	bool		known;			/* its key's old versions are already removed */
} AheadChange;

typedef enum RoundPhase
{
	ROUND_EXAMINE,
	ROUND_SUPERSEDED,
	ROUND_TOMBSTONES,
	ROUND_INDEXES,
	ROUND_END
} RoundPhase;

struct Compaction
{
	MemoryContext context;
	const Store *store;
	KeySet		set;
	uint8		index_space;	/* of that set */
	int64		target;			/* the revision to compact to */

	/* the changes read ahead, and the next position in the index */
	MemoryContext ahead_context;
	AheadChange *ahead;
	int			n_ahead;
	int			ahead_done;
	int64		revision;
	int64		sub;
	bool		index_ended;
	StorePosition first;		/* of the index; older versions have no item */

	/* keys whose old versions have been removed, or will be in this round */
	KnownKeys  *known;
	int64		looked_up;		/* number of keys looked up in the tree */

	/* the current round */
	RoundPhase	phase;
	int			examined;
	Size		bytes;			/* of the keys copied in this round */
	Removals	superseded;
	Removals	tombstones;
	Removals	indexes;
};

static void
init_removals(Removals *removals)
{
	removals->changes = palloc((ROUND_CHANGES + VALUE_MAX_PIECES) *
							   sizeof(TreeChange));
	removals->n = 0;
	removals->done = 0;
}

static void
begin_round(Compaction *compaction)
{
	compaction->phase = ROUND_EXAMINE;
	compaction->examined = 0;
	compaction->bytes = 0;
	compaction->superseded.n = compaction->superseded.done = 0;
	compaction->tombstones.n = compaction->tombstones.done = 0;
	compaction->indexes.n = compaction->indexes.done = 0;
	/*
	 * Only here, because the removals of a round point to the bytes of known
	 * keys.
	 */
	known_keys_trim(compaction->known, (Size) maintenance_work_mem * 1024);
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

	return store->history_needed == NULL ? target :
		Min(target, store->history_needed());
}

static Compaction *
begin_compaction(Store *store, int64 target)
{
	MemoryContext context = AllocSetContextCreate(store->context,
												  "quorum compaction",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	Compaction *compaction = palloc0(sizeof(Compaction));

	compaction->context = context;
	compaction->store = store;
	compaction->set = store->meta->key_set;
	compaction->index_space = space_in_set(SPACE_REVISION, compaction->set);
	compaction->target = target;
	compaction->ahead_context = AllocSetContextCreate(context,
													  "quorum compaction ahead",
													  ALLOCSET_DEFAULT_SIZES);
	compaction->ahead = palloc(AHEAD_CHANGES * sizeof(AheadChange));
	compaction->revision = Max(store->meta->compact_done_revision, 0);
	compaction->known = known_keys_create();
	init_removals(&compaction->superseded);
	init_removals(&compaction->tombstones);
	init_removals(&compaction->indexes);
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

static void
add_removal(Removals *removals, const TreeKey *key)
{
	TreeChange *change = &removals->changes[removals->n++];

	memset(change, 0, sizeof(TreeChange));
	change->key = *key;
	change->remove = true;
}

/* Add the removal of a value, if it is stored apart */
static void
add_value(Relation tree, Removals *removals, const KeyVersion *version)
{
	for (int piece = 0; piece < value_pieces(version); piece++)
		value_piece(version, piece, &removals->changes[removals->n++]);
	if (version->apart)
		value_prefetch(tree, version);
}

/* ----------------------------------------------------------------
 *	Reading ahead
 * ----------------------------------------------------------------
 */

/* Prefetch the pages with the old versions of a key.  Returns how many. */
static int
ask_for_versions(Relation tree, Compaction *compaction, KnownKey key)
{
	TreeKey		from;
	TreeKey		to;
	int			pages;

	version_tree_key(&from, compaction->set, key.key, key.key_len,
					 compaction->target, PG_INT64_MAX);
	key_end_tree_key(&to, compaction->set, key.key, key.key_len);
	pages = tree_prefetch(tree, TREE_MAIN, &from, &to, AHEAD_KEY_PAGES);
	if (!has_archive(compaction))
		return pages;
	from = archive_tree_key(&from);
	to = archive_tree_key(&to);
	return pages + tree_prefetch(tree, TREE_MAIN, &from, &to, AHEAD_KEY_PAGES);
}

/*
 * Read the next changes from the index, and prefetch the pages that are needed
 * to examine them.  Returns the number of prefetched pages, which may still be
 * on their way from the disk.
 */
static int
look_ahead(Relation tree, Compaction *compaction)
{
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	MemoryContext old_context;
	int			pages = 0;
	TreeKey		position;
	TreeKey		end;
	TreeItem	item;

	MemoryContextReset(compaction->ahead_context);
	old_context = MemoryContextSwitchTo(compaction->ahead_context);
	compaction->n_ahead = compaction->ahead_done = 0;
	number_tree_key(&position, compaction->index_space, compaction->revision,
					compaction->sub);
	tree_seek(scan, &position);
	while (compaction->n_ahead < AHEAD_CHANGES && pages < AHEAD_PAGES)
	{
		AheadChange *ahead = &compaction->ahead[compaction->n_ahead];
		const KnownKey *known;
		KeyVersion	change;
		char	   *key;

		CHECK_FOR_INTERRUPTS();
		if (!tree_next(scan, &item) || item.key.space != position.space ||
			item.key.major > (uint64) compaction->target)
		{
			compaction->index_ended = true;
			break;
		}
		if (item.value == NULL && !tree_scan_value(scan, &item))
			elog(ERROR, "item of the revision index has vanished");
		decode_index(&item, &change);
		key = palloc(change.key_len);
		memcpy(key, change.key, change.key_len);
		ahead->key.key = key;
		ahead->key.key_len = change.key_len;
		ahead->version = change;
		if (compaction->first.revision == 0)
			compaction->first = (StorePosition) {change.revision, change.sub};
		known = known_keys_find(compaction->known, ahead->key);
		ahead->known = known != NULL;
		if (ahead->known)
		{
			ahead->key.kept_revision = known->kept_revision;
			ahead->key.kept_sub = known->kept_sub;
		}
		else
			pages += ask_for_versions(tree, compaction, ahead->key);
		compaction->n_ahead++;
		compaction->revision = change.revision;
		compaction->sub = change.sub + 1;
	}
	tree_scan_end(scan);
	MemoryContextSwitchTo(old_context);

	if (!compaction->index_ended)
	{
		number_tree_key(&position, compaction->index_space, compaction->revision,
						compaction->sub);
		number_tree_key(&end, compaction->index_space, compaction->target,
						PG_UINT64_MAX);
		pages += tree_prefetch(tree, TREE_MAIN, &position, &end,
							   AHEAD_INDEX_PAGES);
	}
	return pages;
}

/* ----------------------------------------------------------------
 *	Examining changes
 * ----------------------------------------------------------------
 */

/*
 * Add the removal of all versions of a key that are superseded as of the
 * target revision.  Returns false if there is not enough room for them in this
 * round; those that fit have been added.  Notes in *key which version is kept.
 */
static bool
add_superseded(Relation tree, VersionScan *versions, Compaction *compaction,
			   KnownKey *key)
{
	StorePosition first = compaction->first;
	TreeKey		tree_key;
	TreeItem	item;
	KeyVersion	version;
	bool		newest = true;

	key->kept_revision = key->kept_sub = 0;
	version_tree_key(&tree_key, compaction->set, key->key, key->key_len,
					 compaction->target, PG_INT64_MAX);
	versions_seek(versions, &tree_key);
	while (versions_next(versions, &item) &&
		   decode_version_key(&item.key, compaction->set, &version) &&
		   bytes_equal(version.key, version.key_len, key->key, key->key_len))
	{
		CHECK_FOR_INTERRUPTS();
		if (newest)
		{
			key->kept_revision = version.revision;
			key->kept_sub = version.sub;
		}
		else
		{
			if (compaction->superseded.n >= ROUND_CHANGES)
				return false;
			versions_prefetch_value(versions);
			tree_key = item.key;
			tree_key.data = key->key;
			add_removal(&compaction->superseded, &tree_key);
			if (item.value != NULL &&
				(version.revision < first.revision ||
				 (version.revision == first.revision && version.sub < first.sub)))
			{
				decode_version(&item, &version);
				add_value(tree, &compaction->superseded, &version);
			}
		}
		newest = false;
	}
	return true;
}

/*
 * Add the removal of the old versions of a key, unless that has been done.
 * Makes *key point to a copy of its bytes that lasts until the end of the
 * round.  Returns false if the key has more old versions than fit into the
 * round.
 */
static bool
examine_key(Relation tree, VersionScan *versions, Compaction *compaction,
			KnownKey *key)
{
	const KnownKey *known = known_keys_find(compaction->known, *key);

	if (known != NULL)
	{
		*key = *known;
		return true;
	}
	*key = known_keys_copy(compaction->known, *key);
	compaction->bytes += key->key_len;
	if (!add_superseded(tree, versions, compaction, key))
		return false;
	known_keys_add(compaction->known, *key);
	compaction->looked_up++;
	return true;
}

/*
 * Add what a change makes it possible to remove.  Returns false if that does
 * not fit into the round; the next round then begins with this change.
 */
static bool
examine_change(Relation tree, VersionScan *versions, Compaction *compaction,
			   const AheadChange *ahead)
{
	const KeyVersion *change = &ahead->version;
	KnownKey	key = ahead->key;
	bool		stays = change->revision >= compaction->target;
	TreeKey		tree_key;

	/*
	 * The lookup in the set of known keys, which is large, takes more time
	 * than the rest of this function.  So it is avoided where possible.
	 */
	if (!ahead->known || (change->tombstone && !stays))
	{
		if (!examine_key(tree, versions, compaction, &key))
			return false;
		if (change->tombstone && !stays)
		{
			version_tree_key(&tree_key, compaction->set, key.key, key.key_len,
							 change->revision, change->sub);
			add_removal(&compaction->tombstones, &tree_key);
		}
	}
	if (change->apart &&
		(change->revision != key.kept_revision || change->sub != key.kept_sub))
	{
		if (compaction->superseded.n >= ROUND_CHANGES)
			return false;
		add_value(tree, &compaction->superseded, change);
	}
	if (!stays)
	{
		number_tree_key(&tree_key, compaction->index_space, change->revision,
						change->sub);
		add_removal(&compaction->indexes, &tree_key);
	}
	return true;
}

/*
 * Examine changes that were read ahead, as many as take the time of max key
 * lookups.
 */
static void
examine_some(Relation tree, Compaction *compaction, int max)
{
	VersionScan *versions =
		versions_begin(tree, compaction->set, has_archive(compaction) ?
					   VERSIONS_ALL : VERSIONS_PRESENT, NULL);
	int			left = max * NEIGHBOURS_PER_STEP;

	while (left > 0 && compaction->ahead_done < compaction->n_ahead)
	{
		int			superseded = compaction->superseded.n;
		int64		looked_up = compaction->looked_up;

		CHECK_FOR_INTERRUPTS();
		if (!examine_change(tree, versions, compaction,
							&compaction->ahead[compaction->ahead_done]))
		{
			compaction->phase = ROUND_SUPERSEDED;
			break;
		}
		compaction->ahead_done++;
		left -= compaction->superseded.n - superseded +
			(compaction->looked_up > looked_up ? NEIGHBOURS_PER_STEP : 1);
		if (++compaction->examined == ROUND_CHANGES ||
			compaction->bytes >= ROUND_BYTES)
		{
			compaction->phase = ROUND_SUPERSEDED;
			break;
		}
	}
	versions_end(versions);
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

/* Repeat the removals of versions, which come last, in the archive */
static void
remove_archived(StoreView *view, TreeChange *changes, int n)
{
	int			first = n;

	while (first > 0 && space_letter(changes[first - 1].key.space) == SPACE_KEY)
	{
		first--;
		changes[first].key = archive_tree_key(&changes[first].key);
	}
	remove_items(view, changes + first, n - first);
}

/*
 * Execute as many removals as take the time of max key lookups, and in
 * addition the remaining ones on the last leaf page, so that this page is not
 * changed twice.  Begins the next phase when all are done.
 */
static void
remove_some(StoreView *view, Compaction *compaction, Removals *removals,
			int max)
{
	TreeChange *changes;
	int			left;
	int			n;

	if (removals->done == 0)
		removals->n = sort_removals(removals->changes, removals->n);
	changes = removals->changes + removals->done;
	left = removals->n - removals->done;
	n = portion(changes, left, max);
	if (n > 0)
		n = tree_whole_leaves(view->tree, TREE_MAIN, changes,
							  portion(changes, left, max + LEAF_KEYS), n);
	remove_items(view, changes, n);
	if (has_archive(compaction))
		remove_archived(view, changes, n);
	removals->done += n;
	if (removals->done == removals->n)
		compaction->phase++;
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
	StoreView	view;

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

	memset(&view, 0, sizeof(view));
	view.tree = tree;
	switch (compaction->phase)
	{
		case ROUND_EXAMINE:
			if (compaction->ahead_done < compaction->n_ahead)
				examine_some(tree, compaction, max_revisions);
			else if (compaction->index_ended)
				compaction->phase = ROUND_SUPERSEDED;
			else if (look_ahead(tree, compaction) > 0)
				return COMPACTION_READS;
			break;
		case ROUND_SUPERSEDED:
			remove_some(&view, compaction, &compaction->superseded,
						max_revisions);
			break;
		case ROUND_TOMBSTONES:
			remove_some(&view, compaction, &compaction->tombstones,
						max_revisions);
			break;
		case ROUND_INDEXES:
			remove_some(&view, compaction, &compaction->indexes, max_revisions);
			break;
		case ROUND_END:
			break;
	}

	if (compaction->phase == ROUND_END)
	{
		if (compaction->index_ended &&
			compaction->ahead_done == compaction->n_ahead)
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
 *		some of what leases and imports have left behind.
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
	return result;
}

/*
 * store_compaction_overtaken
 *		Has a newer compaction been requested before the current one is
 *		finished?
 *
 * If so, versions are superseded at least as fast as they are removed.
 */
bool
store_compaction_overtaken(const Store *store)
{
	return store->compaction != NULL &&
		store->compaction->target < store->meta->compacted_revision;
}
