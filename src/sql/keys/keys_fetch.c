/*-------------------------------------------------------------------------
 *
 * keys_fetch.c
 *	  A proxy's scan of quorum.keys: fetching rows from the member.
 *
 * If the query may stop early, its ranges are fetched in batches that grow.  Each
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
#include "utils/lsyscache.h"
#include "utils/tuplesort.h"

#include "util/bytes.h"
#include "proxy/connection.h"
#include "util/recode.h"
#include "sql/keys/keys_scan.h"

#define FETCH_GROWTH			8

/* Begin a scan again */
static void
forget_fetched(KeysScan *scan)
{
	keys_forget_rows(scan);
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

static void
move_rows_to_spool(KeysScan *scan)
{
	for (int i = 0; i < scan->nrows; i++)
		tuplestore_putvalues(scan->spool, scan->desc, scan->rows[i].values,
							 scan->rows[i].isnull);
	keys_forget_rows(scan);
}

/*
 * KeysFetchVisit: add a row of the member to the batch, and a full batch to the
 * tuplestore.
 *
 * If the first statement of a scan is repeated, it can read another revision.
 * A later one returns the same rows again, which are skipped.
 */
static void
spool_row(const KeysFetch *fetch, const Mvccpb__KeyValue *kv)
{
	KeysScan   *scan = fetch->scan;

	if (kv == NULL && scan->began == 0)
		forget_fetched(scan);
	if (kv == NULL || kv->key.len > STORE_MAX_KEY_BYTES ||
		was_fetched(scan, &kv->key))
		return;
	memcpy(scan->fetched.data, kv->key.data, kv->key.len);
	scan->fetched.len = kv->key.len;

	(void) keys_add_row(kv, scan);
	if (scan->nread >= BATCH || scan->bytes >= BATCH_BYTES)
		move_rows_to_spool(scan);
	if (scan->converts && !scan->byte_order && scan->needed[KEYS_KEY] &&
		scan->sought.nkeys != 1 &&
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

/* Fetch the next rows: limit of them, or with 0 all */
static void
fetch_batch(KeysScan *scan, int64 limit)
{
	KeysSought *sought = &scan->sought;
	KeysFetch	fetch = {
		.scan = scan,
		.visit = spool_row,
		.keys = sought->keys,
		.nkeys = sought->nkeys,
		.ranges = sought->ranges,
		.limit = limit,
		.counts = scan->may_count && sought->ranges.count == 1 ?
		&scan->counted : NULL
	};

	keys_run_fetch(&fetch);
	if (scan->began == 0)
		scan->began = clock_now();
	scan->last_fetch = limit;
	scan->finished = limit == 0 || fetch.nrows < limit;
	if (scan->finished)
		return;
	sought->ranges = keys_ranges_behind(sought->ranges, scan->fetched,
										scan->descending);
	scan->finished = sought->ranges.count == 0;
}

/* Replace the scan's rows with the next ones, or with all the rest */
void
keys_fetch(KeysScan *scan, bool rest)
{
	MemoryContext old = MemoryContextSwitchTo(scan->context);

	keys_forget_rows(scan);
	if (scan->spool == NULL)
	{
		scan->spool = tuplestore_begin_heap(false, false, work_mem);
		scan->fetched.data = palloc(STORE_MAX_KEY_BYTES);
		scan->fetched.len = 0;
		scan->unsorted = false;
		fetch_batch(scan, scan->sought.keys != NULL ? 0 : scan->first_fetch);
	}
	else
	{
		ExecClearTuple(scan->stored);
		tuplestore_clear(scan->spool);
		fetch_batch(scan, rest ? 0 : scan->last_fetch * FETCH_GROWTH);
	}

	/* in this database's encoding, a later key may come before these */
	if (scan->unsorted && !scan->finished)
		fetch_batch(scan, 0);

	/* the batch would be returned before the tuplestore */
	if (scan->unsorted || tuplestore_tuple_count(scan->spool) > 0)
		move_rows_to_spool(scan);
	if (scan->unsorted)
		sort_spool(scan);
	MemoryContextSwitchTo(old);
}
