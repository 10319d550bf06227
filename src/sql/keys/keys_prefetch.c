/*-------------------------------------------------------------------------
 *
 * keys_prefetch.c
 *	  A proxy's lookups in quorum.keys: fetching for many rows at once.
 *
 * keys_readahead.c tells the scan for which rows it will be repeated.  The scan
 * fetches their keys or ranges with one statement, and keeps them until those
 * rows are done.  They stay valid, because a query reads one state of the store.
 * Anything else is fetched alone.
 *
 * The query may want only the first key of each range.  So at first that one is
 * fetched, and more each time that the query has gone further.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_prefetch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/qunique.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "sql/keys/keys_scan.h"
#include "store/mvcc/encoding.h"
#include "util/bytes.h"

/* The rows of each range: their growth, and the most */
#define DEPTH_GROWTH			4
#define MAX_DEPTH				256

/* A statement takes no further lookup once it may return so many rows */
#define ENOUGH_ROWS				8192

struct KeysPrefetch
{
	ParamExecData *upcoming;	/* has a KeysUpcoming, unless it is null */
	int			depth;
	bool		stopped;		/* for the rest of the query */

	MemoryContext context;		/* of all that follows */
	int64		until;			/* the first row for which nothing is here */
	int64		revision;		/* a repeated statement reads another */
	Size		bytes;			/* that the member has sent */
	ProtobufCBinaryData *keys;	/* in their order */
	int			nkeys;
	int			max_keys;
	Mvccpb__KeyValue **found;	/* for each key; NULL if it does not exist */
	KeysRanges	ranges;			/* in their order, but they can overlap */
	List	  **rows;			/* for each range, its first ones */
	int64	   *counts;			/* or, if the scan may count, their number */
};

KeysPrefetch *
keys_prefetch_create(ParamExecData *upcoming)
{
	KeysPrefetch *prefetch = palloc0(sizeof(KeysPrefetch));

	prefetch->upcoming = upcoming;
	prefetch->depth = 1;
	prefetch->context = AllocSetContextCreate(CurrentMemoryContext,
											  "quorum.keys prefetch",
											  ALLOCSET_DEFAULT_SIZES);
	return prefetch;
}

static bool
can_exist(ProtobufCBinaryData key)
{
	return key.len > 0 && key.len <= STORE_MAX_KEY_BYTES;
}

/* The entry of found[] for a key, or NULL if it was not announced */
static Mvccpb__KeyValue **
entry_of_key(const KeysPrefetch *prefetch, const ProtobufCBinaryData *key)
{
	ProtobufCBinaryData *match = prefetch->nkeys == 0 ? NULL :
		bsearch(key, prefetch->keys, prefetch->nkeys, sizeof(*key),
				keys_compare);

	return match == NULL ? NULL : &prefetch->found[match - prefetch->keys];
}

/* The same for rows[] */
static List **
entry_of_range(const KeysPrefetch *prefetch, const KeysRange *range)
{
	const KeysRanges *ranges = &prefetch->ranges;
	KeysRange  *match = ranges->count == 0 ? NULL :
		bsearch(range, ranges->items, ranges->count, sizeof(*range),
				keys_compare_ranges);

	return match == NULL ? NULL : &prefetch->rows[match - ranges->items];
}

/* ----------------------------------------------------------------
 *	Fetching
 * ----------------------------------------------------------------
 */

static ProtobufCBinaryData
copy_of(ProtobufCBinaryData bytes)
{
	return bytes.len == 0 ? bytes : bytes_copy(bytes.data, bytes.len);
}

/* KeysUpcomingVisit */
static bool
announce(const KeysOperands *operands, void *arg)
{
	KeysScan   *scan = arg;
	KeysPrefetch *prefetch = scan->prefetch;
	KeysSought	sought = keys_sought(scan, operands);
	MemoryContext old = MemoryContextSwitchTo(prefetch->context);

	for (int i = 0; i < sought.nkeys; i++)
	{
		if (!can_exist(sought.keys[i]))
			continue;
		prefetch->keys = array_grow(prefetch->keys, prefetch->nkeys,
									&prefetch->max_keys,
									sizeof(ProtobufCBinaryData));
		prefetch->keys[prefetch->nkeys++] = copy_of(sought.keys[i]);
	}
	for (int i = 0; i < sought.ranges.count; i++)
	{
		KeysRange	range = sought.ranges.items[i];

		range.start = copy_of(range.start);
		range.end = copy_of(range.end);
		keys_add_range(&prefetch->ranges, range);
	}
	MemoryContextSwitchTo(old);
	return prefetch->nkeys + (int64) prefetch->ranges.count * prefetch->depth <
		ENOUGH_ROWS;
}

