/*-------------------------------------------------------------------------
 *
 * keys_read.c
 *	  A member's scan of quorum.keys: reading the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_read.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "util/bytes.h"
#include "sql/keys/keys_scan.h"
#include "sql/commit/pending.h"
#include "store/auth/permission.h"
#include "store/read/stretch.h"
#include "util/reason.h"

/* Time for which a slice of the store may be read, in us; no limit here */
#define SLICE_US				PG_INT32_MAX

static StoreError
read_key(KeysScan *scan, Relation store, ProtobufCBinaryData key,
		 StoreRangeInfo *info)
{
	Mvccpb__KeyValue *kv = NULL;
	StoreError	error;

	if (scan->snapshot->writes > 0)
	{
		scan->request.key = key;
		scan->request.range_end.len = 0;
		scan->request.revision = scan->snapshot->revision;
		return pending_range_at(store, &scan->request, scan->snapshot->writes,
								keys_add_row, scan, info);
	}
	error = store_get(store, NULL, (const char *) key.data, key.len,
					  scan->snapshot->revision, &kv, info);
	if (error == STORE_OK && kv != NULL)
	{
		/* this copy takes memory even if it does not become a row */
		scan->bytes += kv->key.len + kv->value.len;
		(void) keys_add_row(kv, scan);
	}
	return error;
}

/* Read the next keys of a list */
static StoreError
read_keys(KeysScan *scan, Relation store, StoreRangeInfo *info)
{
	while (scan->next_key < scan->sought.nkeys && keys_have_room(scan))
	{
		ProtobufCBinaryData key = scan->sought.keys[scan->next_key++];
		MemoryContext old;
		StoreError	error;

		if (key.len == 0 || key.len > STORE_MAX_KEY_BYTES)
			continue;
		old = MemoryContextSwitchTo(scan->batch_context);
		error = read_key(scan, store, key, info);
		MemoryContextSwitchTo(old);
		if (error != STORE_OK)
			return error;
		keys_snapshot_fix(scan->snapshot, info->revision);
	}
	scan->finished = scan->next_key == scan->sought.nkeys;
	return STORE_OK;
}

/* Read the next keys of the range */
static StoreError
read_range(KeysScan *scan, Relation store, StoreRangeInfo *info)
{
	StoreRangeState state = STORE_RANGE_MORE;
	StoreError	error = STORE_OK;
	int			tries = 0;

	scan->request.revision = scan->snapshot->revision;
	while (scan->nread == 0 && state != STORE_RANGE_DONE)
	{
		if (scan->read == NULL)
			scan->read = store_range_begin(NULL, &scan->request, false, false);
		error = store_range_slice(scan->read, store, SLICE_US, keys_add_row,
								  scan, &state);
		*info = *store_range_info(scan->read);
		if (error == STORE_COMPACTED && scan->snapshot->revision == 0 &&
			tries++ < 5)
		{
			store_range_end(scan->read);
			scan->read = NULL;
			keys_forget_rows(scan);
			if (scan->not_text != NULL)
				tuplestore_clear(scan->not_text);
			continue;
		}
		if (error != STORE_OK)
			return error;
	}
	scan->finished = state == STORE_RANGE_DONE;
	keys_snapshot_fix(scan->snapshot, info->revision);
	return STORE_OK;
}

static StoreError
count_range(KeysScan *scan, Relation store, StoreRangeInfo *info)
{
	Etcdserverpb__RangeRequest request = scan->request;
	StoreError	error;

	request.revision = scan->snapshot->revision;
	request.count_only = true;
	error = store_range(store, NULL, &request, true, NULL, NULL, info);
	if (error != STORE_OK)
		return error;
	scan->counted += info->count;
	scan->finished = true;
	keys_snapshot_fix(scan->snapshot, info->revision);
	return STORE_OK;
}

/* StoreKvVisit: keys_add_row(), and note where the next batch begins */
static bool
add_row_and_advance(const Mvccpb__KeyValue *kv, void *arg)
{
	KeysScan   *scan = arg;

	if (keys_add_row(kv, scan))
		return true;
	scan->request.key = keys_after(kv->key);
	return false;
}

/* read_range() with writes that this transaction has not sent yet */
static StoreError
read_pending_range(KeysScan *scan, Relation store, StoreRangeInfo *info)
{
	StoreError	error;

	scan->request.revision = scan->snapshot->revision;
	error = pending_range_at(store, &scan->request, scan->snapshot->writes,
							 add_row_and_advance, scan, info);
	if (error != STORE_OK)
		return error;
	scan->finished = keys_have_room(scan);
	keys_snapshot_fix(scan->snapshot, info->revision);
	return STORE_OK;
}

/* StoreKvVisit: put a copy of the key at the end of a List */
static bool
list_key(const Mvccpb__KeyValue *kv, void *arg)
{
	ProtobufCBinaryData *key = palloc(sizeof(*key));

	*key = bytes_copy(kv->key.data, kv->key.len);
	*(List **) arg = lappend(*(List **) arg, key);
	return true;
}

/*
 * The store scans only forwards.  So a descending scan lists the keys of the
 * last stretch that it has not read, and then looks them up in reverse.
 */
