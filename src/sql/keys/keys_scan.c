/*-------------------------------------------------------------------------
 *
 * keys_scan.c
 *	  Scans of quorum.keys.
 *
 * A scan turns its conditions into ranges of keys, or a list of keys, and
 * reads them in batches: from the store, or on a proxy from its member.  All
 * batches belong to the snapshot of the query, also if a join scans the table
 * again and again.  A compaction can remove what a later batch needs.  So a
 * scan that lasts longer than SPOOL_AFTER_MS, for example because its client
 * reads slowly, reads the rest at once and keeps it in a tuplestore.
 *
 * The store orders keys as bytes, and so does the column key, except that it
 * is null for keys that are not text.  PostgreSQL sorts nulls last.  Therefore
 * such keys are kept until the end, unless the plan allows the order of
 * key_bytes.
 *
 * If a proxy's database has another encoding than its member's, the proxy
 * converts the text of conditions and of rows.  Two encodings agree only about
 * the order of ASCII characters, and that all others follow them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_scan.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "commands/explain.h"
#include "executor/executor.h"
#include "tcop/pquery.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "member/admission/seats.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/keys/keys_modify.h"

#include "util/compat.h"

#define SPOOL_AFTER_MS			1000

static KeysScan *
create_scan(KeysSnapshot *snapshot, TupleDesc desc)
{
	KeysScan   *scan = palloc0(sizeof(KeysScan));

	scan->prefix = prefix_current();
	scan->snapshot = snapshot;
	scan->desc = desc;
	scan->max_rows = 1;
	scan->rows = palloc(sizeof(KeysRow));
	scan->stored = MakeSingleTupleTableSlot(scan->desc, &TTSOpsMinimalTuple);
	scan->context = AllocSetContextCreate(CurrentMemoryContext, "quorum.keys",
										  ALLOCSET_DEFAULT_SIZES);
	scan->batch_context = AllocSetContextCreate(CurrentMemoryContext,
												"quorum.keys batch",
												ALLOCSET_DEFAULT_SIZES);
	return scan;
}

/* Is DECLARE, or OPEN of PL/pgSQL, starting this query? */
static bool
opens_cursor(void)
{
	return ActivePortal != NULL && ActivePortal->status == PORTAL_DEFINED &&
		(ActivePortal->cursorOptions & CURSOR_OPT_FAST_PLAN) != 0;
}

/* Has the query FOR UPDATE or its like on quorum.keys? */
static bool
locks_keys(const EState *estate, Oid keys)
{
	if (estate->es_rowmarks == NULL)
		return false;
	for (Index i = 0; i < estate->es_range_table_size; i++)
	{
		const ExecRowMark *mark = estate->es_rowmarks[i];

		if (mark != NULL && mark->relid == keys && mark->strength != LCS_NONE)
			return true;
	}
	return false;
}

/* A cursor must not see later writes.  A read of any key fixes its snapshot. */
static void
fix_snapshot_of_cursor(KeysScan *scan, const EState *estate)
{
	KeysSnapshot *snapshot = scan->snapshot;
	ProtobufCBinaryData key = bytes_of("\0", 1);

	/* the scan that locks may begin after this one */
	if (locks_keys(estate, RelationGetRelid(scan->node->ss_currentRelation)))
		snapshot->locks = true;
	keys_snapshot_repeat(snapshot);
	(void) keys_look_up(snapshot, scan->desc, &key, 1);
}

void
keys_begin(ForeignScanState *node, int eflags)
{
	ForeignScan *plan = (ForeignScan *) node->ss.ps.plan;
	EState	   *estate = node->ss.ps.state;
	int			upcoming = intVal(list_nth(plan->fdw_private,
										   KEYS_PRIVATE_UPCOMING));
	KeysScan   *scan;
	ListCell   *cell;

	if (eflags & EXEC_FLAG_EXPLAIN_ONLY)
		return;
	node->fdw_state = scan =
		create_scan(keys_snapshot_of(estate),
					RelationGetDescr(node->ss.ss_currentRelation));
	if (upcoming >= 0)
		scan->prefetch =
			keys_prefetch_create(&estate->es_param_exec_vals[upcoming]);
	scan->operands.conditions = list_nth(plan->fdw_private,
										 KEYS_PRIVATE_CONDITIONS);
	scan->operands.values = ExecInitExprList(plan->fdw_exprs, &node->ss.ps);
	scan->operands.econtext = node->ss.ps.ps_ExprContext;
	scan->byte_order = intVal(list_nth(plan->fdw_private,
									   KEYS_PRIVATE_BYTE_ORDER)) != 0;
	scan->descending = intVal(list_nth(plan->fdw_private,
									   KEYS_PRIVATE_DESCENDING)) != 0;
	scan->first_fetch = intVal(list_nth(plan->fdw_private,
										KEYS_PRIVATE_FIRST_FETCH));
	foreach(cell, (List *) list_nth(plan->fdw_private, KEYS_PRIVATE_COLUMNS))
	{
		int			column = lfirst_int(cell);

		if (column > 0)
			scan->needed[column] = true;
		else if (column == SelfItemPointerAttributeNumber)
		{
			scan->needs_ctid = true;
			scan->needed[KEYS_KEY_BYTES] = true;
			scan->needed[KEYS_VALUE_BYTES] = true;
		}
		else if (column == InvalidAttrNumber)
			/* the whole row */
			memset(scan->needed, true, sizeof(scan->needed));
	}
	keys_guard_begin(scan, &node->ss);
	scan->keys_only = !scan->needed[KEYS_VALUE] &&
		!scan->needed[KEYS_VALUE_JSON] && !scan->needed[KEYS_VALUE_BYTES];
	if (opens_cursor() && scan->snapshot->revision == 0)
		fix_snapshot_of_cursor(scan, estate);
}

