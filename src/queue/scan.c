/*-------------------------------------------------------------------------
 *
 * scan.c
 *	  Reading a queue once, to learn what is ahead of one key.
 *
 * The store has no index by create revision, so a scan visits all keys of the
 * queue.  It keeps only sums and a few keys, however long the queue is.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/scan.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "migration/entry_rules.h"
#include "queue/scan.h"
#include "store/leases/admission.h"
#include "store/read/meta.h"

void
queue_scan_init(QueueScan *scan, ProtobufCBinaryData prefix, int64 token,
				int64 capacity)
{
	Assert(prefix.len > 0 && prefix.data[prefix.len - 1] == '/');
	Assert(capacity >= 1);
	memset(scan, 0, sizeof(QueueScan));
	scan->context = CurrentMemoryContext;
	etcdserverpb__range_request__init(&scan->request);
	scan->request.key = prefix;
	scan->request.range_end = queue_end(prefix);
	scan->request.keys_only = !admission_uses_values(capacity);
	scan->token = token;
	scan->capacity = capacity;
}

static void
free_bytes(ProtobufCBinaryData *bytes)
{
	if (bytes->data != NULL)
		pfree(bytes->data);
	*bytes = bytes_of(NULL, 0);
}

/* Replace a field of the summary with a copy of these bytes. */
static void
save_bytes(QueueScan *scan, ProtobufCBinaryData *field,
		   ProtobufCBinaryData bytes)
{
	free_bytes(field);
	*field = bytes_copy_in(scan->context, bytes);
}

static void
add_own_key(QueueScan *scan, const Mvccpb__KeyValue *kv)
{
	QueueSummary *seen = &scan->seen;

	seen->present = true;
	if (!scan->own_wanted)
		return;
	seen->own.lease = kv->lease;
	save_bytes(scan, &seen->own.key, kv->key);
	save_bytes(scan, &seen->own.value, kv->value);
}

static void
add_older_key(QueueScan *scan, const Mvccpb__KeyValue *kv)
{
	QueueSummary *seen = &scan->seen;
	QueueKeyKind kind = queue_key_kind(scan->request.key, kv);
	QueueTerms	terms = admission_terms(scan->ignores_capacities,
										scan->capacity, kv->lease, kv->value);

	seen->permits += terms.permits;
	seen->most_permits = Max(seen->most_permits, terms.permits);
	if (seen->least_capacity == 0 || terms.capacity < seen->least_capacity)
		seen->least_capacity = terms.capacity;
	if (seen->first_token == 0 || kv->create_revision < seen->first_token)
	{
		seen->first_token = kv->create_revision;
		save_bytes(scan, &seen->first, kv->key);
	}
	if (kv->create_revision > seen->last_token)
	{
		seen->last_token = kv->create_revision;
		save_bytes(scan, &seen->last, kv->key);
	}
	if (kind == QUEUE_KEY_UNLEASED && seen->foreign.unleased.len == 0)
		save_bytes(scan, &seen->foreign.unleased, kv->key);
	if (kind == QUEUE_KEY_STRAY && seen->foreign.stray.len == 0)
		save_bytes(scan, &seen->foreign.stray, kv->key);
	if (kind == QUEUE_KEY_NESTED && seen->foreign.nested.len == 0)
		save_bytes(scan, &seen->foreign.nested, kv->key);
}

/* StoreKvVisit: add a key to the summary */
static bool
visit_key(const Mvccpb__KeyValue *kv, void *arg)
{
	QueueScan  *scan = arg;

	if (kv->create_revision < scan->token)
		add_older_key(scan, kv);
	else if (kv->create_revision == scan->token && !scan->seen.present &&
			 queue_key_kind(scan->request.key, kv) != QUEUE_KEY_NESTED)
		add_own_key(scan, kv);
	return true;
}

static void
reset_summary(QueueSummary *seen)
{
	free_bytes(&seen->own.key);
	free_bytes(&seen->own.value);
	free_bytes(&seen->first);
	free_bytes(&seen->last);
	free_bytes(&seen->foreign.unleased);
	free_bytes(&seen->foreign.stray);
	free_bytes(&seen->foreign.nested);
	memset(seen, 0, sizeof(QueueSummary));
}

StoreError
queue_scan_slice(QueueScan *scan, Relation store, const StoreCaller *caller,
				 int usec)
{
	StoreRangeState state;
	StoreError	error;

	if (scan->read == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(scan->context);

		reset_summary(&scan->seen);
		scan->ignores_capacities = admission_uses_values(scan->capacity) &&
			entry_rules(store_read_meta(store))->ignores_capacities;
		scan->read = store_range_begin(caller, &scan->request, false, false);
		MemoryContextSwitchTo(old);
	}
	error = store_range_slice(scan->read, store, usec, visit_key, scan, &state);
	scan->seen.revision = store_range_info(scan->read)->revision;
	scan->seen.done = error == STORE_OK && state == STORE_RANGE_DONE;
	if (error != STORE_OK || scan->seen.done)
		queue_scan_stop(scan);
	if (error == STORE_COMPACTED)
	{
		reset_summary(&scan->seen);
		return STORE_OK;
	}
	return error;
}

void
queue_scan_stop(QueueScan *scan)
{
	if (scan->read != NULL)
		store_range_end(scan->read);
	scan->read = NULL;
}

StoreError
queue_scan_first(QueueScan *scan, Relation store, const StoreCaller *caller,
				 int usec, Mvccpb__KeyValue **first)
{
	QueueSummary *seen = &scan->seen;
	StoreError	error = queue_scan_slice(scan, store, caller, usec);
	StoreRangeInfo info;

	*first = NULL;
	if (seen->done && seen->first.len > 0)
		error = store_get(store, caller, (char *) seen->first.data,
						  seen->first.len, seen->revision, first, &info);
	if (error == STORE_COMPACTED)
	{
		seen->done = false;
		return STORE_OK;
	}
	return error;
}

uint32
queue_deletions_needed(const QueueScan *scan, int64 permits)
{
	const QueueSummary *seen = &scan->seen;
	int64		limit = seen->least_capacity == 0 ? scan->capacity :
		Min(scan->capacity, seen->least_capacity);
	int64		excess = admission_excess(limit, seen->permits, permits);
	int64		deletions;

	if (excess <= 0)
		return 0;
	/* assert_token() can name a capacity below the permits of the key itself */
	if (seen->permits == 0)
		return PG_INT32_MAX;
	/* one deletion can lift the limit, and frees at most most_permits */
	excess = Max(admission_excess(scan->capacity, seen->permits, permits), 1);
	deletions = (excess + seen->most_permits - 1) / seen->most_permits;
	return (uint32) Min(deletions, PG_INT32_MAX);
}
