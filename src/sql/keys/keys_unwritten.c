/*-------------------------------------------------------------------------
 *
 * keys_unwritten.c
 *	  Fails a statement whose rows a query within it has missed.
 *
 * On a table, a volatile function or a trigger sees the rows that its statement
 * has changed so far.  A change of quorum.keys writes them only at its end.
 *
 * The error comes before that write.  A proxy learns of a function's read
 * within a callback of libpq, which no error may leave.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_unwritten.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "lib/ilist.h"
#include "utils/snapmgr.h"

#include "settings/prefix.h"
#include "sql/keys/keys_modify.h"
#include "transaction/reads.h"
#include "util/bytes.h"

/* Lives in the memory of its statement */
typedef struct RunningChange
{
	dlist_node	node;
	MemoryContextCallback at_end;
	KeysModify *modify;
	CommandId	command;
	SubTransactionId subtransaction;	/* the memory can outlast its abort */
} RunningChange;

static dlist_head running = DLIST_STATIC_INIT(running);

/* Is the key of one of these KeysChange in the span? */
static bool
any_in_span(const List *changes, const Quorum__Span *span)
{
	for (int i = 0; i < list_length(changes); i++)
	{
		const KeysChange *change = list_nth(changes, i);

		if (span_contains(span, change->kv.key))
			return true;
	}
	return false;
}

static bool
has_changed(KeysModify *modify, const Quorum__Span *span)
{
	if (any_in_span(modify->proposed, span))
		return true;
	if (span_is_single(span))
		return keys_find_change(modify, span->start) != NULL;
	return any_in_span(modify->changes, span);
}

/* A table hides the rows too from the statement and its stable functions */
static bool
should_be_visible(const RunningChange *change, Snapshot snapshot)
{
	return SubTransactionIsActive(change->subtransaction) &&
		!change->modify->ended &&
		snapshot->curcid > change->command;
}

/* Mark each change that a read of this span under a prefix misses */
static void
check_read(ProtobufCBinaryData prefix, Quorum__Span span, Snapshot snapshot)
{
	dlist_iter	iter;

	dlist_foreach(iter, &running)
	{
		RunningChange *change = dlist_container(RunningChange, node, iter.cur);

		if (!change->modify->was_missed &&
			should_be_visible(change, snapshot) &&
			bytes_same(prefix, change->modify->prefix) &&
			has_changed(change->modify, &span))
			change->modify->was_missed = true;
	}
}

void
keys_check_unwritten(const KeysModify *modify)
{
	if (modify->was_missed)
		keys_refuse("reading the rows that the calling statement has changed",
					"A statement writes all its rows at its end.  Use one statement for each row, a STABLE function, or an AFTER trigger.");
}

void
keys_note_unwritten(const KeysScan *scan)
{
	Snapshot	snapshot = scan->node->ps.state->es_snapshot;
	const KeysSought *sought = &scan->sought;

	if (dlist_is_empty(&running) || scan->finished)
		return;
	for (int i = 0; i < sought->ranges.count; i++)
		check_read(scan->prefix, keys_span(sought->ranges.items[i]), snapshot);
	for (int i = 0; i < sought->nkeys; i++)
		check_read(scan->prefix,
				   span_of_range(sought->keys[i], bytes_of("", 0)), snapshot);
}

/* The same for get() and its like, whose span has the session's prefix */
static void
check_function_read(Quorum__Span span)
{
	ProtobufCBinaryData prefix;

	if (dlist_is_empty(&running) || !ActiveSnapshotSet())
		return;
	prefix = prefix_current();
	span.start = prefix_remove(prefix, span.start);
	if (prefix_covers(prefix, span.end))
		span.end = prefix_remove(prefix, span.end);
	else
		span.end = bytes_of("", 0); /* up to the end of the prefix */
	check_read(prefix, span, GetActiveSnapshot());
}

static void
forget_change(void *arg)
{
	dlist_delete(&((RunningChange *) arg)->node);
}

void
keys_track_unwritten(KeysModify *modify)
{
	RunningChange *change = palloc0(sizeof(RunningChange));

	change->modify = modify;
	change->command = GetCurrentCommandId(false);
	change->subtransaction = GetCurrentSubTransactionId();
	change->at_end.func = forget_change;
	change->at_end.arg = change;
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &change->at_end);
	dlist_push_head(&running, &change->node);
	reads_observer = check_function_read;
}
