/*-------------------------------------------------------------------------
 *
 * keys_fetch.c
 *	  A proxy's scan of quorum.keys: fetching rows from the member.
 *
 * If the query may stop early, a range is fetched in batches that grow.  Each
 * is a statement that begins after the last key of the one before.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_fetch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_collation.h"
#include "catalog/pg_operator.h"
#include "executor/executor.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/tuplesort.h"

#include "util/bytes.h"
#include "proxy/connection.h"
#include "util/recode.h"
#include "settings/prefix.h"
#include "sql/keys/keys_scan.h"

#define FETCH_GROWTH			8

/* One statement for the member, and who gets its rows */
typedef struct Fetch
{
	KeysScan   *scan;
	const ProtobufCBinaryData *keys;	/* NULL: the range of the scan */
	int			nkeys;
	int64		limit;			/* 0: all rows */
	KeysFetchVisit visit;
	int64		nrows;			/* that have come */
} Fetch;

/* Begin a scan, or begin it again */
static void
forget_fetched(KeysScan *scan)
{
	tuplestore_clear(scan->spool);
	if (scan->not_text != NULL)
		tuplestore_clear(scan->not_text);
	scan->fetched.len = 0;
	scan->unsorted = false;
}

static bool
was_fetched(const KeysScan *scan, const ProtobufCBinaryData *key)
{
	int			order = keys_compare(key, &scan->fetched);

	return scan->fetched.len > 0 && (scan->descending ? order >= 0 : order <= 0);
}

/*
 * KeysFetchVisit: add a row of the member to the tuplestore.
 *
 * If the first statement of a scan is repeated, it can read another revision.
 * A later one returns the same rows again, which are skipped.
 */
static void
spool_row(KeysScan *scan, const Mvccpb__KeyValue *kv)
{
	if (kv == NULL && scan->began == 0)
		forget_fetched(scan);
	if (kv == NULL || kv->key.len > STORE_MAX_KEY_BYTES ||
		was_fetched(scan, &kv->key))
		return;
	memcpy(scan->fetched.data, kv->key.data, kv->key.len);
	scan->fetched.len = kv->key.len;

	(void) keys_add_row(kv, scan);
	if (scan->nrows > 0)
		tuplestore_putvalues(scan->spool, scan->desc, scan->rows[0].values,
							 scan->rows[0].isnull);
	keys_forget_rows(scan);
	if (scan->converts && !scan->byte_order && scan->needed[KEYS_KEY] &&
		scan->nkeys != 1 &&
		recode_ascii_length(kv->key.data, kv->key.len) < kv->key.len)
		scan->unsorted = true;
}

/* Sort the tuplestore by the column key */
static void
sort_spool(KeysScan *scan)
{
	AttrNumber	column = KEYS_KEY;
	Oid			less = scan->descending ? get_commutator(TextLessOperator) :
		TextLessOperator;
	Oid			collation = C_COLLATION_OID;
	bool		nulls_first = false;
	Tuplesortstate *sort;

	sort = tuplesort_begin_heap(scan->desc, 1, &column, &less, &collation,
								&nulls_first, work_mem, NULL, TUPLESORT_NONE);
	while (tuplestore_gettupleslot(scan->spool, true, false, scan->stored))
		tuplesort_puttupleslot(sort, scan->stored);
	tuplesort_performsort(sort);
	tuplestore_clear(scan->spool);
	while (tuplesort_gettupleslot(sort, true, false, scan->stored, NULL))
		tuplestore_puttupleslot(scan->spool, scan->stored);
	tuplesort_end(sort);
}

/* Find out whether a proxy must convert text.  SQL_ASCII is never converted. */
void
keys_set_encoding(KeysScan *scan)
{
	int			own = GetDatabaseEncoding();

	scan->member_encoding = proxy_member_encoding();
	scan->converts = scan->member_encoding != own &&
		scan->member_encoding != PG_SQL_ASCII && own != PG_SQL_ASCII;
}

