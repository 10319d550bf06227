/*-------------------------------------------------------------------------
 *
 * count.c
 *	  Counts the keys of a range without reading them all.
 *
 * The range is covered with the largest tallies that lie within it, and the
 * keys in what remains are read.  A tally that does not hold at the reader's
 * revision is corrected by the changes in between.  Each tally is right on its
 * own, so the writer may change any of them meanwhile.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/count.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/read/count.h"
#include "store/read/read.h"

/* A count gives up when it would read more versions or changes than this */
#define MAX_ITEMS		16384
#define MAX_CHANGES		65536

/* So many changes are read in the time of one key */
#define CHANGES_PER_KEY	4

int			store_few_keys = 32;

typedef struct Count
{
	StoreView	view;
	int64		revision;
	StorePosition wanted;		/* the first change that is not to be counted */
	StorePosition counted;		/* from the meta, before any tally was read */
	int64		sum;

	/* stretches, in order, that are counted up to "written", not "wanted" */
	Tally	   *stale;
	int			nstale;
	int			max_stale;
} Count;

static void
add_keys(Count *count, Bound lower, Bound upper)
{
	KeyRange	range = bounds_range(lower, upper);
	ViewScan   *scan = view_scan_begin(&count->view, &range, count->revision);
	KeyVersion	version;

	while (view_scan_next(scan, false, &version))
		count->sum++;
	view_scan_end(scan);
}

/* The tally's bounds must stay valid */
static void
add_tally(Count *count, Tally tally)
{
	StorePosition until = position_max(tally.written, count->counted);

	count->sum += tally.count;
	if (!position_precedes(count->wanted, tally.written) &&
		!position_precedes(until, count->wanted))
		return;
	if (count->nstale > 0)
	{
		Tally	   *last = &count->stale[count->nstale - 1];

		if (last->written.revision == until.revision &&
			last->written.sub == until.sub &&
			bound_order(last->upper, tally.lower) == 0)
		{
			last->upper = tally.upper;
			return;
		}
	}
	tally.written = until;
	count->stale = array_grow(count->stale, count->nstale, &count->max_stale,
							  sizeof(Tally));
	count->stale[count->nstale++] = tally;
}

/*
 * Count the keys between the bounds: by the tallies of this level that lie
 * wholly within them, and the gaps by the next lower level.  Below level 0,
 * the keys themselves are read.
 */
static void
add_range(Count *count, int level, Bound lower, Bound upper)
{
	TallyScan	tallies;
	Tally		tally;

	if (bound_order(lower, upper) >= 0 || count->view.exceeded)
		return;
	if (level < 0)
	{
		add_keys(count, lower, upper);
		return;
	}
	tallies_begin(&tallies, count->view.tree, count->view.set, level, lower);
	while (view_may_read(&count->view, 1) && tallies_next(&tallies, &tally) &&
		   bound_order(tally.upper, upper) <= 0)
	{
		int			cmp = bound_order(tally.lower, lower);

		if (cmp < 0)
			continue;
		tally.lower = cmp == 0 ? lower : bound_copy(tally.lower);
		tally.upper = bound_copy(tally.upper);
		if (cmp > 0)
			add_range(count, level - 1, lower, tally.lower);
		add_tally(count, tally);
		lower = tally.upper;
	}
	tallies_end(&tallies);
	add_range(count, level - 1, lower, upper);
}

static int
compare_with_stretch(const void *key, const void *element)
{
	const Tally *stretch = element;

	if (bound_order(*(const Bound *) key, stretch->lower) < 0)
		return -1;
	return bound_order(*(const Bound *) key, stretch->upper) >= 0;
}

/* Returns false if there are too many changes */
static bool
correct_stale(Count *count)
{
	StorePosition from = count->wanted;
	StorePosition end = count->wanted;
	int64		left = Min(count->sum * CHANGES_PER_KEY, MAX_CHANGES);
	ChangeScan	changes;
	KeyVersion	change;

	if (count->nstale == 0)
		return true;
	for (int i = 0; i < count->nstale; i++)
	{
		if (position_precedes(count->stale[i].written, from))
			from = count->stale[i].written;
		end = position_max(end, count->stale[i].written);
	}
	changes_begin(&changes, count->view.tree, count->view.set, from, end);
	while (changes_next(&changes, &change) && --left >= 0)
	{
		Bound		key = bytes_of(change.key, change.key_len);
		const Tally *stretch = change_effect(&change) == 0 ? NULL :
			bsearch(&key, count->stale, count->nstale, sizeof(Tally),
					compare_with_stretch);

		if (stretch != NULL)
			count->sum += (int64) change_effect(&change) *
				(position_precedes(position_of(&change), count->wanted) -
				 position_precedes(position_of(&change), stretch->written));
	}
	changes_end(&changes);
	return left >= 0;
}

static bool
tallies_serve(const Count *count, const MetaHead *head)
{
	return head->set == count->view.set && head->counted_from > 0 &&
		count->wanted.revision > head->counted_from &&
		count->wanted.revision >= head->compacted_revision;
}

/*
 * Were the tallies valid all the time, and the changes there?  A compaction
 * removes no change that the meta does not call counted.
 */
static bool
was_undisturbed(const Count *count, const MetaHead *before)
{
	MetaHead	head;

	read_head(count->view.tree, &head);
	return tallies_serve(count, &head) &&
		head.counted_from == before->counted_from &&
		count->counted.revision >= Min(head.compacted_revision,
									   head.counted.revision);
}

int64
count_keys(const StoreView *view, int64 revision, Bound lower, Bound upper)
{
	Count		count = {.view = *view, .revision = revision};
	MemoryContext context;
	MemoryContext old;
	MetaHead	head;
	bool		exact;

	Assert(view->overlay == NULL);
	count.wanted = view->changes > 0 ?
		(StorePosition) {revision, view->changes} : position_after(revision);
	read_head(view->tree, &head);
	if (!tallies_serve(&count, &head))
		return -1;
	count.counted = head.counted;
	count.view.slice_ends = 0;
	count.view.limited = true;
	count.view.items_left = MAX_ITEMS;

	context = AllocSetContextCreate(CurrentMemoryContext, "quorum count",
									ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(context);
	add_range(&count, TALLY_LEVELS - 1, lower, upper);
	exact = !count.view.exceeded && correct_stale(&count) &&
		was_undisturbed(&count, &head);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
	return exact ? count.sum : -1;
}
