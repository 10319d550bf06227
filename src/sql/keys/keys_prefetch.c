/*-------------------------------------------------------------------------
 *
 * keys_prefetch.c
 *	  A proxy's join with quorum.keys: fetching the keys of many rows at once.
 *
 * keys_readahead.c tells the scan which keys it will be asked for.  The scan
 * fetches them with one statement, and keeps them until the next ones are
 * announced.  They stay valid, because a query reads one state of the store.
 * Any other key is fetched alone.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_prefetch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/array.h"
#include "utils/memutils.h"

#include "sql/keys/keys_scan.h"

struct KeysPrefetch
{
	ParamExecData *upcoming;	/* the array of keys_readahead.c */
	MemoryContext context;		/* of all that follows */
	ProtobufCBinaryData *keys;	/* in their order */
	Mvccpb__KeyValue **found;	/* for each key; NULL if it does not exist */
	int			nkeys;
	int64		revision;		/* a repeated statement reads another */
	Size		bytes;			/* that the member has sent for them */
};

/*
 * keys_prefetch_create() -- see keys_scan.h.
 */
KeysPrefetch *
keys_prefetch_create(ParamExecData *upcoming)
{
	KeysPrefetch *prefetch = palloc0(sizeof(KeysPrefetch));

	prefetch->upcoming = upcoming;
	prefetch->context = AllocSetContextCreate(CurrentMemoryContext,
											  "quorum.keys prefetch",
											  ALLOCSET_DEFAULT_SIZES);
	return prefetch;
}

/* The entry of found[] for a key, or NULL if it was not announced */
static Mvccpb__KeyValue **
entry_of(const KeysPrefetch *prefetch, const ProtobufCBinaryData *key)
{
	ProtobufCBinaryData *match = prefetch->nkeys == 0 ? NULL :
		bsearch(key, prefetch->keys, prefetch->nkeys, sizeof(*key),
				keys_compare);

	return match == NULL ? NULL : &prefetch->found[match - prefetch->keys];
}

static bool
is_full(const KeysPrefetch *prefetch)
{
	return prefetch->bytes > (Size) work_mem * 1024;
}

/* KeysFetchVisit */
static void
keep_row(KeysScan *scan, const Mvccpb__KeyValue *kv)
{
	KeysPrefetch *prefetch = scan->prefetch;
	Mvccpb__KeyValue **entry;
	Mvccpb__KeyValue *copy;

	/* the statement is repeated, maybe for a later revision */
	if (kv == NULL)
	{
		memset(prefetch->found, 0, prefetch->nkeys * sizeof(*prefetch->found));
		prefetch->bytes = 0;
		return;
	}
	prefetch->bytes += kv->value.len;
	entry = entry_of(prefetch, &kv->key);
	if (entry == NULL || is_full(prefetch))
		return;
	*entry = copy = MemoryContextAlloc(prefetch->context,
									   sizeof(*copy) + kv->value.len);
	*copy = *kv;
	copy->key = prefetch->keys[entry - prefetch->found];
	copy->value.data = memcpy(copy + 1, kv->value.data, kv->value.len);
}

static void
fetch_upcoming(KeysScan *scan)
{
	KeysPrefetch *prefetch = scan->prefetch;
	MemoryContext old;
	ArrayType  *array;

	MemoryContextReset(prefetch->context);
	old = MemoryContextSwitchTo(prefetch->context);
	array = DatumGetArrayTypePCopy(prefetch->upcoming->value);
	prefetch->upcoming->isnull = true;
	prefetch->nkeys = keys_of_array(scan, array, &prefetch->keys);
	prefetch->found = palloc0(prefetch->nkeys * sizeof(*prefetch->found));
	prefetch->bytes = 0;
	if (prefetch->nkeys > 0)
		keys_fetch_list(scan, prefetch->keys, prefetch->nkeys, keep_row);
	prefetch->revision = scan->snapshot->revision;
	MemoryContextSwitchTo(old);
}

/*
 * keys_prefetched() -- see keys_scan.h.
 *
 * If the values of a batch exceed work_mem, the scan stops prefetching.  A
 * round trip costs little beside such values.
 */
bool
keys_prefetched(KeysScan *scan)
{
	KeysPrefetch *prefetch = scan->prefetch;
	Mvccpb__KeyValue **entry;

	if (prefetch == NULL || scan->nkeys != 1)
		return false;
	if (!prefetch->upcoming->isnull && !is_full(prefetch))
		fetch_upcoming(scan);
	entry = entry_of(prefetch, &scan->keys[0]);
	if (entry == NULL || (*entry == NULL && is_full(prefetch)) ||
		prefetch->revision != scan->snapshot->revision)
		return false;
	if (*entry != NULL)
		(void) keys_add_row(*entry, scan);
	scan->finished = true;
	return true;
}
