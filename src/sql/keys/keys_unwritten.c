/*-------------------------------------------------------------------------
 *
 * keys_unwritten.c
 *	  Warns a query that misses the rows of the statement that has called it.
 *
 * On a table, a volatile function or a trigger sees the rows that its statement
 * has changed so far.  A change of quorum.keys writes them only at its end.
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

#include "sql/keys/keys_modify.h"
#include "util/bytes.h"

/* Lives in the memory of its statement */
typedef struct RunningChange
{
	dlist_node	node;
	MemoryContextCallback at_end;
	KeysModify *modify;
	CommandId	command;
	SubTransactionId subtransaction;	/* the memory can outlast its abort */
	bool		warned;
} RunningChange;

static dlist_head running = DLIST_STATIC_INIT(running);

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
}

/* Is the key of one of these KeysChange in a range of etcd? */
static bool
any_in_range(const List *changes, ProtobufCBinaryData key,
			 ProtobufCBinaryData range_end)
{
	Quorum__Span span = span_of_range(key, range_end);

	for (int i = 0; i < list_length(changes); i++)
	{
		const KeysChange *change = list_nth(changes, i);

		if (span_contains(&span, change->kv.key))
			return true;
	}
	return false;
}

static bool
seeks_changed_key(const KeysScan *scan, KeysModify *modify)
{
	const Etcdserverpb__RangeRequest *range = &scan->request;

	if (scan->finished || !bytes_same(scan->prefix, modify->prefix))
		return false;
	if (scan->keys == NULL)
		return any_in_range(modify->changes, range->key, range->range_end) ||
			any_in_range(modify->proposed, range->key, range->range_end);
	for (int i = 0; i < scan->nkeys; i++)
	{
		if (keys_find_change(modify, scan->keys[i]) != NULL ||
			any_in_range(modify->proposed, scan->keys[i], bytes_of("", 0)))
			return true;
	}
	return false;
}

/* A table hides the rows too from the statement and its stable functions */
static bool
misses_rows(const KeysScan *scan, const RunningChange *change)
{
	Snapshot	snapshot = scan->node->ps.state->es_snapshot;

	return SubTransactionIsActive(change->subtransaction) &&
		!change->modify->ended &&
		snapshot->curcid > change->command &&
		seeks_changed_key(scan, change->modify);
}

void
keys_warn_of_unwritten(const KeysScan *scan)
{
	dlist_iter	iter;

	dlist_foreach(iter, &running)
	{
		RunningChange *change = dlist_container(RunningChange, node, iter.cur);

		if (change->warned || !misses_rows(scan, change))
			continue;
		change->warned = true;
		ereport(WARNING,
				(errmsg("query does not see the rows of quorum.keys that the calling statement has changed"),
				 errdetail("A statement writes all its rows at its end."),
				 errhint("Use one statement for each row, or an AFTER trigger, with SET LOCAL pg_quorum.commit_mode = on_commit.")));
	}
}