/*
 * A copy of a row, or NULL.  If the rows exceed work_mem, the scan stops
 * prefetching.  A round trip costs little beside such values.
 */
static Mvccpb__KeyValue *
keep(KeysPrefetch *prefetch, const Mvccpb__KeyValue *kv)
{
	Mvccpb__KeyValue *copy;
	uint8	   *bytes;

	prefetch->bytes += kv->value.len;
	prefetch->stopped |= prefetch->bytes > (Size) work_mem * 1024;
	if (prefetch->stopped)
		return NULL;
	copy = palloc(sizeof(*copy) + kv->key.len + kv->value.len);
	bytes = (uint8 *) (copy + 1);
	*copy = *kv;
	copy->key.data = memcpy(bytes, kv->key.data, kv->key.len);
	copy->value.data = memcpy(bytes + kv->key.len, kv->value.data,
							  kv->value.len);
	return copy;
}

/* KeysFetchVisit */
static void
keep_key(const KeysFetch *fetch, const Mvccpb__KeyValue *kv)
{
	KeysPrefetch *prefetch = fetch->scan->prefetch;
	Mvccpb__KeyValue **entry;

	if (kv == NULL)
		memset(prefetch->found, 0, prefetch->nkeys * sizeof(void *));
	else if ((entry = entry_of_key(prefetch, &kv->key)) != NULL)
		*entry = keep(prefetch, kv);
}

/* KeysFetchVisit */
static void
keep_row_of_range(const KeysFetch *fetch, const Mvccpb__KeyValue *kv)
{
	KeysPrefetch *prefetch = fetch->scan->prefetch;
	List	  **entry = &prefetch->rows[fetch->range];

	if (kv == NULL)
		memset(prefetch->rows, 0, prefetch->ranges.count * sizeof(void *));
	else
		*entry = lappend(*entry, keep(prefetch, kv));
}

static void
fetch_keys(KeysScan *scan)
{
	KeysPrefetch *prefetch = scan->prefetch;
	KeysFetch	fetch = {.scan = scan, .visit = keep_key};

	qsort(prefetch->keys, prefetch->nkeys, sizeof(ProtobufCBinaryData),
		  keys_compare);
	prefetch->nkeys = (int) qunique(prefetch->keys, prefetch->nkeys,
									sizeof(ProtobufCBinaryData), keys_compare);
	prefetch->found = palloc0(prefetch->nkeys * sizeof(void *));
	fetch.keys = prefetch->keys;
	fetch.nkeys = prefetch->nkeys;
	keys_run_fetch(&fetch);
}

static void
fetch_ranges(KeysScan *scan)
{
	KeysPrefetch *prefetch = scan->prefetch;
	KeysRanges *ranges = &prefetch->ranges;
	KeysFetch	fetch = {.scan = scan, .visit = keep_row_of_range};

	qsort(ranges->items, ranges->count, sizeof(KeysRange), keys_compare_ranges);
	ranges->count = (int) qunique(ranges->items, ranges->count,
								  sizeof(KeysRange), keys_compare_ranges);
	prefetch->rows = palloc0(ranges->count * sizeof(void *));
	prefetch->counts = scan->may_count ?
		palloc0(ranges->count * sizeof(int64)) : NULL;
	fetch.counts = prefetch->counts;
	fetch.ranges = *ranges;
	fetch.limit = prefetch->depth;
	fetch.limits_each = true;
	keys_run_fetch(&fetch);
}

static void
forget_all(KeysPrefetch *prefetch)
{
	MemoryContextReset(prefetch->context);
	prefetch->keys = NULL;
	prefetch->nkeys = prefetch->max_keys = 0;
	prefetch->ranges = (KeysRanges) {0};
	prefetch->bytes = 0;
	prefetch->until = 0;
}

