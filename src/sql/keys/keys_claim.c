/*-------------------------------------------------------------------------
 *
 * keys_claim.c
 *	  The row locks that a change of quorum.keys takes before it writes.
 *
 * All are one claim, in the order of the keys.  As on a table, the insertion of
 * a key that exists does not lock that row, and waits only for a transaction
 * that is changing it.  Keys come and go meanwhile, so the new ones are looked
 * up again during the wait, and after it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_claim.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "sql/keys/keys_modify.h"
#include "sql/commit/pending.h"
#include "transaction/snapshot.h"

typedef struct WantedRow
{
	RowLock		lock;
	bool		is_claimed;
	KeysFound  *found;			/* NULL unless the key is inserted */
} WantedRow;

typedef struct WantedRows
{
	WantedRow  *rows;			/* in the order of their keys */
	int			count;
	bool		is_pending;		/* their write waits for the commit */
	bool		skip_existing;
	RowLockList claimed;
	bool		has_awaited;	/* that claim had a row in ROW_AWAIT */
} WantedRows;

/* What a look at the new keys has done to the claim */
typedef enum ClaimChange
{
	CLAIM_STAYS,
	CLAIM_SHRINKS,
	CLAIM_GROWS
} ClaimChange;

/* StoreKvVisit */
static bool
note_found(const Mvccpb__KeyValue *kv, void *arg)
{
	*(KeysFound *) arg = (KeysFound) {true, kv->mod_revision};
	return true;
}

static bool
may_access(Relation store, ProtobufCBinaryData key, StoreAccess access)
{
	return store_check_access(store, sql_caller(store), access,
							  (const char *) key.data, key.len, NULL,
							  0) == STORE_OK;
}

/* Whether the write will find the key.  That is not a read of the transaction. */
static KeysFound
look_up(Relation store, const WantedRows *wanted, ProtobufCBinaryData key)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	int64		writes = wanted->is_pending ? pending_writes() : 0;
	KeysFound	found = {0};
	StoreRangeInfo info = {0};
	StoreError	error;

	CHECK_FOR_INTERRUPTS();
	if (key.len == 0 || key.len > STORE_MAX_KEY_BYTES ||
		!may_access(store, key, STORE_READ))
		return found;
	request.key = key;
	request.keys_only = true;
	if (writes > 0)
		error = pending_range_at(store, &request, writes, note_found, &found,
								 &info);
	else
		error = store_range(store, NULL, &request, false, note_found, &found,
							&info);
	sql_check(error, &info);
	return found;
}

/* A key that the caller may not write is missing, so that the store refuses it */
static KeysFound
look_up_new(Relation store, const WantedRows *wanted, const WantedRow *row)
{
	if (!may_access(store, row->lock.key, STORE_WRITE))
		return (KeysFound) {0};
	return look_up(store, wanted, row->lock.key);
}

static RowMode
mode_of_insertion(KeysFound found)
{
	return found.exists ? ROW_AWAIT : ROW_WRITE;
}

/* A key that exists after it was claimed is settled */
static ClaimChange
look_at_new_key(Relation store, const WantedRows *wanted, WantedRow *row)
{
	KeysFound	found = look_up_new(store, wanted, row);
	RowMode		mode = mode_of_insertion(found);

	if (found.exists && row->is_claimed)
	{
		*row->found = found;
		row->is_claimed = false;
		return CLAIM_SHRINKS;
	}
	if (row->is_claimed && row->lock.mode == mode)
		return CLAIM_STAYS;
	row->lock.mode = mode;
	row->is_claimed = true;
	return CLAIM_GROWS;
}

static bool
is_awaited(const WantedRow *row)
{
	return row->is_claimed && row->lock.mode == ROW_AWAIT;
}

/* A statement that fails at a duplicate does not wait for the keys behind it */
static ClaimChange
look_at_new_keys(WantedRows *wanted, bool serializable)
{
	Relation	store = sql_begin_read(serializable);
	ClaimChange most = CLAIM_STAYS;

	for (int i = 0; i < wanted->count; i++)
	{
		WantedRow  *row = &wanted->rows[i];
		ClaimChange change;

		if (row->found == NULL || row->found->exists)
			continue;
		change = look_at_new_key(store, wanted, row);
		most = Max(most, change);
		if (!wanted->skip_existing && (row->found->exists || is_awaited(row)))
			break;
	}
	sql_end_read(store);
	return most;
}

static void
list_claimed(WantedRows *wanted)
{
	RowLockList *claimed = &wanted->claimed;

	claimed->count = 0;
	for (int i = 0; i < wanted->count; i++)
	{
		if (wanted->rows[i].is_claimed)
			claimed->locks[claimed->count++] = wanted->rows[i].lock;
		wanted->has_awaited |= is_awaited(&wanted->rows[i]);
	}
}

/*
 * RowLockList.revise.  Otherwise the claim would wait for whoever locks a key
 * that another has inserted since the last look.
 */