static void
return_row(TupleTableSlot *slot, const Datum *values, const bool *isnull)
{
	memcpy(slot->tts_values, values, KEYS_COLUMNS * sizeof(Datum));
	memcpy(slot->tts_isnull, isnull, KEYS_COLUMNS * sizeof(bool));
	ExecStoreVirtualTuple(slot);
}

/* Return the next row of a tuplestore; false at its end */
static bool
return_stored(KeysScan *scan, Tuplestorestate *store, TupleTableSlot *slot)
{
	MemoryContext old;
	bool		found;

	if (store == NULL)
		return false;
	/* a row that was on disk must live until the next one takes its place */
	old = MemoryContextSwitchTo(scan->context);
	found = tuplestore_gettupleslot(store, true, false, scan->stored);
	MemoryContextSwitchTo(old);
	if (!found)
		return false;
	slot_getallattrs(scan->stored);
	return_row(slot, scan->stored->tts_values, scan->stored->tts_isnull);
	return true;
}

/* Return the next row that has been read; false if there is none */
static bool
return_next(KeysScan *scan, TupleTableSlot *slot)
{
	KeysRow    *row;

	/* only the rows of a batch can be locked together */
	if (scan->next_row == scan->nrows && scan->spool != NULL && scan->locks_ahead)
		keys_unspool(scan);
	if (scan->next_row == scan->nrows)
		return return_stored(scan, scan->spool, slot);
	row = &scan->rows[scan->next_row++];
	return_row(slot, row->values, row->isnull);
	return true;
}

static bool
is_slow(const KeysScan *scan)
{
	return scan->returned &&
		clock_exceeds(scan->began, clock_now(), SPOOL_AFTER_MS);
}

static void
read_from_store(void *arg)
{
	KeysScan   *scan = arg;

	if (scan->sought.nkeys > 0)
		timed_call_note_key(scan->sought.keys[0]);
	else if (scan->sought.ranges.count > 0)
		timed_call_note_key(scan->sought.ranges.items[0].start);
	seats_watch_read();
	if (is_slow(scan))
		keys_read_rest(scan);
	else
		keys_read_batch(scan);
}

static void
read_more(KeysScan *scan)
{
	if (!proxy_is_on())
		timed_call_step(&scan->call, "a scan of quorum.keys", read_from_store,
						scan);
	else if (!keys_prefetched(scan))
		keys_fetch(scan, is_slow(scan));
}

static void
start_scan(KeysScan *scan)
{
	keys_guard_start(scan);
	if (scan->prefix.len > 0 && !proxy_is_on() && !scan->finished)
		keys_add_prefix(scan);
	scan->started = true;
}

static TupleTableSlot *
next_row(KeysScan *scan, TupleTableSlot *slot)
{
	while (!return_next(scan, slot))
	{
		if (scan->finished)
		{
			(void) return_stored(scan, scan->not_text, slot);
			break;
		}
		read_more(scan);
	}
	if (!scan->noted)
		keys_guard_note(scan);
	scan->returned = true;
	return slot;
}

TupleTableSlot *
keys_iterate(ForeignScanState *node)
{
	KeysScan   *scan = node->fdw_state;
	TupleTableSlot *slot = node->ss.ss_ScanTupleSlot;

	ExecClearTuple(slot);
	if (!scan->started)
	{
		MemoryContext old = MemoryContextSwitchTo(scan->context);

		if (proxy_is_on())
			keys_set_encoding(scan);
		else
			keys_snapshot_adopt(scan->snapshot, &node->ss);
		keys_snapshot_repeat(scan->snapshot);
		scan->sought = keys_sought(scan, &scan->operands);
		scan->finished = scan->sought.keys == NULL &&
			scan->sought.ranges.count == 0;
		keys_note_unwritten(scan);
		start_scan(scan);
		MemoryContextSwitchTo(old);
	}
	(void) next_row(scan, slot);
	if (scan->needs_ctid && !TTS_EMPTY(slot))
		keys_set_unique_ctid(scan->snapshot, slot);
	return slot;
}

