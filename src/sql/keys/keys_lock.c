/*-------------------------------------------------------------------------
 *
 * keys_lock.c
 *	  FOR UPDATE and its like on quorum.keys.
 *
 * As on a table, the LockRows node locks each row that the query is about to
 * return, and rechecks it if it has changed meanwhile.  The row also becomes a
 * condition of the transaction's writes, since not all writers obey row locks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_lock.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/executor.h"
#include "optimizer/prep.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "member/rows/row_locks.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/keys/keys_scan.h"
#include "store/read/meta.h"

/*
 * A scan's further rows are only conditions.  Each lock takes two round trips,
 * and the leader's memory.
 */
#define MAX_LOCKED_ROWS		1000

bool
keys_claim(const ProtobufCBinaryData *keys, int nkeys, int options)
{
	Relation	store = sql_begin_read(true);
	uint32		version = store_read_meta(store)->format;

	sql_end_read(store);
	if (proxy_is_client())
		options |= ROW_LOCK_FOR_PROXY;

	/*
	 * an older proxy leaves it to the expiry to end deadlocks and stray
	 * claims
	 */
	if (proxy_is_client() && setting_proxy_lock_timeout < 0)
		options &= ~ROW_LOCK_LASTING;
	return version < CLUSTER_VERSION_ROW_LOCKS ||
		row_locks_acquire(keys, nkeys, options);
}

static int
claim_options(bool shared, bool wait)
{
	return (shared ? ROW_LOCK_SHARED : 0) | (wait ? 0 : ROW_LOCK_NOWAIT);
}

/*
 * LockRows passes the junk column "ctid" to the wrapper, whatever its type.  No
 * tid can hold a key, so the planner's copy of the whole row gets that name.
 * The children of a parent table share these columns, and stay as they are.
 */
void
keys_plan_locks(PlannerInfo *root, Index relid)
{
	PlanRowMark *mark = get_plan_rowmark(root->rowMarks, relid);
	const char *copy;

	if (mark == NULL || mark->strength == LCS_NONE || mark->prti != relid)
		return;
	copy = psprintf("wholerow%u", mark->rowmarkId);
	for (int i = 0; i < list_length(root->processed_tlist); i++)
	{
		TargetEntry *entry = list_nth(root->processed_tlist, i);

		if (entry->resjunk && entry->resname != NULL &&
			strcmp(entry->resname, copy) == 0)
		{
			entry->resname = psprintf("ctid%u", mark->rowmarkId);
			mark->markType = mark->strength <= LCS_FORSHARE ?
				ROW_MARK_SHARE : ROW_MARK_EXCLUSIVE;
		}
	}
}

void
keys_warn_of_unlocked(KeysScan *scan, const char *hint)
{
	if (scan->warned_of_locks)
		return;
	scan->warned_of_locks = true;
	ereport(WARNING,
			(errmsg("query does not lock all its rows of quorum.keys"),
			 errdetail("Others can lock and change them.  After a change, this transaction cannot write keys."),
			 errhint("%s", hint)));
}

/*
 * A change of quorum.keys locks its rows all at once, and can run again.  That
 * is too late only for NOWAIT and SKIP LOCKED.
 */
static bool
takes_locks(KeysScan *scan, const ExecRowMark *mark)
{
	bool		in_change = scan->snapshot->for_change || reads_in_statement();

	if (in_change && mark->waitPolicy == LockWaitBlock)
		return false;
	if (scan->rows_locked >= MAX_LOCKED_ROWS)
	{
		keys_warn_of_unlocked(scan, "Use LIMIT " CppAsString2(MAX_LOCKED_ROWS)
							  ", or one quorum.lock() for all rows.");
		return false;
	}
	if (!bytes_same(scan->prefix, prefix_current()))
	{
		keys_warn_of_unlocked(scan, "Keep quorum.prefix until the query ends.");
		return false;
	}
	return true;
}

