/*-------------------------------------------------------------------------
 *
 * index.c
 *	  Decides on the next step in the upkeep of the archive and the tallies.
 *
 * Both follow the revision index at a short distance, so that a put does not
 * pay for them, and many changes share a page.  Only the number of changes
 * makes a step due, never the time.  The store of an earlier cluster version
 * is just one whose upkeep is far behind.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/index.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/upkeep/census.h"
#include "store/upkeep/index.h"

IndexSizes	store_index_sizes = {
	.changes = 512, .deletions = 32, .versions = 16, .tally = 128, .fanout = 32
};

static void
visit_all_tallies(Store *store)
{
	for (int level = 0; level < TALLY_LEVELS; level++)
		balance_later(store, level, BOUND_FIRST, BOUND_END);
}

void
store_index_open(Store *store)
{
	store->index = MemoryContextAllocZero(store->context, sizeof(IndexWork));
	store->index->archive_behind = true;
	if (store->meta->counted_from > 0)
		visit_all_tallies(store);
}

static bool
is_counted(const Quorum__StoreMeta *meta, int64 revision)
{
	return meta->counted_from == 0 || meta->count_next_revision > revision;
}

/* Returns false if there was nothing to do */
static bool
tallies_step(Store *store, Relation tree)
{
	const Quorum__StoreMeta *meta = store->meta;
	IndexWork  *work = store->index;
	int			level = 0;

	if (meta->counted_from == 0)
	{
		if (meta->live_keys < (int64) 4 * store_index_sizes.tally)
			return false;
		if (!recount_begin(store, tree))
			visit_all_tallies(store);
		return true;
	}

	/* balancing reads the keys, which is slow among many deleted ones */
	while (level < TALLY_LEVELS &&
		   (work->visits[level] == NIL || work->archive_behind))
		level++;
	if (!is_counted(meta, meta->revision) &&
		(work->count_behind || level < TALLY_LEVELS))
		work->count_behind = recount_step(store, tree);
	else if (level < TALLY_LEVELS)
		balance_step(store, tree, level);
	else
		return false;
	return true;
}

/* An import has replaced the keys without a change for each */
void
store_index_reset(Store *store)
{
	census_forget(store->census);
	store->meta->counted_from = 0;
	store->index->archive_behind = true;
}

/*
 * store_index_spare() -- see writer.h.
 *
 * What a crash makes the archive forget stays in place until it is compacted.
 */
void
store_index_spare(Store *store, int64 revision)
{
	IndexWork  *work = store->index;

	work->spared = revision;
	if (revision != 0 || work->passed_over == 0)
		return;
	store->meta->archive_next_revision =
		Min(store->meta->archive_next_revision, work->passed_over);
	store->meta->archive_next_sub = 0;
	work->passed_over = 0;
	work->archive_behind = true;
}

/*
 * store_index_step() -- see writer.h.
 */
bool
store_index_step(Store *store, Relation tree)
{
	IndexWork  *work = store->index;
	MemoryContext old;
	bool		worked;

	Assert(store->view.tree == NULL);
	if (entry_rules(store->meta)->lacks_archive || work->spared == PG_INT64_MAX)
		return false;
	if (store->new_deletions >= store_index_sizes.deletions)
	{
		work->archive_behind = true;
		store->new_deletions = 0;
	}
	if (store->new_changes >= store_index_sizes.changes)
	{
		work->archive_behind = work->count_behind = true;
		store->new_changes = store->new_deletions = 0;
	}

	old = MemoryContextSwitchTo(store->scratch);
	if (work->archive_behind)
		work->archive_behind = archive_step(store, tree);
	worked = tallies_step(store, tree);
	MemoryContextSwitchTo(old);
	MemoryContextReset(store->scratch);
	return worked || work->archive_behind;
}

/*
 * Before a compaction removes the changes up to a revision, count some of
 * them.  Returns false if all are counted.
 */
bool
store_index_count_until(Store *store, Relation tree, int64 revision)
{
	MemoryContext old;

	if (is_counted(store->meta, Min(revision, store->meta->revision)))
		return false;
	old = MemoryContextSwitchTo(store->scratch);
	store->index->count_behind = recount_step(store, tree);
	MemoryContextSwitchTo(old);
	MemoryContextReset(store->scratch);
	return true;
}
