/*-------------------------------------------------------------------------
 *
 * keys_lock.c
 *	  FOR UPDATE and its like on quorum.keys.
 *
 * As on a table, the LockRows node locks each row that the query is about to
 * return.  If the row has changed meanwhile, it is rechecked, or above READ
 * COMMITTED the query fails.  The row also becomes a condition of the
 * transaction's writes, since not all writers obey row locks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_lock.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "optimizer/prep.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/keys/keys_scan.h"
#include "sql/planner/full_run.h"
#include "util/bytes.h"
#include "util/reason.h"

/* So that one scan cannot fill the leader's memory for the locks of all */
#define MAX_ROWS_OF_SCAN	50000

/* An entry of KeysScan.locked */
typedef struct LockedRow
{
	ProtobufCBinaryData key;
	SubTransactionId locked_in; /* a cursor can outlast its rollback */
	int64		unchanged_at;	/* it was locked ahead, and read again at this
								 * revision; 0 once it is returned */
} LockedRow;

bool
keys_claim(const RowLockList *rows, int options)
{
	/* the checks of any read: this is a member that has started */
	sql_end_read(sql_begin_read(true));
	if (proxy_is_client())
		options |= ROW_LOCK_FOR_PROXY;
	return row_locks_acquire(rows, options);
}

static bool
claim_row(ProtobufCBinaryData key, bool shared, bool wait, int options)
{
	RowLock		lock = {key, shared ? ROW_SHARE : ROW_LOCK};
	RowLockList rows = {.locks = &lock, .count = 1};

	return keys_claim(&rows, options | (wait ? 0 : ROW_LOCK_NOWAIT));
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

/* A row that FOR UPDATE is about to return */
typedef struct Candidate
{
	KeysScan   *scan;
	const ExecRowMark *mark;
	TupleTableSlot *row;		/* empty if it is skipped */
	ProtobufCBinaryData key;
	int64		seen;			/* its mod_revision in the scan */
	bool		updated;		/* "row" is a later version */
	int64		revision;		/* of the store, at which "row" was read */
	bool		has_newest;		/* a proxy has got it with the lock */
	HeapTuple	newest;			/* NULL if the key is gone */
} Candidate;

static HeapTuple
newest_row(const KeysSnapshot *snapshot, TupleDesc desc,
		   ProtobufCBinaryData key, KeysClaim *claim, int64 *revision)
{
	KeysSnapshot newest = {.writes = snapshot->writes, .locks = true,
	.claim = claim};
	List	   *found = keys_look_up(&newest, desc, &key, 1);

	*revision = newest.revision;
	return found != NIL ? linitial(found) : NULL;
}

/* One round trip takes the lock, and reads the row for recheck() */
static bool
lock_on_proxy(Candidate *candidate, bool shared, bool wait)
{
	const KeysScan *scan = candidate->scan;
	KeysClaim	claim = {shared, wait, IsolationUsesXactSnapshot(), 0};

	candidate->newest = newest_row(scan->snapshot, scan->desc, candidate->key,
								   &claim, &candidate->revision);
	candidate->has_newest = claim.number >= 0 || claim.always_reads;
	return claim.number >= 0;
}

/* If it returns true, keep_lock() or drop_lock() must follow */
static bool
try_lock(Candidate *candidate, bool wait)
{
	bool		shared = candidate->mark->markType == ROW_MARK_SHARE;

	if (proxy_is_on())
		return lock_on_proxy(candidate, shared, wait);
	return claim_row(prefix_add(candidate->scan->prefix, candidate->key),
					 shared, wait, ROW_LOCK_LASTING);
}

/* A join can return a row many times, and each claim costs the leader memory */
static LockedRow *
find_lock(const Candidate *candidate)
{
	HTAB	   *locked = candidate->scan->locked;
	LockedRow  *row = locked == NULL ? NULL :
		hash_search(locked, &candidate->key, HASH_FIND, NULL);

	return row != NULL && SubTransactionIsActive(row->locked_in) ? row : NULL;
}

static void
keep_lock(KeysScan *scan, ProtobufCBinaryData key, int64 unchanged_at)
{
	MemoryContext context = scan->snapshot->context;
	LockedRow  *row;
	bool		found;

	if (!proxy_is_on())
		row_locks_hold();
	if (scan->locked == NULL)
		scan->locked = keys_create_hash("quorum.keys locks", sizeof(LockedRow),
										context);
	row = hash_search(scan->locked, &key, HASH_ENTER, &found);
	if (!found)
		row->key = bytes_copy_in(context, key);
	row->locked_in = GetCurrentSubTransactionId();
	row->unchanged_at = unchanged_at;
	if (hash_get_num_entries(scan->locked) > MAX_ROWS_OF_SCAN)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("query locks too many rows of quorum.keys"),
				 errdetail("The limit is %d rows.", MAX_ROWS_OF_SCAN),
				 errhint("Use LIMIT, or one quorum.lock() for all rows.")));
}

