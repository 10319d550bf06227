/*-------------------------------------------------------------------------
 *
 * keys_fetch.c
 *	  A proxy's scan of quorum.keys: fetching rows from the member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys_fetch.c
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
#include "utils/tuplesort.h"

#include "proxy/connection.h"
#include "recode.h"
#include "sql/keys_scan.h"

/* One statement for the member, and who gets its rows */
typedef struct Fetch
{
	KeysScan   *scan;
	const ProtobufCBinaryData *keys;	/* NULL: the range of the scan */
	int			nkeys;
	int64		limit;			/* 0: all rows */
	KeysFetchVisit visit;
} Fetch;

/* KeysFetchVisit: add a row of the member to the tuplestore */
static void
spool_row(KeysScan *scan, const Mvccpb__KeyValue *kv)
{
	if (kv == NULL)
	{
		tuplestore_clear(scan->spool);
		if (scan->not_text != NULL)
			tuplestore_clear(scan->not_text);
		return;
	}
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
	Oid			less = TextLessOperator;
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
	const Fetch *fetch = arg;
	KeysScan   *scan = fetch->scan;
	int			row;

	if (result == NULL)
	{
		fetch->visit(scan, NULL);
		return;
	}
	for (row = 0; row < PQntuples(result); row++)
	{
		Mvccpb__KeyValue kv = MVCCPB__KEY_VALUE__INIT;

		if (PQgetisnull(result, row, 0))
		{
			*scan->snapshot = keys_snapshot_parse(PQgetvalue(result, row, 6));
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
		fetch->visit(scan, &kv);
		PQfreemem(kv.key.data);
		PQfreemem(kv.value.data);
	}
}

/* The sum of the plan's LIMIT and OFFSET; 0 if all rows must be read */
static int64
rows_wanted(const KeysScan *scan, ExprContext *econtext)
{
	int64		rows = 0;
	ListCell   *cell;

	for_each_from(cell, scan->values, list_length(scan->conditions))
	{
		bool		isnull;
		int64		n = DatumGetInt64(ExecEvalExpr(lfirst(cell), econtext,
												   &isnull));

		/* a null LIMIT is none, and a null OFFSET adds nothing */
		if (isnull)
			break;
		if (n < 0 || n > PG_INT64_MAX - rows)
			return 0;
		rows += n;
	}
	return rows;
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

	initStringInfo(&sql);
	values[n++] = keys_snapshot_text(scan->snapshot);
	appendStringInfo(&sql,
					 KEYS_SNAPSHOT_ROW "set_config('%s', $1, true) UNION ALL ",
					 KEYS_SNAPSHOT_SETTING);
	appendStringInfo(&sql, "(SELECT key_bytes, %s, create_revision, mod_revision, version, lease, NULL::text FROM quorum.keys WHERE ",
					 scan->keys_only ? "''::bytea" : "value_bytes");
	if (fetch->nkeys == 1)
	{
		values[n++] = bytes_text(fetch->keys[0]);
		appendStringInfoString(&sql, "key_bytes = $2::bytea");
		/* a subquery repeats this statement for each row */
		if (fetch->limit == 0 && scan->snapshot->revision != 0)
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
	appendStringInfoString(&sql, " ORDER BY key_bytes");
	if (fetch->limit > 0)
		appendStringInfo(&sql, " LIMIT " INT64_FORMAT, fetch->limit);
	appendStringInfoChar(&sql, ')');
	if (scan->snapshot->revision == 0)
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
	Fetch		fetch = {scan, keys, nkeys, 0, visit};

	fetch_rows(&fetch);
}

/* Fetch all rows that the plan can want into scan->spool */
void
keys_fetch(KeysScan *scan, ExprContext *econtext)
{
	int64		limit = scan->widened ? 0 : rows_wanted(scan, econtext);
	Fetch		fetch = {scan, scan->keys, scan->nkeys, limit, spool_row};
	MemoryContext old = MemoryContextSwitchTo(scan->context);

	scan->spool = tuplestore_begin_heap(false, false, work_mem);
	scan->unsorted = false;
	fetch_rows(&fetch);

	/*
	 * A key that is not text belongs at the end, so it has taken the place of
	 * another one.  A converted key may have too.  Then begin again.  The
	 * member cannot sort such keys for us, because its database may have
	 * another encoding.
	 */
	if (limit > 0 && (scan->not_text != NULL || scan->unsorted))
	{
		spool_row(scan, NULL);
		fetch.limit = 0;
		fetch_rows(&fetch);
	}
	if (scan->unsorted)
		sort_spool(scan);
	MemoryContextSwitchTo(old);
	scan->finished = true;
}
