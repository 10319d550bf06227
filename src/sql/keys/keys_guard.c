/*-------------------------------------------------------------------------
 *
 * keys_guard.c
 *	  Which reads of a scan of quorum.keys are conditions of writes.
 *
 * An isolation level and a writing statement count the keys that it has looked
 * for, whether they exist or not: for one range, up to the last row that was used.
 * FOR UPDATE and its like count the rows that they lock (keys_lock.c).
 *
 * At READ COMMITTED the target of an UPDATE or DELETE does not count.  Its rows
 * are compared when they are written, and on a table it ignores new rows too.
 * Nor does a scan with SKIP LOCKED: the rows that it skips are about to change.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_guard.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/executor.h"

#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/keys/keys_scan.h"
#include "sql/planner/full_run.h"
#include "transaction/snapshot.h"

/* The key of the row at which the scan stands; empty if there is none */
static ProtobufCBinaryData
current_key(const KeysScan *scan)
{
	TupleTableSlot *slot = scan->node->ss_ScanTupleSlot;
	bool		isnull = true;
	Datum		key = TupIsNull(slot) ? (Datum) 0 :
		slot_getattr(slot, KEYS_KEY_BYTES, &isnull);

	return isnull ? bytes_of("", 0) :
		prefix_add(scan->prefix, bytes_of_datum(key));
}

void
keys_guard_begin(KeysScan *scan, ScanState *node)
{
	EState	   *estate = node->ps.state;
	Index		relid = ((Scan *) node->ps.plan)->scanrelid;
	ExecRowMark *mark = ExecFindRowMark(estate, relid, true);

	scan->node = node;
	scan->is_target = ExecRelationIsTargetRelation(estate, relid);
	/* the recheck of a row uses it again, and ends before the query does */
	if (estate->es_epq_active != NULL)
		return;
	scan->snapshot->scans = lappend(scan->snapshot->scans, scan);
	if (mark == NULL || mark->strength == LCS_NONE)
		return;
	/* PostgreSQL would return the rows without locks; see keys_plan_locks() */
	if (mark->markType == ROW_MARK_COPY)
		keys_refuse("row locks through a parent table",
					"Name quorum.keys itself, with ONLY if it has children.");
	scan->snapshot->locks = true;
	scan->skips_locked = mark->waitPolicy == LockWaitSkip;
	mark->ermExtra = scan;
	if (!proxy_is_on())
		full_run_prepare();
}

void
keys_guard_start(KeysScan *scan)
{
	const KeysSought *sought = &scan->sought;

	scan->nspans = 0;
	scan->noted = false;
	if (scan->finished || scan->snapshot->of_proxy || !reads_count())
		return;
	if ((scan->is_target || scan->skips_locked) && !IsolationUsesXactSnapshot())
		return;
	scan->spans = palloc((sought->nkeys + sought->ranges.count) *
						 sizeof(Quorum__Span));
	for (int i = 0; i < sought->ranges.count; i++)
	{
		KeysRange	range = keys_prefixed_range(scan->prefix,
												sought->ranges.items[i]);

		scan->spans[scan->nspans++] = keys_span(range);
		scan->needed[KEYS_KEY_BYTES] = true;
	}
	for (int i = 0; i < sought->nkeys; i++)
	{
		ProtobufCBinaryData key = sought->keys[i];

		if (key.len > 0 && key.len <= STORE_MAX_KEY_BYTES)
			scan->spans[scan->nspans++] =
				span_of_range(prefix_add(scan->prefix, key), bytes_of("", 0));
	}
}

void
keys_guard_note(KeysScan *scan)
{
	int64		revision = scan->snapshot->revision;

	scan->noted = true;
	if (scan->nspans == 0 || revision == 0 || !reads_count())
		return;
	/* a report would tell what a view or a policy looks up */
	reads_leave_proxy();
	snapshot_keep(revision);
	if (scan->nspans == 1 && !span_is_single(&scan->spans[0]))
		scan->open_read = reads_open(scan->spans[0], revision);
	for (int i = 0; i < scan->nspans && scan->open_read == NULL; i++)
		reads_note_span(scan->spans[i], revision);
	snapshot_verify();
}

void
keys_guard_stop(KeysScan *scan)
{
	bool		in_order = !scan->converts && scan->not_text == NULL;
	MemoryContext old;

	if (scan->open_read == NULL)
		return;
	old = MemoryContextSwitchTo(scan->context);
	reads_close(scan->open_read, in_order ? current_key(scan) : bytes_of("", 0),
				scan->descending);
	MemoryContextSwitchTo(old);
	scan->open_read = NULL;
	scan->noted = false;		/* in case it goes on */
}
