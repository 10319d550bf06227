/*-------------------------------------------------------------------------
 *
 * keys_statement.c
 *	  The statement with which a proxy asks its member for rows of quorum.keys.
 *
 * It is a UNION ALL, whose parts are executed in their order, because none can
 * run in parallel: the snapshot (keys_snapshot.c), a row lock, the keys, and the
 * completed snapshot.  Members of the last release understand it too.
 *
 * The text has no values, since it is prepared.  A parameter in a subquery is
 * hidden from the planner, which would otherwise plan each execution anew.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_statement.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "port/pg_bswap.h"
#include "utils/builtins.h"

#include "proxy/connection.h"
#include "settings/prefix.h"
#include "sql/keys/keys_scan.h"
#include "util/bytes.h"

/* The columns of the result.  A row without a key has one of the last three. */
enum
{
	COLUMN_KEY,
	COLUMN_VALUE,
	COLUMN_CREATE_REVISION,
	COLUMN_MOD_REVISION,
	COLUMN_VERSION,
	COLUMN_LEASE,
	COLUMN_SNAPSHOT,
	COLUMN_RANGE,
	COLUMN_COUNT = COLUMN_CREATE_REVISION,
	COLUMN_CLAIM = COLUMN_MOD_REVISION
};

typedef struct Statement
{
	StringInfoData sql;
	const char *values[8];
	int			nvalues;
} Statement;

/* Returns the number of the new parameter */
static int
add_value(Statement *statement, const char *value)
{
	Assert(statement->nvalues < (int) lengthof(statement->values));
	statement->values[statement->nvalues++] = value;
	return statement->nvalues;
}

static int
add_bytes(Statement *statement, ProtobufCBinaryData bytes)
{
	return add_value(statement, proxy_bytea(bytes.data, bytes.len));
}

static int
add_bool(Statement *statement, bool value)
{
	return add_value(statement, value ? "t" : "f");
}

/* An array of bytea, in which an empty string becomes NULL */
static int
add_array(Statement *statement, const ProtobufCBinaryData *items, int count)
{
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfoChar(&text, '{');
	for (int i = 0; i < count; i++)
	{
		if (i > 0)
			appendStringInfoChar(&text, ',');
		appendStringInfoString(&text, items[i].len > 0 ? "\\\\x" : "NULL");
		enlargeStringInfo(&text, (int) Min(2 * items[i].len, MaxAllocSize));
		text.len += (int) hex_encode((const char *) items[i].data, items[i].len,
									 text.data + text.len);
	}
	appendStringInfoChar(&text, '}');
	return add_value(statement, text.data);
}

static void
append_limit(Statement *statement, int64 limit)
{
	if (limit > 0)
		appendStringInfo(&statement->sql, " LIMIT (SELECT $%d::int8)",
						 add_value(statement, psprintf(INT64_FORMAT, limit)));
}

/* Does the query use the revisions, the version or the lease? */
static bool
needs_numbers(const KeysScan *scan)
{
	return scan->needs_ctid || scan->needed[KEYS_CREATE_REVISION] ||
		scan->needed[KEYS_MOD_REVISION] || scan->needed[KEYS_VERSION] ||
		scan->needed[KEYS_LEASE];
}

static void
append_columns(Statement *statement, const KeysFetch *fetch)
{
	if (fetch->counts != NULL)
		appendStringInfoString(&statement->sql,
							   "SELECT NULL::bytea, NULL::bytea, count(*), NULL::int8, NULL::int8, NULL::int8");
	else
		appendStringInfo(&statement->sql,
						 "SELECT key_bytes, %s, %s",
						 fetch->scan->keys_only ? "''::bytea" : "value_bytes",
						 needs_numbers(fetch->scan) ?
						 "create_revision, mod_revision, version, lease" :
						 "NULL::int8, NULL::int8, NULL::int8, NULL::int8");
}

static void
append_order_and_limit(Statement *statement, const KeysFetch *fetch)
{
	if (fetch->counts != NULL)
		return;
	appendStringInfoString(&statement->sql, fetch->scan->descending ?
						   " ORDER BY key_bytes DESC" : " ORDER BY key_bytes");
	append_limit(statement, fetch->limit);
}