/* A bytea as text */
static const char *
bytes_text(ProtobufCBinaryData bytes)
{
	return proxy_bytea(bytes.data, bytes.len);
}

static const char *
list_text(const ProtobufCBinaryData *keys, int n)
{
	StringInfoData text;
	int			i;

	initStringInfo(&text);
	appendStringInfoChar(&text, '{');
	for (i = 0; i < n; i++)
		appendStringInfo(&text, "%s\"\\%s\"", i > 0 ? "," : "",
						 bytes_text(keys[i]));
	appendStringInfoChar(&text, '}');
	return text.data;
}

/* ProxyResultVisit: take rows of the statement of fetch_rows() */
static void
take_member_rows(const PGresult *result, void *arg)
{
	Fetch	   *fetch = arg;
	KeysScan   *scan = fetch->scan;
	int			row;

	if (result == NULL)
	{
		fetch->nrows = 0;
		fetch->visit(scan, NULL);
		return;
	}
	for (row = 0; row < PQntuples(result); row++)
	{
		Mvccpb__KeyValue kv = MVCCPB__KEY_VALUE__INIT;

		if (PQgetisnull(result, row, 0) && !PQgetisnull(result, row, 2))
		{
			scan->counted = atoll(PQgetvalue(result, row, 2));
			continue;
		}
		if (PQgetisnull(result, row, 0))
		{
			KeysSnapshot sent = keys_snapshot_parse(PQgetvalue(result, row, 6));

			scan->snapshot->revision = sent.revision;
			scan->snapshot->writes = sent.writes;
			continue;
		}
		kv.key.data = PQunescapeBytea((unsigned char *)
									  PQgetvalue(result, row, 0), &kv.key.len);
		kv.value.data = PQunescapeBytea((unsigned char *)
										PQgetvalue(result, row, 1),
										&kv.value.len);
		if (kv.key.data == NULL || kv.value.data == NULL)
			ereport(ERROR,
					(errcode(ERRCODE_OUT_OF_MEMORY),
					 errmsg("out of memory")));
		kv.create_revision = atoll(PQgetvalue(result, row, 2));
		kv.mod_revision = atoll(PQgetvalue(result, row, 3));
		kv.version = atoll(PQgetvalue(result, row, 4));
		kv.lease = atoll(PQgetvalue(result, row, 5));
		fetch->nrows++;
		fetch->visit(scan, &kv);
		PQfreemem(kv.key.data);
		PQfreemem(kv.value.data);
	}
}

/*
 * Fetch rows from the member.  The parts of the UNION ALL are executed in their
 * order, because none can run in parallel.
 */
