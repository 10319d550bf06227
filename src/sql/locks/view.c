/*-------------------------------------------------------------------------
 *
 * view.c
 *	  The rows of quorum.locks.
 *
 * A key belongs to a queue if its name ends in a slash and the id of the lease
 * to which it is attached.  The scan visits only keys with a lease, so its
 * cost does not depend on the size of the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/view.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"

#include "util/bytes.h"
#include "sql/locks/queue.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"

#include "store/auth/access.h"
#include "store/leases/lease_read.h"
#include "util/compat.h"

#define LOCK_COLUMNS			5

/* The values that acquire() writes are shorter than this */
#define MAX_SHOWN_VALUE			8192

/* A key in a queue */
typedef struct LockEntry
{
	ProtobufCBinaryData name;
	int64		token;
	int64		lease;
	ProtobufCBinaryData value;	/* empty if it is longer than MAX_SHOWN_VALUE */
} LockEntry;

/* State of the scan; the arrays grow as needed */
typedef struct LockScan
{
	Relation	store;
	ProtobufCBinaryData prefix; /* of the session */
	int64		lease;			/* lease whose keys are visited */
	int64	   *leases;
	Size		nleases;
	Size		max_leases;
	LockEntry  *entries;
	Size		nentries;
	Size		max_entries;
} LockScan;

/* StoreLeaseVisit: remember the lease's id */
static bool
add_lease(const StoreLease *lease, void *arg)
{
	LockScan   *scan = arg;

	if (scan->nleases == scan->max_leases)
	{
		scan->max_leases *= 2;
		scan->leases = repalloc_huge(scan->leases,
									 scan->max_leases * sizeof(int64));
	}
	scan->leases[scan->nleases++] = lease->id;
	return true;
}

/* StoreKeyVisit: remember a key of the lease if it belongs to a queue */
static bool
add_key(const char *key, uint32 key_len, void *arg)
{
	LockScan   *scan = arg;
	Mvccpb__KeyValue *kv = NULL;
	StoreRangeInfo info = {0};
	LockEntry  *entry;
	size_t		prefix_len = queue_key_prefix_len(bytes_of(key, key_len),
												  scan->lease);

	if (prefix_len <= 1 ||
		!prefix_covers(scan->prefix, bytes_of(key, prefix_len - 1)))
		return true;
	/* the key may have been changed since the lease was read */
	sql_check(store_get(scan->store, NULL, key, key_len, 0, &kv, &info), &info);
	if (kv == NULL || kv->lease != scan->lease)
		return true;

	if (scan->nentries == scan->max_entries)
	{
		scan->max_entries *= 2;
		scan->entries = repalloc_huge(scan->entries,
									  scan->max_entries * sizeof(LockEntry));
	}
	entry = &scan->entries[scan->nentries++];
	entry->name.len = prefix_len - 1;
	entry->name.data = memcpy(palloc(entry->name.len), key, entry->name.len);
	entry->token = kv->create_revision;
	entry->lease = scan->lease;
	if (kv->value.len <= MAX_SHOWN_VALUE)
		entry->value = kv->value;
	else
		memset(&entry->value, 0, sizeof(entry->value));
	return true;
}

static int
compare_entries(const void *a, const void *b)
{
	const LockEntry *x = a;
	const LockEntry *y = b;
	int			cmp = bytes_order(x->name, y->name);

	if (cmp != 0)
		return cmp;
	return x->token < y->token ? -1 : x->token > y->token ? 1 : 0;
}

/* May the current role read all keys of the queue? */
static bool
may_see(Relation store, ProtobufCBinaryData name)
{
	uint32		len;
	char	   *prefix = palloc(name.len + 1);
	char	   *end;

	memcpy(prefix, name.data, name.len);
	prefix[name.len] = '/';
	end = store_prefix_end(prefix, name.len + 1, &len);
	return store_check_access(store, sql_caller(store), STORE_READ,
							  prefix, name.len + 1, end, len) == STORE_OK;
}

/* scan_locks(): for each queue its first key and the number of keys after it */
SQL_FUNCTION(quorum_scan_locks)
{
	LockScan	scan;
	SqlRowSink	sink;
	Size		i;
	Size		next;

	memset(&scan, 0, sizeof(scan));
	scan.prefix = prefix_current();
	scan.max_leases = scan.max_entries = 64;
	scan.leases = palloc(scan.max_leases * sizeof(int64));
	scan.entries = palloc(scan.max_entries * sizeof(LockEntry));

	sql_sink_begin(&sink, fcinfo, SQL_BYTES);
	scan.store = sql_begin_read(setting_keys_consistency == KEYS_SERIALIZABLE);
	store_scan_leases(scan.store, 0, add_lease, &scan);
	for (i = 0; i < scan.nleases; i++)
	{
		CHECK_FOR_INTERRUPTS();
		scan.lease = scan.leases[i];
		sql_check(store_lease_keys(scan.store, NULL, scan.lease, add_key,
								   &scan), &(StoreRangeInfo) {0});
	}
	qsort(scan.entries, scan.nentries, sizeof(LockEntry), compare_entries);

	for (i = 0; i < scan.nentries; i = next)
	{
		const LockEntry *first = &scan.entries[i];
		ProtobufCBinaryData name = prefix_remove(scan.prefix, first->name);
		Datum		values[LOCK_COLUMNS];
		bool		isnull[LOCK_COLUMNS] = {false};

		for (next = i + 1; next < scan.nentries; next++)
			if (bytes_order(first->name, scan.entries[next].name) != 0)
				break;
		if (!may_see(scan.store, first->name))
			continue;
		values[0] = sql_bytes_datum(&name, SQL_BYTES);
		values[1] = Int64GetDatum(first->lease);
		values[2] = Int64GetDatum(first->token);
		values[3] = Int64GetDatum((int64) (next - i - 1));
		values[4] = sql_bytes_datum(&first->value, SQL_BYTES);
		sql_sink_row(&sink, values, isnull);
	}
	sql_end_read(scan.store);
	sql_sink_end(&sink);
	return (Datum) 0;
}