static bool
revise_modes(void *arg)
{
	WantedRows *wanted = arg;
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum.keys claim",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	Relation	store = sql_begin_read(true);
	bool		revised = false;

	for (int i = 0; i < wanted->count; i++)
	{
		WantedRow  *row = &wanted->rows[i];
		RowMode		before = row->lock.mode;

		if (row->found != NULL && row->is_claimed)
			row->lock.mode = mode_of_insertion(look_up_new(store, wanted, row));
		revised |= row->lock.mode != before;
	}
	sql_end_read(store);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
	list_claimed(wanted);
	return revised;
}

/* It replaces the statement's earlier claim */
static void
claim(WantedRows *wanted)
{
	wanted->has_awaited = false;
	list_claimed(wanted);
	if (wanted->claimed.count == 0)
		row_locks_release();
	else
		(void) keys_claim(&wanted->claimed,
						  wanted->is_pending ? ROW_LOCK_LASTING : 0);
}

/*
 * Without DO NOTHING the first look is only a guess, which saves a read barrier:
 * a key that it misses fails the write.  So does a settled one, whatever is
 * claimed.
 */
static void
claim_with_new_keys(WantedRows *wanted)
{
	bool		skips = wanted->skip_existing;
	ClaimChange change = look_at_new_keys(wanted, !skips);

	wanted->claimed.revise = revise_modes;
	wanted->claimed.arg = wanted;
	while (change == CLAIM_GROWS)
	{
		claim(wanted);
		if (!wanted->has_awaited && !(skips && wanted->is_pending))
			return;
		change = look_at_new_keys(wanted, false);
	}
	if (change == CLAIM_SHRINKS && skips)
		claim(wanted);
}

/* Returns whether the claim has unchanged rows that it was only to await */
static bool
stop_awaiting(WantedRows *wanted)
{
	bool		any = false;

	for (int i = 0; i < wanted->count; i++)
	{
		WantedRow  *row = &wanted->rows[i];

		if (row->found != NULL || !is_awaited(row))
			continue;
		row->is_claimed = false;
		any = true;
	}
	return any;
}

static bool
are_still_unchanged(const WantedRows *wanted, const Quorum__KeysLocks *locks,
					bool serializable)
{
	Relation	store = sql_begin_read(serializable);
	bool		unchanged = true;

	for (size_t i = 0; i < locks->n_rows && unchanged; i++)
	{
		const Quorum__UnchangedRow *row = locks->rows[i];

		unchanged = row->mod_revision == 0 ||
			look_up(store, wanted, row->key).mod_revision == row->mod_revision;
	}
	sql_end_read(store);
	return unchanged;
}

/* Has this member a newer version of a row that the statement has read? */
static bool
has_outdated_row(const WantedRows *wanted, const Etcdserverpb__TxnRequest *txn,
				 const Quorum__KeysLocks *locks)
{
	Relation	store = sql_begin_read(true);
	bool		has = false;

	for (size_t i = 0; i < txn->n_compare && !has; i++)
	{
		const Etcdserverpb__Compare *compare = txn->compare[i];

		has = compare->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD &&
			look_up(store, wanted, compare->key).mod_revision !=
			compare->mod_revision;
	}
	sql_end_read(store);
	return has || !are_still_unchanged(wanted, locks, true);
}

static int
compare_rows(const void *left, const void *right)
{
	return keys_compare(&((const WantedRow *) left)->lock.key,
						&((const WantedRow *) right)->lock.key);
}

bool
keys_claim_change(const Etcdserverpb__TxnRequest *txn,
				  const Quorum__KeysLocks *locks, WriteMode mode,
				  bool skip_existing, KeysFound *found)
{
	size_t		nunchanged = locks->n_rows;
	WantedRows	wanted = {.is_pending = mode == WRITE_PENDING,
	.skip_existing = skip_existing};
	bool		has_new_keys = false;

	/* as on a table, it fails at once, whoever has locked that row since */
	if (snapshot_is_needed() && has_outdated_row(&wanted, txn, locks))
		return false;
	wanted.rows = palloc((txn->n_compare + nunchanged) * sizeof(WantedRow));
	for (size_t i = 0; i < txn->n_compare; i++)
	{
		const Etcdserverpb__Compare *compare = txn->compare[i];
		WantedRow  *row = &wanted.rows[wanted.count++];
		bool		is_new = keys_is_insertion(compare);

		*row = (WantedRow) {{compare->key, ROW_WRITE}, !is_new, NULL};
		if (is_new)
			row->found = &found[i];
		has_new_keys |= is_new;
	}
	for (size_t i = 0; i < nunchanged; i++)
	{
		const Quorum__UnchangedRow *row = locks->rows[i];
		RowLock		lock = {row->key, row->only_awaited ? ROW_AWAIT : ROW_LOCK};

		wanted.rows[wanted.count++] = (WantedRow) {lock, true, NULL};
	}
	wanted.claimed.locks = palloc(wanted.count * sizeof(RowLock));
	qsort(wanted.rows, wanted.count, sizeof(WantedRow), compare_rows);

	if (has_new_keys)
		claim_with_new_keys(&wanted);
	else
		claim(&wanted);
	if (stop_awaiting(&wanted))
		claim(&wanted);
	return nunchanged == 0 || are_still_unchanged(&wanted, locks, false);
}