static void
fetch_rows(Fetch *fetch)
{
	KeysScan   *scan = fetch->scan;
	const Etcdserverpb__RangeRequest *request = &scan->request;
	static ProxyPrepared lookups[2];	/* with values, and without */
	ProxyPrepared *prepared = NULL;
	const char *values[3];
	StringInfoData sql;
	int			n = 0;
	bool		counts = scan->may_count && fetch->keys == NULL;
	bool		complete = scan->snapshot->revision != 0 &&
		scan->snapshot->writes != PG_INT64_MAX;

	prefix_require_same(scan->prefix);
	initStringInfo(&sql);
	values[n++] = keys_snapshot_text(scan->snapshot);
	appendStringInfo(&sql,
					 KEYS_SNAPSHOT_ROW "set_config('%s', $1, true)%s UNION ALL ",
					 KEYS_SNAPSHOT_SETTING,
					 keys_snapshot_needs_barrier(scan->snapshot) ?
					 " FROM quorum.read_barrier()" : "");
	if (counts)
		appendStringInfoString(&sql, "(SELECT NULL::bytea, NULL::bytea, count(*), NULL::int8, NULL::int8, NULL::int8, NULL::text FROM quorum.keys WHERE ");
	else
		appendStringInfo(&sql, "(SELECT key_bytes, %s, create_revision, mod_revision, version, lease, NULL::text FROM quorum.keys WHERE ",
						 scan->keys_only ? "''::bytea" : "value_bytes");
	if (fetch->nkeys == 1)
	{
		values[n++] = bytes_text(fetch->keys[0]);
		appendStringInfoString(&sql, "key_bytes = $2::bytea");
		/* a subquery repeats this statement for each row */
		if (complete)
			prepared = &lookups[scan->keys_only];
	}
	else if (fetch->keys != NULL)
	{
		values[n++] = list_text(fetch->keys, fetch->nkeys);
		appendStringInfoString(&sql, "key_bytes = ANY ($2::bytea[])");
	}
	else
	{
		values[n++] = bytes_text(request->key);
		appendStringInfoString(&sql, "key_bytes >= $2::bytea");
		if (request->range_end.len > 1 || request->range_end.data[0] != 0)
		{
			values[n++] = bytes_text(request->range_end);
			appendStringInfoString(&sql, " AND key_bytes < $3::bytea");
		}
	}
	if (!counts)
		appendStringInfo(&sql, " ORDER BY key_bytes%s",
						 scan->descending && fetch->nkeys != 1 ? " DESC" : "");
	if (fetch->limit > 0)
		appendStringInfo(&sql, " LIMIT " INT64_FORMAT, fetch->limit);
	appendStringInfoChar(&sql, ')');
	if (!complete)
		appendStringInfo(&sql, " UNION ALL "
						 KEYS_SNAPSHOT_ROW "current_setting('%s')",
						 KEYS_SNAPSHOT_SETTING);
	scan->round_trips++;
	proxy_execute_prepared(sql.data, prepared, n, values, PROXY_READ,
						   take_member_rows, fetch);
}

/* Fetch those of these keys that exist, in the state that the query reads */
void
keys_fetch_list(KeysScan *scan, const ProtobufCBinaryData *keys, int nkeys,
				KeysFetchVisit visit)
{
	Fetch		fetch = {scan, keys, nkeys, 0, visit, 0};

	fetch_rows(&fetch);
}

/* Add the next rows to scan->spool: limit of them, or with 0 all */
static void
fetch_batch(KeysScan *scan, int64 limit)
{
	Fetch		fetch = {scan, scan->keys, scan->nkeys, limit, spool_row, 0};

	if (scan->fetched.len > 0 && scan->descending)
		scan->request.range_end = bytes_copy(scan->fetched.data,
											 scan->fetched.len);
	else if (scan->fetched.len > 0)
		scan->request.key = keys_after(scan->fetched);
	fetch_rows(&fetch);
	if (scan->began == 0)
		scan->began = clock_now();
	scan->last_fetch = limit;
	scan->finished = limit == 0 || fetch.nrows < limit;
}

/* Replace the rows in scan->spool with the next batch, or with all the rest */
void
keys_fetch(KeysScan *scan, bool rest)
{
	MemoryContext old = MemoryContextSwitchTo(scan->context);

	if (scan->spool == NULL)
	{
		scan->spool = tuplestore_begin_heap(false, false, work_mem);
		scan->fetched.data = palloc(STORE_MAX_KEY_BYTES);
		forget_fetched(scan);
		fetch_batch(scan, scan->keys != NULL ? 0 : scan->first_fetch);
	}
	else
	{
		ExecClearTuple(scan->stored);
		tuplestore_clear(scan->spool);
		fetch_batch(scan, rest ? 0 : scan->last_fetch * FETCH_GROWTH);
	}

	/* in this database's encoding, a later key may come before these */
	if (scan->unsorted)
	{
		if (!scan->finished)
			fetch_batch(scan, 0);
		sort_spool(scan);
	}
	MemoryContextSwitchTo(old);
}