static void
drop_lock(void)
{
	if (proxy_is_on())
		proxy_unlock_last_row();
	else
		row_locks_release();
}

static Datum
column_of(TupleTableSlot *row, KeysColumn column)
{
	bool		isnull;

	return slot_getattr(row, (int) column, &isnull);
}

HeapTuple
keys_newest_row(const KeysSnapshot *snapshot, TupleDesc desc,
				ProtobufCBinaryData key, int64 *revision)
{
	return newest_row(snapshot, desc, key, NULL, revision);
}

void
keys_raise_changed(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errreason("keys_changed"),
			 errmsg("could not serialize access due to concurrent update"),
			 errdetail("A row of quorum.keys has changed since the transaction read it."),
			 errhint("Run the transaction again.")));
}

/* A deletion has left no revision, so any later write of the transaction counts */
static bool
is_own_change(const Candidate *candidate)
{
	if (TTS_EMPTY(candidate->row))
		return reads_has_written_after(candidate->scan->snapshot->revision);
	return reads_is_own(DatumGetInt64(column_of(candidate->row,
												KEYS_MOD_REVISION)));
}

/* Replace the row with its newest version */
static void
recheck(Candidate *candidate)
{
	const KeysScan *scan = candidate->scan;
	TupleTableSlot *row = candidate->row;
	HeapTuple	newest = candidate->has_newest ? candidate->newest :
		keys_newest_row(scan->snapshot, scan->desc, candidate->key,
						&candidate->revision);

	ExecClearTuple(row);
	if (newest != NULL)
	{
		ExecForceStoreHeapTuple(newest, row, false);
		ExecMaterializeSlot(row);
		candidate->updated = candidate->seen !=
			DatumGetInt64(column_of(row, KEYS_MOD_REVISION));
	}
	if (IsolationUsesXactSnapshot() && (newest == NULL || candidate->updated) &&
		!is_own_change(candidate))
		keys_raise_changed();
}

/* Above READ COMMITTED, a row that has changed fails at once, whoever has it */
static bool
obtain_lock(Candidate *candidate)
{
	bool		wait = candidate->mark->waitPolicy == LockWaitBlock;

	if (!IsolationUsesXactSnapshot())
		return try_lock(candidate, wait);
	if (try_lock(candidate, false))
		return true;
	recheck(candidate);
	return wait && try_lock(candidate, true);
}

/* The lock of a row that is gone would hold up the next insertion of its key */
static void
lock_row(Candidate *candidate)
{
	const ExecRowMark *mark = candidate->mark;

	if (obtain_lock(candidate))
	{
		recheck(candidate);
		if (TTS_EMPTY(candidate->row))
			drop_lock();
		else
			keep_lock(candidate->scan, candidate->key, 0);
		return;
	}
	if (mark->waitPolicy == LockWaitError)
		ereport(ERROR,
				(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				 errmsg("could not obtain lock on row in relation \"%s\"",
						RelationGetRelationName(mark->relation))));
	ExecClearTuple(candidate->row);
}

/* ---------- many rows with one claim ---------- */

/* The row that is about to be returned, and those that follow in its batch */
typedef struct Ahead
{
	KeysScan   *scan;
	int			count;
	ProtobufCBinaryData *keys;
	int64	   *seen;			/* their mod_revisions in the scan */
} Ahead;

static bool
passes_filter(const KeysScan *scan, const KeysRow *row, TupleTableSlot *slot,
			  ExprContext *econtext)
{
	ExecClearTuple(slot);
	memcpy(slot->tts_values, row->values, sizeof(row->values));
	memcpy(slot->tts_isnull, row->isnull, sizeof(row->isnull));
	econtext->ecxt_scantuple = ExecStoreVirtualTuple(slot);
	slot->tts_tableOid = RelationGetRelid(scan->node->ss_currentRelation);
	return ExecQualAndReset(scan->node->ps.qual, econtext);
}

static Ahead
list_ahead(const Candidate *candidate)
{
	KeysScan   *scan = candidate->scan;
	const TupleTableSlot *own = scan->node->ss_ScanTupleSlot;
	TupleTableSlot *slot = MakeSingleTupleTableSlot(scan->desc, own->tts_ops);
	ExprContext *econtext = CreateExprContext(scan->node->ps.state);
	int			most = 1 + scan->nrows - scan->next_row;
	Ahead		ahead = {scan, 1, palloc(most * sizeof(*ahead.keys)),
	palloc(most * sizeof(*ahead.seen))};

	ahead.keys[0] = candidate->key;
	ahead.seen[0] = candidate->seen;
	for (int i = scan->next_row; i < scan->nrows; i++)
	{
		const Datum *values = scan->rows[i].values;

		if (!passes_filter(scan, &scan->rows[i], slot, econtext))
			continue;
		ahead.keys[ahead.count] = bytes_of_datum(values[KEYS_KEY_BYTES - 1]);
		ahead.seen[ahead.count++] = DatumGetInt64(values[KEYS_MOD_REVISION - 1]);
	}
	FreeExprContext(econtext, true);
	ExecDropSingleTupleTableSlot(slot);
	return ahead;
}

