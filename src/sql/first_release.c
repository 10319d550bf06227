/*-------------------------------------------------------------------------
 *
 * first_release.c
 *	  What only the catalog and the programs of the first release need.
 *
 * Two releases call their SQL version 1.0.  That of commit 0836451 differs from
 * control/pg_quorum--1.0.sql in these ways, which the present functions serve:
 *
 * - The functions for jsonb values have other C names.
 * - Some functions return void.  PostgreSQL ignores the number or boolean that
 *	 they return now.
 * - get_status() and scan_locks() lack their last columns.  A row is formed
 *	 from as many values as it has columns.
 * - export() and peer_hash() lack their last arguments, and check PG_NARGS().
 * - quorum.keys is a view of scan_keys().  Version 1.1 has that function again,
 *	 for programs that call it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/first_release.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "utils/lsyscache.h"

#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql.h"
#include "sql/pending.h"
#include "store/auth/access.h"
#include "util/reason.h"

#define FORMER_NAME(former, present) \
extern Datum present(PG_FUNCTION_ARGS); \
PG_FUNCTION_INFO_V1(former); \
Datum \
former(PG_FUNCTION_ARGS) \
{ \
	return present(fcinfo); \
}

FORMER_NAME(quorum_campaign_jsonb, quorum_campaign_any)
FORMER_NAME(quorum_cas_bytea_jsonb, quorum_cas_bytea_any)
FORMER_NAME(quorum_cas_text_jsonb, quorum_cas_text_any)
FORMER_NAME(quorum_if_value_jsonb, quorum_if_value_any)
FORMER_NAME(quorum_op_put_jsonb, quorum_op_put_any)
FORMER_NAME(quorum_proclaim_jsonb, quorum_proclaim_any)
FORMER_NAME(quorum_put_bytea_jsonb, quorum_put_bytea_any)
FORMER_NAME(quorum_put_if_absent_bytea_jsonb, quorum_put_if_absent_bytea_any)
FORMER_NAME(quorum_put_if_absent_text_jsonb, quorum_put_if_absent_text_any)
FORMER_NAME(quorum_put_sequential_bytea_jsonb, quorum_put_sequential_bytea_any)
FORMER_NAME(quorum_put_sequential_text_jsonb, quorum_put_sequential_text_any)
FORMER_NAME(quorum_put_text_jsonb, quorum_put_text_any)
FORMER_NAME(quorum_swap_bytea_jsonb, quorum_swap_bytea_any)
FORMER_NAME(quorum_swap_text_jsonb, quorum_swap_text_any)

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

/*
 * A proxy reads quorum.keys in parts, and names the revision that all of them
 * must show.  The view would show the present one each time.
 */
static void
refuse_snapshot(FunctionCallInfo fcinfo)
{
	Oid			schema;

	if (setting_keys_snapshot[0] == '\0')
		return;
	schema = get_func_namespace(fcinfo->flinfo->fn_oid);
	if (get_rel_relkind(get_relname_relid("keys", schema)) == RELKIND_VIEW)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("old_extension"),
				 errmsg("a proxy cannot read quorum.keys in this version of the member's extension"),
				 errhint("Run ALTER EXTENSION pg_quorum UPDATE on all members.")));
}

/* scan_keys(): all live keys that the current role may read */
SQL_FUNCTION(quorum_scan_keys)
{
	static uint8_t all_keys[] = {0};
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info = {0};
	PermittedKeys keys;
	StoreError	error;
	Relation	store;

	refuse_snapshot(fcinfo);
	request.key.data = request.range_end.data = all_keys;
	request.key.len = request.range_end.len = sizeof(all_keys);
	prefix_add_to_range(prefix_current(), &request.key, &request.range_end);

	sql_sink_begin(&keys.sink, fcinfo, SQL_BYTES);
	store = sql_begin_read(true);
	error = store_permissions(store, sql_caller(store), &keys.permissions);
	if (error == STORE_OK)
		error = pending_range(store, NULL, &request, false, add_if_permitted,
							  &keys, &info);
	sql_end_read(store);
	sql_check(error, &info);
	sql_sink_end(&keys.sink);
	return (Datum) 0;
}
