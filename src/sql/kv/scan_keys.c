/*-------------------------------------------------------------------------
 *
 * scan_keys.c
 *	  scan_keys(): all live keys that the current role may read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/kv/scan_keys.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/commit/guarded.h"
#include "sql/commit/pending.h"
#include "store/auth/access.h"

/* The keys that the current role may read, on their way to the rows */
typedef struct PermittedKeys
{
	StorePermissions *permissions;
	SqlRowSink	sink;
} PermittedKeys;

/* StoreKvVisit */
static bool
add_if_permitted(const Mvccpb__KeyValue *kv, void *arg)
{
	PermittedKeys *keys = arg;

	return !store_permits(keys->permissions, STORE_READ,
						  (const char *) kv->key.data, kv->key.len, NULL, 0) ||
		sql_sink_kv(kv, &keys->sink);
}

SQL_FUNCTION(quorum_scan_keys)
{
	static uint8_t all_keys[] = {0};
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	int64		snapshot = snapshot_revision_for(fcinfo);
	StoreRangeInfo info = {0};
	PermittedKeys keys;
	StoreError	error;
	Relation	store;

	request.key.data = request.range_end.data = all_keys;
	request.key.len = request.range_end.len = sizeof(all_keys);
	prefix_add_to_range(prefix_current(), &request.key, &request.range_end);

	sql_sink_begin(&keys.sink, fcinfo, SQL_BYTES);
	store = guarded_begin_read(snapshot,
							   setting_keys_consistency == KEYS_SERIALIZABLE,
							   -1);
	error = store_permissions(store, sql_caller(store), &keys.permissions);
	if (error == STORE_OK)
		error = pending_range(store, NULL, &request, snapshot, false,
							  add_if_permitted, &keys, &info);
	sql_end_read(store);
	guarded_check_read(snapshot, error, info.revision, info.compacted_revision);
	sql_sink_end(&keys.sink);
	return (Datum) 0;
}