/*
 * The claim has a row of its own, so that the proxy learns of it even if the
 * read barrier fails.  A row that is skipped needs no barrier.
 */
static void
append_claim(Statement *statement, const KeysFetch *fetch,
			 const KeysClaim *claim)
{
	int			key = add_bytes(statement, fetch->keys[0]);
	int			shared = add_bool(statement, claim->shared);
	int			wait = add_bool(statement, claim->wait);

	appendStringInfo(&statement->sql,
					 " UNION ALL SELECT NULL, NULL, NULL, claim, "
					 "CASE WHEN reads%s THEN quorum.read_barrier() END, NULL, NULL, NULL "
					 "FROM quorum.lock_row($%d, $%d, $%d) claim, (VALUES (false), (true)) v (reads)",
					 claim->always_reads ? "" : " AND claim >= 0", key, shared,
					 wait);
}

static void
append_bounds(Statement *statement, KeysRange range)
{
	appendStringInfo(&statement->sql, "key_bytes >= (SELECT $%d::bytea)",
					 add_bytes(statement, range.start));
	if (range.end.len > 0)
		appendStringInfo(&statement->sql, " AND key_bytes < (SELECT $%d::bytea)",
						 add_bytes(statement, range.end));
}

/* A list of keys, or one range */
static void
append_scan(Statement *statement, const KeysFetch *fetch)
{
	append_columns(statement, fetch);
	appendStringInfoString(&statement->sql,
						   ", NULL::text, NULL::int8 FROM quorum.keys WHERE ");
	if (fetch->keys != NULL && fetch->nkeys == 1)
	{
		appendStringInfo(&statement->sql, "key_bytes = $%d::bytea",
						 add_bytes(statement, fetch->keys[0]));
		return;
	}
	if (fetch->keys != NULL)
		appendStringInfo(&statement->sql,
						 "key_bytes = ANY ((SELECT $%d::bytea[])::bytea[])",
						 add_array(statement, fetch->keys, fetch->nkeys));
	else
		append_bounds(statement, fetch->ranges.items[0]);
	append_order_and_limit(statement, fetch);
}

/* The position in fetch->ranges of the one that is read as number i, from 0 */
static int
range_at(const KeysFetch *fetch, int i)
{
	return fetch->scan->descending ? fetch->ranges.count - 1 - i : i;
}

/* One range after the other.  The end that replaces NULL is behind all keys. */
static void
append_ranges(Statement *statement, const KeysFetch *fetch)
{
	int			count = fetch->ranges.count;
	ProtobufCBinaryData *starts = palloc(count * sizeof(*starts));
	ProtobufCBinaryData *ends = palloc(count * sizeof(*ends));
	int			first;

	for (int i = 0; i < count; i++)
	{
		starts[i] = fetch->ranges.items[range_at(fetch, i)].start;
		ends[i] = fetch->ranges.items[range_at(fetch, i)].end;
	}
	first = add_array(statement, starts, count);
	appendStringInfo(&statement->sql,
					 "SELECT k.*, NULL::text, n FROM unnest((SELECT $%d::bytea[]), (SELECT $%d::bytea[])) "
					 "WITH ORDINALITY r (s, e, n), LATERAL (",
					 first, add_array(statement, ends, count));
	append_columns(statement, fetch);
	appendStringInfo(&statement->sql,
					 " FROM quorum.keys WHERE key_bytes >= s AND key_bytes < coalesce(e, decode(repeat('ff', %d), 'hex'))",
					 STORE_MAX_KEY_BYTES + 1);
	append_order_and_limit(statement, fetch);
	appendStringInfoString(&statement->sql, ") k");
	if (!fetch->limits_each)
		append_limit(statement, fetch->limit);
}