/* RecheckForeignScan: the copy of a row has lost its system columns */
static bool
recheck_row(ForeignScanState *node, TupleTableSlot *slot)
{
	KeysScan   *scan = node->fdw_state;

	slot->tts_tableOid = RelationGetRelid(node->ss.ss_currentRelation);
	if (scan->needs_ctid)
		keys_set_unique_ctid(scan->snapshot, slot);
	return true;
}

void
keys_rescan(ForeignScanState *node)
{
	KeysScan   *scan = node->fdw_state;

	keys_guard_stop(scan);
	ExecClearTuple(scan->stored);
	if (scan->spool != NULL)
		tuplestore_end(scan->spool);
	if (scan->not_text != NULL)
		tuplestore_end(scan->not_text);
	scan->spool = scan->not_text = NULL;
	scan->read = NULL;
	scan->began = 0;
	scan->started = scan->returned = scan->finished = false;
	keys_forget_rows(scan);
	MemoryContextReset(scan->context);
}

static void
end_scan(KeysScan *scan)
{
	timed_call_end(&scan->call);
	keys_guard_stop(scan);
	ExecDropSingleTupleTableSlot(scan->stored);
	if (scan->spool != NULL)
		tuplestore_end(scan->spool);
	if (scan->not_text != NULL)
		tuplestore_end(scan->not_text);
}

void
keys_end(ForeignScanState *node)
{
	if (node->fdw_state != NULL)
		end_scan(node->fdw_state);
}

List *
keys_look_up(KeysSnapshot *snapshot, TupleDesc desc, ProtobufCBinaryData *keys,
			 int nkeys)
{
	KeysScan   *scan = create_scan(snapshot, desc);
	TupleTableSlot *slot = MakeSingleTupleTableSlot(desc, &TTSOpsVirtual);
	List	   *rows = NIL;

	memset(scan->needed, true, sizeof(scan->needed));
	scan->byte_order = scan->is_target = true;
	scan->sought.keys = keys;
	scan->sought.nkeys = nkeys;
	if (proxy_is_on())
		keys_set_encoding(scan);
	start_scan(scan);
	while (!TTS_EMPTY(next_row(scan, ExecClearTuple(slot))))
		rows = lappend(rows, ExecCopySlotHeapTuple(slot));
	ExecDropSingleTupleTableSlot(slot);
	end_scan(scan);
	return rows;
}

void
keys_explain(ForeignScanState *node, struct ExplainState *es)
{
	ForeignScan *plan = (ForeignScan *) node->ss.ps.plan;
	const KeysScan *scan = node->fdw_state;
	const char *text = strVal(list_nth(plan->fdw_private, KEYS_PRIVATE_TEXT));

	if (text[0] != '\0')
		ExplainPropertyText("Key Cond", text, es);
	if (intVal(list_nth(plan->fdw_private, KEYS_PRIVATE_DESCENDING)) != 0)
		ExplainPropertyText("Key Order", "descending", es);
	if (scan != NULL)
		ExplainPropertyInteger("Keys Read", NULL, scan->keys_read, es);
	if (scan != NULL && proxy_is_on())
		ExplainPropertyInteger("Round Trips", NULL, scan->round_trips, es);
}

/* The handler of the foreign-data wrapper to which quorum.keys belongs */
PG_FUNCTION_INFO_V1(quorum_keys_handler);
Datum
quorum_keys_handler(PG_FUNCTION_ARGS)
{
	FdwRoutine *routine = makeNode(FdwRoutine);

	routine->GetForeignRelSize = keys_get_rel_size;
	routine->GetForeignPaths = keys_get_paths;
	routine->GetForeignUpperPaths = keys_add_count_path;
	routine->GetForeignPlan = keys_get_plan;
	routine->BeginForeignScan = keys_begin;
	routine->IterateForeignScan = keys_iterate;
	routine->ReScanForeignScan = keys_rescan;
	routine->EndForeignScan = keys_end;
	routine->RecheckForeignScan = recheck_row;
	routine->RefetchForeignRow = keys_refetch;
	routine->ExplainForeignScan = keys_explain;
	keys_add_modify_routines(routine);
	PG_RETURN_POINTER(routine);
}