/* Returns false if the row is to be skipped */
static bool
lock_row(KeysScan *scan, const ExecRowMark *mark, ProtobufCBinaryData key)
{
	bool		shared = mark->markType == ROW_MARK_SHARE;
	bool		wait = mark->waitPolicy == LockWaitBlock;
	bool		locked;

	if (proxy_is_on())
		locked = proxy_lock_row(key, shared, wait);
	else
	{
		key = prefix_add(scan->prefix, key);
		locked = keys_claim(&key, 1,
							claim_options(shared, wait) | ROW_LOCK_LASTING);
		row_locks_hold();
	}
	if (!locked && mark->waitPolicy == LockWaitError)
		ereport(ERROR,
				(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				 errmsg("could not obtain lock on row in relation \"%s\"",
						RelationGetRelationName(mark->relation))));
	scan->rows_locked += locked;
	return locked;
}

static Datum
column_of(TupleTableSlot *row, KeysColumn column)
{
	bool		isnull;

	return slot_getattr(row, (int) column, &isnull);
}

/* Replace the row with its newest version.  Returns the store's revision. */
static int64
read_newest(const KeysScan *scan, ProtobufCBinaryData key, TupleTableSlot *row,
			bool *updated)
{
	KeysSnapshot newest = {.writes = scan->snapshot->writes, .locks = true};
	int64		before = DatumGetInt64(column_of(row, KEYS_MOD_REVISION));
	List	   *found = keys_look_up(&newest, scan->desc, &key, 1);

	ExecClearTuple(row);
	if (found != NIL)
	{
		ExecForceStoreHeapTuple(linitial(found), row, false);
		ExecMaterializeSlot(row);
		*updated = DatumGetInt64(column_of(row, KEYS_MOD_REVISION)) != before;
	}
	return newest.revision;
}

/* RefetchForeignRow */
void
keys_refetch(EState *estate, ExecRowMark *mark, Datum copy, TupleTableSlot *row,
			 bool *updated)
{
	KeysScan   *scan = mark->ermExtra;
	int64		revision = scan->snapshot->revision;
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum.keys lock",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	ProtobufCBinaryData key;

	ExecStoreHeapTupleDatum(copy, row);
	key = bytes_of_datum(column_of(row, KEYS_KEY_BYTES));
	ExecMaterializeSlot(row);
	if (takes_locks(scan, mark))
	{
		if (!lock_row(scan, mark, key))
			ExecClearTuple(row);
		else if (!IsolationUsesXactSnapshot())
			revision = read_newest(scan, key, row, updated);
	}
	if (!TTS_EMPTY(row))
		reads_note_locked(prefix_add(scan->prefix, key), revision);
	row->tts_tableOid = mark->relid;
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
}

/*
 * lock_row(key, shared, wait), for a proxy.  Returns the number of the claim, 0
 * if the cluster has no row locks, or -1 if it would have to wait.
 */
PG_FUNCTION_INFO_V1(quorum_lock_row);
Datum
quorum_lock_row(PG_FUNCTION_ARGS)
{
	ProtobufCBinaryData key = sql_arg_key(fcinfo, 0);
	int			options = claim_options(sql_arg_bool(fcinfo, 1),
										sql_arg_bool(fcinfo, 2));

	/* no transaction ends this claim, so only a proxy gets one that lasts */
	if (proxy_is_client())
		options |= ROW_LOCK_LASTING;
	if (!keys_claim(&key, 1, options))
		PG_RETURN_INT64(-1);
	PG_RETURN_INT64(row_locks_keep());
}

/* unlock_rows(first_claim).  With 0 it ends no claim, and checks them all. */
PG_FUNCTION_INFO_V1(quorum_unlock_rows);
Datum
quorum_unlock_rows(PG_FUNCTION_ARGS)
{
	int64		first_claim;

	sql_require_member();
	first_claim = sql_arg_count(fcinfo, 0, "first_claim");
	if (first_claim == 0)
		row_locks_check();
	else
		row_locks_release_from(first_claim);
	PG_RETURN_BOOL(true);
}