static void
write_statement(Statement *statement, const KeysFetch *fetch)
{
	const KeysSnapshot *snapshot = fetch->scan->snapshot;

	initStringInfo(&statement->sql);
	appendStringInfo(&statement->sql,
					 KEYS_SNAPSHOT_ROW "set_config('" KEYS_SNAPSHOT_SETTING "', $%d, true), NULL::int8",
					 add_value(statement, keys_snapshot_text(snapshot)));
	if (snapshot->claim != NULL)
		append_claim(statement, fetch, snapshot->claim);
	else if (keys_snapshot_needs_barrier(snapshot))
		appendStringInfoString(&statement->sql, " FROM quorum.read_barrier()");

	appendStringInfoString(&statement->sql, " UNION ALL (");
	if (fetch->keys != NULL || fetch->ranges.count == 1)
		append_scan(statement, fetch);
	else
		append_ranges(statement, fetch);
	appendStringInfoChar(&statement->sql, ')');

	if (snapshot->revision == 0 || snapshot->writes == PG_INT64_MAX)
		appendStringInfoString(&statement->sql,
							   " UNION ALL " KEYS_SNAPSHOT_ROW "current_setting('" KEYS_SNAPSHOT_SETTING "'), NULL::int8");
}

static ProtobufCBinaryData
bytes_in(const PGresult *result, int row, int column)
{
	return bytes_of(PQgetvalue(result, row, column),
					PQgetlength(result, row, column));
}

/* 0 for NULL */
static int64
bigint_in(const PGresult *result, int row, int column)
{
	uint64		value = 0;

	if (PQgetlength(result, row, column) == sizeof(value))
		memcpy(&value, PQgetvalue(result, row, column), sizeof(value));
	return (int64) pg_ntoh64(value);
}

static void
take_other_row(const KeysFetch *fetch, const PGresult *result, int row)
{
	KeysSnapshot *snapshot = fetch->scan->snapshot;

	if (fetch->counts != NULL && !PQgetisnull(result, row, COLUMN_COUNT))
		fetch->counts[fetch->range] = bigint_in(result, row, COLUMN_COUNT);
	else if (snapshot->claim != NULL && !PQgetisnull(result, row, COLUMN_CLAIM))
		snapshot->claim->number = bigint_in(result, row, COLUMN_CLAIM);
	else
	{
		KeysSnapshot sent =
			keys_snapshot_parse(PQgetvalue(result, row, COLUMN_SNAPSHOT));

		snapshot->revision = sent.revision;
		snapshot->writes = sent.writes;
	}
}

static void
take_key(KeysFetch *fetch, const PGresult *result, int row)
{
	Mvccpb__KeyValue kv = MVCCPB__KEY_VALUE__INIT;

	kv.key = bytes_in(result, row, COLUMN_KEY);
	kv.value = bytes_in(result, row, COLUMN_VALUE);
	kv.create_revision = bigint_in(result, row, COLUMN_CREATE_REVISION);
	kv.mod_revision = bigint_in(result, row, COLUMN_MOD_REVISION);
	kv.version = bigint_in(result, row, COLUMN_VERSION);
	kv.lease = bigint_in(result, row, COLUMN_LEASE);
	fetch->nrows++;
	fetch->visit(fetch, &kv);
}

/* ProxyResultVisit */
static void
take_rows(const PGresult *result, void *arg)
{
	KeysFetch  *fetch = arg;
	KeysScan   *scan = fetch->scan;

	if (result == NULL)
	{
		/* a claim has ended with its connection */
		if (scan->snapshot->claim != NULL)
			scan->snapshot->claim->number = 0;
		fetch->nrows = 0;
		fetch->visit(fetch, NULL);
		return;
	}
	for (int row = 0; row < PQntuples(result); row++)
	{
		int64		range = bigint_in(result, row, COLUMN_RANGE);

		fetch->range = range > 0 && range <= fetch->ranges.count ?
			range_at(fetch, (int) range - 1) : 0;
		if (PQgetisnull(result, row, COLUMN_KEY))
			take_other_row(fetch, result, row);
		else
			take_key(fetch, result, row);
	}
}

void
keys_run_fetch(KeysFetch *fetch)
{
	KeysScan   *scan = fetch->scan;
	KeysClaim  *claim = scan->snapshot->claim;
	Statement	statement = {0};

	prefix_require_same(scan->prefix);
	write_statement(&statement, fetch);
	scan->round_trips++;
	if (claim != NULL)
		proxy_fetch_locked(statement.sql.data, statement.nvalues,
						   statement.values, take_rows, fetch, &claim->number);
	else
		proxy_fetch(statement.sql.data, statement.nvalues, statement.values,
					take_rows, fetch);
}