static void
fetch_upcoming(KeysScan *scan, KeysUpcoming *upcoming)
{
	KeysPrefetch *prefetch = scan->prefetch;
	MemoryContext old = MemoryContextSwitchTo(prefetch->context);

	forget_all(prefetch);
	prefetch->until = keys_visit_upcoming(upcoming, announce, scan);
	if (prefetch->nkeys > 0)
		fetch_keys(scan);
	if (prefetch->ranges.count > 0)
		fetch_ranges(scan);
	prefetch->revision = scan->snapshot->revision;
	MemoryContextSwitchTo(old);
}

/* ----------------------------------------------------------------
 *	Lookups
 * ----------------------------------------------------------------
 */

/* The position in a list of the item that the scan reads as number i */
static int
in_order(const KeysScan *scan, int i, int count)
{
	return scan->descending ? count - 1 - i : i;
}

static bool
take_keys(KeysScan *scan)
{
	const KeysSought *sought = &scan->sought;

	/* once a row is added, the scan cannot begin again */
	for (int i = 0; i < sought->nkeys && sought->nkeys > 1; i++)
	{
		if (can_exist(sought->keys[i]) &&
			entry_of_key(scan->prefetch, &sought->keys[i]) == NULL)
			return false;
	}
	for (int i = 0; i < sought->nkeys; i++)
	{
		const ProtobufCBinaryData *key =
			&sought->keys[in_order(scan, i, sought->nkeys)];
		Mvccpb__KeyValue **entry = entry_of_key(scan->prefetch, key);

		if (entry == NULL && can_exist(*key))
			return false;
		if (entry != NULL && *entry != NULL)
			(void) keys_add_row(*entry, scan);
	}
	scan->finished = true;
	return true;
}

/* The ranges may have more keys after this one, which keys_fetch() would get */
static void
stop_at(KeysScan *scan, ProtobufCBinaryData key)
{
	MemoryContext old = MemoryContextSwitchTo(scan->context);

	scan->sought.ranges = keys_ranges_behind(scan->sought.ranges, key,
											 scan->descending);
	scan->finished = scan->sought.ranges.count == 0;
	scan->began = clock_now();
	MemoryContextSwitchTo(old);
}

static bool
take_ranges(KeysScan *scan)
{
	const KeysPrefetch *prefetch = scan->prefetch;
	const KeysRanges *ranges = &scan->sought.ranges;

	for (int i = 0; i < ranges->count; i++)
	{
		if (entry_of_range(prefetch, &ranges->items[i]) == NULL)
			return false;
	}
	for (int i = 0; i < ranges->count; i++)
	{
		const KeysRange *range = &ranges->items[in_order(scan, i, ranges->count)];
		List	  **entry = entry_of_range(prefetch, range);
		const List *rows = *entry;

		if (prefetch->counts != NULL)
			scan->counted += prefetch->counts[entry - prefetch->rows];
		for (int row = 0; row < list_length(rows); row++)
			(void) keys_add_row(list_nth(rows, row), scan);
		if (list_length(rows) == prefetch->depth)
		{
			stop_at(scan, ((Mvccpb__KeyValue *) llast(rows))->key);
			return true;
		}
	}
	scan->finished = true;
	return true;
}

/* The query wants more of a range than was fetched */
static void
go_deeper(KeysPrefetch *prefetch)
{
	if (prefetch->depth >= MAX_DEPTH)
		return;
	prefetch->depth *= DEPTH_GROWTH;
	forget_all(prefetch);
}

bool
keys_prefetched(KeysScan *scan)
{
	KeysPrefetch *prefetch = scan->prefetch;
	KeysUpcoming *upcoming;

	/* only keys_fetch() sorts keys whose conversion changes their order */
	if (prefetch == NULL || prefetch->stopped || prefetch->upcoming->isnull ||
		scan->spool != NULL ||
		(scan->converts && !scan->byte_order && scan->sought.nkeys != 1))
		return false;
	if (scan->began != 0)
	{
		go_deeper(prefetch);
		return false;
	}
	upcoming = (KeysUpcoming *) DatumGetPointer(prefetch->upcoming->value);
	if (keys_upcoming_row(upcoming) >= prefetch->until)
		fetch_upcoming(scan, upcoming);
	if (prefetch->stopped || prefetch->revision != scan->snapshot->revision)
		return false;
	return scan->sought.keys != NULL ? take_keys(scan) : take_ranges(scan);
}
