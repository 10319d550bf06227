/*-------------------------------------------------------------------------
 *
 * balance.c
 *	  Splits large tallies, merges small ones, and fills the gaps.
 *
 * All changes must have been counted, so that each tally holds at the present.
 * A tally gives up a range before another one takes it.  So a crash leaves a
 * gap at worst, which the visit after the start finds.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/balance.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/read/count.h"
#include "store/read/read.h"
#include "store/upkeep/index.h"

/* A step passes so many tallies that need nothing */
#define STEP_TALLIES	1024

/* A range whose tallies are to be looked at; the bytes of its bounds follow */
typedef struct Visit
{
	Bound		lower;
	Bound		upper;
} Visit;

typedef struct Balance
{
	StoreView	view;
	TallyScan	tallies;
} Balance;

static int64
usual_count(int level)
{
	int64		count = store_index_sizes.tally;

	while (level-- > 0)
		count *= store_index_sizes.fanout;
	return count;
}

bool
balance_is_needed(int level, const Tally *tally)
{
	return tally->count > 2 * usual_count(level) ||
		(4 * tally->count < usual_count(level) && !bound_is_end(tally->upper));
}

void
balance_later(Store *store, int level, Bound lower, Bound upper)
{
	MemoryContext old = MemoryContextSwitchTo(store->context);
	Visit	   *visit = palloc(sizeof(Visit) + lower.len + upper.len);
	uint8	   *bytes = (uint8 *) (visit + 1);

	visit->lower = bytes_of(memcpy(bytes, lower.data, lower.len), lower.len);
	visit->upper = bound_is_end(upper) ? upper :
		bytes_of(memcpy(bytes + lower.len, upper.data, upper.len), upper.len);
	store->index->visits[level] = lappend(store->index->visits[level], visit);
	MemoryContextSwitchTo(old);
}

static void
write_tally(Balance *balance, Tally tally, bool remove)
{
	TreeChange	change;

	tally.written = position_after(balance->view.latest);
	change = tally_change(&balance->tallies, &tally);
	change.remove = remove;
	tree_apply(balance->view.tree, TREE_MAIN, &change, 1, NULL, 0);
}

/* Count the keys of *tally, and lower its upper bound if they exceed max */
static void
take_keys(StoreView *view, Tally *tally, int64 max)
{
	KeyRange	range = bounds_range(tally->lower, tally->upper);
	ViewScan   *scan = view_scan_begin(view, &range, view->latest);
	Bound		last = BOUND_FIRST;
	KeyVersion	version;

	while (view_scan_next(scan, false, &version))
	{
		if (tally->count == max)
		{
			size_t		same = 0;

			while (same < last.len &&
				   last.data[same] == (uint8) version.key[same])
				same++;
			tally->upper = bytes_copy(version.key, same + 1);
			break;
		}
		if (++tally->count == max)
			last = bytes_copy(version.key, version.key_len);
	}
	view_scan_end(scan);
}

/* The same above the lowest level, at a bound of the level below */
static void
take_tallies(StoreView *view, int level, Tally *tally)
{
	TallyScan	below;
	Tally		part;
	int64		count = 0;

	tallies_begin(&below, view->tree, view->set, level - 1, tally->lower);
	while (tallies_next(&below, &part) &&
		   bound_order(part.upper, tally->upper) < 0)
	{
		count += part.count;
		if (count >= usual_count(level))
			tally->upper = bound_copy(part.upper);
	}
	tallies_end(&below);
	count = count_keys(view, view->latest, tally->lower, tally->upper);
	if (count >= 0)
		tally->count = count;
	else
		take_keys(view, tally, PG_INT64_MAX);
}

/* A tally of the usual size for the beginning of a range, or for all of it */
static Tally
first_part(Balance *balance, Bound lower, Bound upper)
{
	Tally		part = {.lower = lower, .upper = upper};

	if (balance->tallies.level == 0)
		take_keys(&balance->view, &part, usual_count(0));
	else
		take_tallies(&balance->view, balance->tallies.level, &part);
	return part;
}

/* These three return where the visit goes on */
static Bound
fill_gap(Balance *balance, Bound lower, Bound upper)
{
	Tally		part = first_part(balance, lower, upper);

	write_tally(balance, part, false);
	return lower;
}

static Bound
split(Balance *balance, Tally tally)
{
	Tally		part = first_part(balance, tally.lower, tally.upper);

	if (bound_order(part.upper, tally.upper) < 0)
	{
		tally.lower = part.upper;
		tally.count -= part.count;
		write_tally(balance, tally, false);
		write_tally(balance, part, false);
	}
	return part.upper;
}

static Bound
merge(Balance *balance, Tally tally)
{
	Tally		next;

	if (!tallies_next(&balance->tallies, &next))
		(void) fill_gap(balance, tally.upper, BOUND_END);
	else if (bound_order(next.lower, tally.upper) > 0)
		(void) fill_gap(balance, tally.upper, next.lower);
	else
	{
		next.lower = tally.lower;
		next.count += tally.count;
		write_tally(balance, tally, true);
		write_tally(balance, next, false);
	}
	return tally.lower;
}

/* Go on until one thing is mended; returns how far all is well */
static Bound
visit_some(Balance *balance, Bound at, Bound *until)
{
	int			level = balance->tallies.level;
	Tally		tally;

	for (int i = 0; i < STEP_TALLIES && bound_order(at, *until) < 0; i++)
	{
		if (!tallies_next(&balance->tallies, &tally))
			return fill_gap(balance, at, BOUND_END);
		if (bound_order(tally.lower, at) > 0)
			return fill_gap(balance, at, tally.lower);
		at = tally.upper = bound_copy(tally.upper);
		if (!balance_is_needed(level, &tally))
			continue;
		if (bound_order(*until, at) < 0)
			*until = at;
		tally.lower = bound_copy(tally.lower);
		return tally.count > usual_count(level) ? split(balance, tally) :
			merge(balance, tally);
	}
	return at;
}

/* StorePoll; without one, the view would count as that of a client's read */
static void
no_poll(void *arg)
{
}

void
balance_step(Store *store, Relation tree, int level)
{
	Visit	   *visit = llast(store->index->visits[level]);
	Balance		balance;
	Bound		at;

	store->index->visits[level] = list_delete_last(store->index->visits[level]);
	read_view(&balance.view, tree);
	balance.view.poll = no_poll;
	Assert(balance.view.head.counted.revision > balance.view.latest);
	tallies_begin(&balance.tallies, tree, balance.view.set, level,
				  visit->lower);
	at = visit_some(&balance, visit->lower, &visit->upper);
	if (bound_order(at, visit->upper) < 0)
		balance_later(store, level, at, visit->upper);
	tallies_end(&balance.tallies);
	pfree(visit);
}