static bool
claim_ahead(const Ahead *ahead, RowMode mode)
{
	RowLockList rows = {.locks = palloc(ahead->count * sizeof(RowLock))};

	for (int i = 0; i < ahead->count; i++)
		rows.locks[rows.count++] =
			(RowLock) {prefix_add(ahead->scan->prefix, ahead->keys[i]), mode};
	return keys_claim(&rows, ROW_LOCK_LASTING | ROW_LOCK_NOWAIT);
}

/* The revision of the store if all rows are as the scan has seen them; or 0 */
static int64
recheck_ahead(const Ahead *ahead)
{
	const KeysScan *scan = ahead->scan;
	KeysSnapshot newest = {.writes = scan->snapshot->writes, .locks = true};
	Size		size = ahead->count * sizeof(*ahead->keys);
	List	   *rows = keys_look_up(&newest, scan->desc,
									memcpy(palloc(size), ahead->keys, size),
									ahead->count);

	if (list_length(rows) != ahead->count)
		return 0;
	for (int i = 0; i < ahead->count; i++)
	{
		bool		isnull;

		if (DatumGetInt64(heap_getattr(list_nth(rows, i), KEYS_MOD_REVISION,
									   scan->desc, &isnull)) != ahead->seen[i])
			return 0;
	}
	return newest.revision;
}

/*
 * If any of the rows is locked or has changed, none stays locked.  They are then
 * taken one by one, so waits, deadlocks and rechecks are as on a table.
 */
static void
lock_ahead(const Candidate *candidate)
{
	KeysScan   *scan = candidate->scan;
	bool		shared = candidate->mark->markType == ROW_MARK_SHARE;
	Ahead		ahead;
	int64		revision;

	scan->tried_ahead = true;
	if (scan->next_row == scan->nrows || scan->needs_ctid || proxy_is_on() ||
		!full_run_locks_all(scan->node))
		return;
	scan->locks_ahead = true;
	ahead = list_ahead(candidate);
	if (!claim_ahead(&ahead, shared ? ROW_SHARE : ROW_LOCK))
		return;
	revision = recheck_ahead(&ahead);
	if (revision == 0)
		row_locks_release();
	for (int i = 0; revision != 0 && i < ahead.count; i++)
		keep_lock(scan, ahead.keys[i], revision);
}

/* ---------- what PostgreSQL and proxies call ---------- */

static void
lock_and_recheck(Candidate *candidate)
{
	LockedRow  *locked;

	if (!candidate->scan->tried_ahead)
		lock_ahead(candidate);
	locked = find_lock(candidate);
	if (locked == NULL)
		lock_row(candidate);
	else if (locked->unchanged_at == 0)
		recheck(candidate);
	else
	{
		candidate->revision = locked->unchanged_at;
		locked->unchanged_at = 0;
	}
}

/* RefetchForeignRow */
void
keys_refetch(EState *estate, ExecRowMark *mark, Datum copy, TupleTableSlot *row,
			 bool *updated)
{
	KeysScan   *scan = mark->ermExtra;
	Candidate	candidate = {.scan = scan, .mark = mark, .row = row};
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum.keys lock",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);

	ExecStoreHeapTupleDatum(copy, row);
	candidate.key = bytes_of_datum(column_of(row, KEYS_KEY_BYTES));
	candidate.seen = DatumGetInt64(column_of(row, KEYS_MOD_REVISION));
	candidate.revision = scan->snapshot->revision;
	ExecMaterializeSlot(row);
	prefix_require_same(scan->prefix);
	lock_and_recheck(&candidate);
	if (!TTS_EMPTY(row))
		reads_note_locked(prefix_add(scan->prefix, candidate.key),
						  candidate.revision);
	*updated = candidate.updated;
	row->tts_tableOid = mark->relid;
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
}

/*
 * lock_row(key, shared, wait), for a proxy.  Returns the number of the claim, or
 * -1 if it would have to wait.
 */
COUNTED_FUNCTION(quorum_lock_row)
{
	ProtobufCBinaryData key = sql_arg_key(fcinfo, 0);
	bool		shared = sql_arg_bool(fcinfo, 1);
	bool		wait = sql_arg_bool(fcinfo, 2);

	/* no transaction ends this claim, so only a proxy gets one that lasts */
	if (!claim_row(key, shared, wait, proxy_is_client() ? ROW_LOCK_LASTING : 0))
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
