/*-------------------------------------------------------------------------
 *
 * recount.c
 *	  Adds the latest changes to the tallies.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/recount.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/upkeep/index.h"

/*
 * Remove the tallies of keys that an import has replaced.  Then begin to count
 * at the present, with none: balance.c fills the gaps.
 */
bool
recount_begin(Store *store, Relation tree)
{
	Quorum__StoreMeta *meta = store->meta;
	TreeChange *removals = palloc(STORE_WRITE_SLICE * sizeof(TreeChange));
	int			n = 0;

	for (int level = 0; level < TALLY_LEVELS; level++)
	{
		TallyScan	tallies;
		Tally		tally;

		tallies_begin(&tallies, tree, meta->key_set, level, BOUND_FIRST);
		for (; n < STORE_WRITE_SLICE && tallies_next(&tallies, &tally); n++)
		{
			removals[n] = tally_change(&tallies, &tally);
			removals[n].remove = true;
		}
		tallies_end(&tallies);
	}
	if (n < STORE_WRITE_SLICE)
	{
		meta->counted_from = meta->revision;
		meta->count_next_revision = meta->revision + 1;
		meta->count_next_sub = 0;
	}
	store_write_upkeep(store, tree, removals, n);
	return meta->counted_from == 0;
}

static bool
is_below(const KeyVersion *change, Bound bound)
{
	return bound_order(bytes_of(change->key, change->key_len), bound) < 0;
}

/*
 * Add sorted changes, which are all before "end", to the tallies of a level.
 * Returns the number of writes.
 */
static int
add_to_level(Store *store, Relation tree, int level, const KeyVersion *changes,
			 int n, StorePosition end, TreeChange *writes)
{
	TallyScan	tallies;
	Tally		tally;
	int			nwrites = 0;

	tallies_begin(&tallies, tree, store->meta->key_set, level, BOUND_FIRST);
	for (int i = 0; i < n;)
	{
		bool		was_balanced;

		tallies_skip(&tallies, bytes_of(changes[i].key, changes[i].key_len));
		if (!tallies_next(&tallies, &tally))
			break;
		was_balanced = !balance_is_needed(level, &tally);
		while (i < n && is_below(&changes[i], tally.lower))
			i++;
		for (; i < n && is_below(&changes[i], tally.upper); i++)
		{
			/* a step that was interrupted may have added it */
			if (!position_precedes(position_of(&changes[i]), tally.written))
				tally.count += change_effect(&changes[i]);
		}
		tally.written = position_max(tally.written, end);
		writes[nwrites++] = tally_change(&tallies, &tally);
		if (was_balanced && balance_is_needed(level, &tally))
			balance_later(store, level, tally.lower, tally.upper);
	}
	tallies_end(&tallies);
	return nwrites;
}

bool
recount_step(Store *store, Relation tree)
{
	Quorum__StoreMeta *meta = store->meta;
	StorePosition next = {meta->count_next_revision, meta->count_next_sub};
	int			left = 2 * store_index_sizes.changes;
	KeyVersion *found = palloc(left * sizeof(KeyVersion));
	TreeChange *writes;
	ChangeScan	changes;
	int			nwrites = 0;
	int			n = 0;

	changes_begin(&changes, tree, meta->key_set, next,
				  position_after(meta->revision));
	while (left-- > 0 && changes_next(&changes, &found[n]))
	{
		if (change_effect(&found[n]) == 0)
			continue;
		found[n].key = (char *) bytes_copy(found[n].key, found[n].key_len).data;
		n++;
	}
	changes_end(&changes);
	changes_sort(found, n);

	writes = palloc(sizeof(TreeChange) * n * TALLY_LEVELS);
	for (int level = 0; level < TALLY_LEVELS; level++)
		nwrites += add_to_level(store, tree, level, found, n, changes.next,
								writes + nwrites);
	meta->count_next_revision = changes.next.revision;
	meta->count_next_sub = changes.next.sub;
	store_write_upkeep(store, tree, writes, nwrites);
	return position_precedes(changes.next, changes.end);
}