static StoreError
list_last_stretch(KeysScan *scan, Relation store, StoreRangeInfo *info)
{
	Etcdserverpb__RangeRequest stretch = scan->unlisted;
	MemoryContext previous = scan->list_context;
	MemoryContext old;
	List	   *keys = NIL;
	StoreError	error;

	/* the previous context has the end of this stretch */
	scan->list_context = AllocSetContextCreate(scan->context, "quorum.keys list",
											   ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(scan->list_context);
	stretch.key = store_last_stretch(store, &scan->unlisted);
	stretch.revision = scan->snapshot->revision;
	stretch.keys_only = true;
	if (scan->snapshot->writes > 0)
		error = pending_range_at(store, &stretch, scan->snapshot->writes,
								 list_key, &keys, info);
	else
		error = store_range(store, NULL, &stretch, false, list_key, &keys, info);
	scan->sought.nkeys = list_length(keys);
	scan->next_key = 0;
	scan->sought.keys = palloc((scan->sought.nkeys + 1) * sizeof(ProtobufCBinaryData));
	for (int i = 0; i < scan->sought.nkeys; i++)
		scan->sought.keys[scan->sought.nkeys - 1 - i] = *(ProtobufCBinaryData *) list_nth(keys, i);
	MemoryContextSwitchTo(old);
	if (previous != NULL)
		MemoryContextDelete(previous);

	scan->unlisted.range_end = stretch.key;
	if (bytes_same(stretch.key, scan->unlisted.key))
		scan->unlisted.key.len = 0;
	if (error == STORE_OK)
		keys_snapshot_fix(scan->snapshot, info->revision);
	return error;
}

static void
begin_descending(KeysScan *scan)
{
	scan->list_context = NULL;
	scan->unlisted = scan->request;
	if (scan->sought.keys != NULL)
		scan->unlisted.key.len = 0;
	for (int i = 0, j = scan->sought.nkeys - 1; scan->sought.keys != NULL && i < j; i++, j--)
	{
		ProtobufCBinaryData key = scan->sought.keys[i];

		scan->sought.keys[i] = scan->sought.keys[j];
		scan->sought.keys[j] = key;
	}
}

static StoreError
read_descending(KeysScan *scan, Relation store, StoreRangeInfo *info)
{
	StoreError	error = STORE_OK;

	if (scan->next_key == scan->sought.nkeys && scan->unlisted.key.len > 0)
		error = list_last_stretch(scan, store, info);
	if (error == STORE_OK)
		error = read_keys(scan, store, info);
	if (scan->unlisted.key.len > 0)
		scan->finished = false;
	return error;
}

/* The parts of the ranges that the role may read */
static KeysRanges
readable_parts(const KeysScan *scan)
{
	const IntervalSet *readable;
	KeysRanges	allowed = {0};

	if (scan->permissions == NULL)
		return scan->sought.ranges;
	readable = &scan->permissions->allowed[STORE_READ];
	for (int i = 0; i < readable->n; i++)
	{
		const KeyInterval *interval = &readable->intervals[i];
		KeysRange	range = {.start = bytes_of(interval->start,
			interval->start_len)};

		if (!interval->open)
			range.end = bytes_of(interval->end, interval->end_len);
		keys_add_range(&allowed, range);
	}
	return keys_intersect(scan->sought.ranges, allowed);
}

/* Let the request be the next part.  Returns false if there is none. */
static bool
next_part(KeysScan *scan)
{
	while (scan->next_part < scan->parts.count)
	{
		int			i = scan->next_part++;

		if (scan->descending)
			i = scan->parts.count - 1 - i;
		if (keys_request_range(scan->parts.items[i], &scan->request))
			return true;
	}
	return false;
}

static void
begin_part(KeysScan *scan)
{
	if (scan->read != NULL)
		store_range_end(scan->read);
	scan->read = NULL;
	scan->finished = !next_part(scan);
	scan->unlisted = scan->request;
}

static void
begin_reading(KeysScan *scan)
{
	scan->began = clock_now();
	etcdserverpb__range_request__init(&scan->request);
	scan->request.keys_only = scan->keys_only;
	scan->next_key = scan->next_part = 0;
	if (scan->descending)
		begin_descending(scan);
	scan->in_parts = scan->sought.keys == NULL;
	if (!scan->in_parts)
		return;
	scan->parts = readable_parts(scan);
	begin_part(scan);
}

/* Read the next batch.  It can be empty before the end. */
void
keys_read_batch(KeysScan *scan)
{
	MemoryContext old = MemoryContextSwitchTo(scan->context);
	Relation	store = sql_begin_read(!keys_snapshot_needs_barrier(scan->snapshot));
	StoreRangeInfo info = {0};
	StoreError	error = STORE_OK;

	CHECK_FOR_INTERRUPTS();
	keys_forget_rows(scan);
	if (scan->began == 0)
	{
		error = store_permissions(store, sql_caller(store),
								  &scan->permissions);
		if (error == STORE_OK)
			begin_reading(scan);
	}
	if (error == STORE_OK && !scan->finished)
	{
		if (scan->descending)
			error = read_descending(scan, store, &info);
		else if (scan->sought.keys != NULL)
			error = read_keys(scan, store, &info);
		else if (scan->snapshot->writes > 0)
			error = read_pending_range(scan, store, &info);
		else if (scan->may_count)
			error = count_range(scan, store, &info);
		else
			error = read_range(scan, store, &info);
		if (scan->in_parts && scan->finished)
			begin_part(scan);
	}
	sql_end_read(store);
	MemoryContextSwitchTo(old);
	if (error == STORE_COMPACTED)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errreason("compacted"),
				 errmsg("a compaction has removed keys that this query was reading"),
				 errhint("Run the query again.")));
	sql_check(error, &info);
}

/* Read everything that is left */
void
keys_read_rest(KeysScan *scan)
{
	MemoryContext old = MemoryContextSwitchTo(scan->context);
	int			i;

	scan->spool = tuplestore_begin_heap(false, false, work_mem);
	MemoryContextSwitchTo(old);
	while (!scan->finished)
	{
		keys_read_batch(scan);
		for (i = 0; i < scan->nrows; i++)
			tuplestore_putvalues(scan->spool, scan->desc, scan->rows[i].values,
								 scan->rows[i].isnull);
	}
	keys_forget_rows(scan);
}
