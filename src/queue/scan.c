/*-------------------------------------------------------------------------
 *
 * scan.c
 *	  Reading a queue: what is before a place in it.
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

#include "queue/scan.h"

ProtobufCBinaryData
queue_end(ProtobufCBinaryData prefix)
{
	uint32		len;
	char	   *end = store_prefix_end((char *) prefix.data, prefix.len, &len);

	return bytes_of(end, len);
}

ProtobufCBinaryData
queue_key(ProtobufCBinaryData prefix, int64 lease)
{
	char		digits[32];
	int			n = snprintf(digits, sizeof(digits), "%llx",
							 (unsigned long long) lease);

	return bytes_concat(prefix, digits, n);
}

void
queue_scan_init(QueueScan *scan, ProtobufCBinaryData prefix, int64 token,
				int64 capacity)
{
	Assert(prefix.len > 0 && prefix.data[prefix.len - 1] == '/');
	memset(scan, 0, sizeof(QueueScan));
	scan->context = CurrentMemoryContext;
	etcdserverpb__range_request__init(&scan->request);
	scan->request.key = prefix;
	scan->request.range_end = queue_end(prefix);
	scan->request.keys_only = capacity == 1;
	scan->token = token;
	scan->capacity = capacity;
}

static void
forget_key(ProtobufCBinaryData *key)
{
	if (key->data != NULL)
		pfree(key->data);
	*key = bytes_of(NULL, 0);
}

static void
keep_key(QueueScan *scan, ProtobufCBinaryData *place, ProtobufCBinaryData key)
{
	forget_key(place);
	*place = bytes_copy_in(scan->context, key);
}

static void
keep_name(QueueScan *scan, ProtobufCBinaryData key)
{
	MemoryContext old = MemoryContextSwitchTo(scan->context);
	size_t		len = key.len - scan->request.key.len;
	ProtobufCBinaryData *name = palloc(sizeof(*name) + len);

	*name = bytes_of(memcpy(name + 1, key.data + key.len - len, len), len);
	scan->seen.names = lappend(scan->seen.names, name);
	MemoryContextSwitchTo(old);
}

/* StoreKvVisit */
static bool
see_key(const Mvccpb__KeyValue *kv, void *arg)
{
	QueueScan  *scan = arg;
	QueueSight *seen = &scan->seen;
	int64		permits = scan->capacity == 1 ? 1 :
		store_queue_permits((char *) kv->value.data, kv->value.len);

	if (kv->create_revision == scan->token && !seen->present)
	{
		seen->present = true;
		if (scan->own_wanted)
		{
			seen->own.lease = kv->lease;
			keep_key(scan, &seen->own.key, kv->key);
			keep_key(scan, &seen->own.value, kv->value);
		}
	}
	if (kv->create_revision >= scan->token)
		return true;
	seen->permits += permits;
	seen->most_permits = Max(seen->most_permits, permits);
	if (seen->first_token == 0 || kv->create_revision < seen->first_token)
	{
		seen->first_token = kv->create_revision;
		keep_key(scan, &seen->first, kv->key);
	}
	if (kv->create_revision > seen->last_token)
	{
		seen->last_token = kv->create_revision;
		keep_key(scan, &seen->last, kv->key);
	}
	if (kv->lease == 0 && seen->unleased.len == 0)
		keep_key(scan, &seen->unleased, kv->key);
	/* like a key of acquire() it has a lease of its own, but another name */
	if (kv->lease < 0 && seen->marker.len == 0 &&
		!store_queue_key_is_of(kv->key, kv->lease))
		keep_key(scan, &seen->marker, kv->key);
	if (list_length(seen->names) < scan->names_wanted)
		keep_name(scan, kv->key);
	return true;
}

static void
forget_sight(QueueSight *seen)
{
	forget_key(&seen->own.key);
	forget_key(&seen->own.value);
	forget_key(&seen->first);
	forget_key(&seen->last);
	forget_key(&seen->unleased);
	forget_key(&seen->marker);
	list_free_deep(seen->names);
	memset(seen, 0, sizeof(QueueSight));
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

		forget_sight(&scan->seen);
		scan->read = store_range_begin(caller, &scan->request, false, false);
		MemoryContextSwitchTo(old);
	}
	error = store_range_slice(scan->read, store, usec, see_key, scan, &state);
	scan->seen.revision = store_range_info(scan->read)->revision;
	scan->seen.done = error == STORE_OK && state == STORE_RANGE_DONE;
	if (error != STORE_OK || scan->seen.done)
		queue_scan_stop(scan);
	if (error != STORE_COMPACTED)
		return error;
	forget_sight(&scan->seen);
	return STORE_OK;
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
	QueueSight *seen = &scan->seen;
	StoreError	error = queue_scan_slice(scan, store, caller, usec);
	StoreRangeInfo info;

	*first = NULL;
	if (seen->done && seen->first.len > 0)
		error = store_get(store, caller, (char *) seen->first.data,
						  seen->first.len, seen->revision, first, &info);
	if (error != STORE_COMPACTED)
		return error;
	seen->done = false;
	return STORE_OK;
}

uint32
queue_must_go(const QueueScan *scan, int64 permits)
{
	const QueueSight *seen = &scan->seen;
	int64		excess = seen->permits + permits - scan->capacity;

	if (excess <= 0)
		return 0;
	/* assert_token() can name a capacity below the permits of the key itself */
	if (seen->permits == 0)
		return PG_INT32_MAX;
	/* one key that goes frees at most most_permits */
	return (uint32) Min((excess + seen->most_permits - 1) / seen->most_permits,
						PG_INT32_MAX);
}
