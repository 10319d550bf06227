/*-------------------------------------------------------------------------
 *
 * once.c
 *	  A key that only one caller creates: once().
 *
 * Like put_if_absent(), the call belongs to its transaction, and waits for the
 * row lock of another that has the key pending.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/once.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/rows/row_locks.h"
#include "proxy/proxy.h"
#include "sql/locks/leased.h"
#include "sql/locks/once.h"
#include "transaction/expiries.h"

/* The key as this transaction sees it, or NULL */
static Mvccpb__KeyValue *
read_key(ProtobufCBinaryData key, bool serializable)
{
	Relation	store = sql_begin_read(serializable);
	Mvccpb__KeyValue *kv = NULL;
	StoreRangeInfo info = {0};
	StoreError	error = pending_get(store, key, 0, 0, &kv, &info);

	sql_end_read(store);
	sql_check(error, &info);
	return kv;
}

/* Create the key together with a lease of its own, in one command */
static bool
create_with_lease(WriteMode mode, ProtobufCBinaryData key,
				  ProtobufCBinaryData value, int64 keep)
{
	Quorum__LeasedPutRequest put = QUORUM__LEASED_PUT_REQUEST__INIT;
	Quorum__Result *result;

	put.key = key;
	put.value = value;
	put.lease = leased_id(key, "");
	put.ttl = keep;
	result = sql_try_write(mode, sql_command(&put.base));
	if (result->error == STORE_GUARD_FAILED)
		sql_raise(STORE_GUARD_FAILED, result->revision, 0);
	return result->error == STORE_OK;
}

/* Returns false if the key exists */
static bool
create_key(WriteMode mode, ProtobufCBinaryData key, ProtobufCBinaryData value,
		   int64 keep)
{
	KeyTxn		create;

	if (mode != WRITE_PENDING && keep != ONCE_FOR_EVER)
		return create_with_lease(mode, key, value, keep);
	key_txn_put(&create, key, 0, value, 0);
	if (!sql_write_row(mode, &create.command, key, 0)->txn->succeeded)
		return false;
	if (mode == WRITE_PENDING)
		expiries_add(key, value, keep == ONCE_FOR_EVER ? 0 : keep);
	return true;
}

/*
 * The same behind the transactions that have the key pending.  They have told
 * their callers true, so a write that is sent at once must not overtake them.
 */
static bool
create_in_turn(WriteMode mode, ProtobufCBinaryData key,
			   ProtobufCBinaryData value, int64 keep)
{
	RowLock		lock = {key, ROW_WRITE};
	RowLockList rows = {.locks = &lock, .count = 1};
	bool		created;

	if (mode == WRITE_PENDING)
		return create_key(mode, key, value, keep);
	(void) row_locks_acquire(&rows, proxy_is_client() ? ROW_LOCK_FOR_PROXY : 0);
	created = create_key(mode, key, value, keep);
	row_locks_release();
	return created;
}

/*
 * once_claim() -- see once.h.
 *
 * Without a name, a caller cannot be recognized, so its repeated call returns
 * false.  That is at most once, the safe side.
 */
bool
once_claim(WriteMode mode, ProtobufCBinaryData key, int64 keep,
		   const char *caller, bool may_wait)
{
	ProtobufCBinaryData value = caller != NULL ?
		leased_value(caller, 1, NULL) : bytes_of("", 0);
	Mvccpb__KeyValue *kv;

	if (keep > STORE_MAX_LEASE_TTL)
		sql_raise(STORE_LEASE_TTL_TOO_LARGE, 0, 0);

	/* those who come late need neither a log entry nor a row lock */
	kv = read_key(key, false);
	if (kv == NULL && (may_wait ? create_in_turn(mode, key, value, keep) :
					   create_key(mode, key, value, keep)))
		return true;
	if (caller == NULL)
		return false;
	if (kv == NULL)
		kv = read_key(key, true);
	return kv != NULL && bytes_same(kv->value, value);
}

/* once(key, keep, caller) */
SQL_FUNCTION(quorum_once)
{
	ProtobufCBinaryData key;
	const char *caller = NULL;
	int64		keep;

	sql_require_writable("once");
	key = sql_arg_key(fcinfo, 0);
	keep = sql_arg_ttl(fcinfo, 1, ONCE_FOR_EVER);
	if (!PG_ARGISNULL(2))
		caller = leased_arg_name(fcinfo, 2, "caller");
	PG_RETURN_BOOL(once_claim(sql_call_mode(fcinfo), key, keep, caller, true));
}
