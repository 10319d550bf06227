/*-------------------------------------------------------------------------
 *
 * write.c
 *	  SQL functions that write keys.
 *
 * Each function sends one request.
 *
 * Every function exists in several forms, which differ in the types of key and
 * value.  Each form is a C function of its own that passes its types as
 * constants, so no types are looked up at run time.
 *
 * swap() and delete_returning() return previous keys and values.  If these are
 * not valid text, the text form fails after the write has been made.  Its
 * error message then says so.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/kv/write.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/wait_event.h"

#include "util/clock.h"
#include "json/pbjson.h"
#include "member/member.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/sql.h"
#include "sql/pending.h"

#include "store/read/meta.h"
#include "util/compat.h"

/* Interval at which a session checks the progress of compaction, in ms */
#define COMPACTION_POLL_MS	20

/*
 * Raise an error if a previous key or value must be returned as text but is
 * not valid text.  The write has been made by then.
 */
static void
require_text_answer(const Mvccpb__KeyValue *kv, SqlForm form, int64 revision)
{
	if (form != SQL_TEXT ||
		(pbjson_is_text(kv->key.data, kv->key.len) &&
		 pbjson_is_text(kv->value.data, kv->value.len)))
		return;
	ereport(ERROR,
			(errcode(ERRCODE_CHARACTER_NOT_IN_REPERTOIRE),
			 errmsg("previous key or value is not text in the database encoding"),
			 errdetail("The write was carried out, at revision %lld.",
					   (long long) revision),
			 errhint("Use the form of the function that takes and returns bytea.")));
}

/*
 * put(key, value, lease, ignore_value, ignore_lease)
 *
 * The revision is null if the write is sent at the commit.
 */
static Datum
put_form(FunctionCallInfo fcinfo, SqlForm key_form, SqlForm value_form)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	int64		revision;

	sql_require_writable("put");
	put.key = sql_arg_key(fcinfo, 0);
	put.value = sql_arg_value(fcinfo, 1, value_form);
	put.lease = sql_arg_int64(fcinfo, 2);
	put.ignore_value = sql_arg_bool(fcinfo, 3);
	put.ignore_lease = sql_arg_bool(fcinfo, 4);

	revision = sql_write(sql_command(&put.base))->revision;
	if (revision == 0)
		PG_RETURN_NULL();
	PG_RETURN_INT64(revision);
}
KEY_VALUE_FORMS(put)

/* swap(key, value, lease) */
static Datum
swap_form(FunctionCallInfo fcinfo, SqlForm key_form, SqlForm value_form)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Quorum__Result *result;
	const Mvccpb__KeyValue *previous;

	sql_require_writable("swap");
	put.key = sql_arg_key(fcinfo, 0);
	put.value = sql_arg_value(fcinfo, 1, value_form);
	put.lease = sql_arg_int64(fcinfo, 2);
	put.prev_kv = true;

	result = sql_write(sql_command(&put.base));
	previous = result->response_case == QUORUM__RESULT__RESPONSE_PUT ?
		result->put->prev_kv : NULL;
	if (previous == NULL)
		PG_RETURN_NULL();
	require_text_answer(previous, key_form, result->revision);
	return sql_kv_datum(fcinfo, previous, key_form);
}
KEY_VALUE_FORMS(swap)

/* Put a key if one of its revisions is as expected; returns whether it was */
static bool
put_if(Etcdserverpb__Compare__CompareTarget target, int64 revision,
	   Etcdserverpb__PutRequest *put)
{
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__RequestOp *ops[] = {&op};
	Etcdserverpb__Compare *compares[] = {&compare};

	compare.key = put->key;
	compare.result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL;
	sql_compare_number(&compare, target, revision);
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op.request_put = put;

	txn.n_compare = 1;
	txn.compare = compares;
	txn.n_success = 1;
	txn.success = ops;
	return sql_write(sql_command(&txn.base))->txn->succeeded;
}

/* put_if_absent(key, value, lease) */
static Datum
put_if_absent_form(FunctionCallInfo fcinfo, SqlForm key_form,
				   SqlForm value_form)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;

	sql_require_writable("put_if_absent");
	put.key = sql_arg_key(fcinfo, 0);
	put.value = sql_arg_value(fcinfo, 1, value_form);
	put.lease = sql_arg_int64(fcinfo, 2);
	PG_RETURN_BOOL(put_if(ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE, 0,
						  &put));
}
KEY_VALUE_FORMS(put_if_absent)

/* cas(key, mod_revision, value, lease) */
static Datum
cas_form(FunctionCallInfo fcinfo, SqlForm key_form, SqlForm value_form)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;

	sql_require_writable("cas");
	put.key = sql_arg_key(fcinfo, 0);
	sql_require_argument(fcinfo, 1, "mod_revision");
	put.value = sql_arg_value(fcinfo, 2, value_form);
	put.lease = sql_arg_int64(fcinfo, 3);
	PG_RETURN_BOOL(put_if(ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD,
						  sql_arg_count(fcinfo, 1, "mod_revision"), &put));
}
KEY_VALUE_FORMS(cas)

/* Delete a range; reads the arguments (key, range_end, prefix) */
static Quorum__Result *
delete_range(FunctionCallInfo fcinfo, bool prev_kv)
{
	Etcdserverpb__DeleteRangeRequest request =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;

	sql_arg_range(fcinfo, 0, 1, &request.key, &request.range_end);
	request.prev_kv = prev_kv;
	return sql_write(sql_command(&request.base));
}

/* delete(key, range_end, prefix) */
SQL_FUNCTION(quorum_delete)
{
	sql_require_writable("delete");
	PG_RETURN_INT64(delete_range(fcinfo, false)->delete_range->deleted);
}

/* delete_returning(key, range_end, prefix) */
static Datum
delete_returning_form(FunctionCallInfo fcinfo, SqlForm form)
{
	SqlRowSink	sink;
	Quorum__Result *result;
	Etcdserverpb__DeleteRangeResponse *response;
	size_t		i;

	sql_require_writable("delete_returning");
	sql_sink_begin(&sink, fcinfo, form);
	result = delete_range(fcinfo, true);
	response = result->delete_range;
	for (i = 0; i < response->n_prev_kvs; i++)
		require_text_answer(response->prev_kvs[i], form, result->revision);
	for (i = 0; i < response->n_prev_kvs; i++)
		sql_sink_kv(response->prev_kvs[i], &sink);
	sql_sink_end(&sink);
	return (Datum) 0;
}
KEY_FORMS(delete_returning)

/* Has this member removed all data that was compacted up to this revision? */
static bool
compaction_done(int64 revision)
{
	/* sql_begin_read() could raise 57P03, which means "not carried out" */
	Relation	store = member_open_store();
	Quorum__StoreMeta *meta = store_read_meta(store);
	bool		done = meta->compact_done_revision >= revision;

	sql_end_read(store);
	return done;
}

/*
 * Wait until this member has removed the compacted data, at most for
 * pg_quorum.request_timeout.  This depends on no other member.
 */
static void
wait_for_compaction(int64 revision)
{
	static uint32 wait_event = 0;
	ClockTime	deadline = clock_plus_ms(clock_now(), setting_request_timeout);

	while (!compaction_done(revision))
	{
		if (clock_now() >= deadline)
		{
			ereport(WARNING,
					(errmsg("compacted revisions are not all removed yet"),
					 errdetail("The compaction is in effect; its space is given back in the background.")));
			return;
		}
		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 COMPACTION_POLL_MS,
						 pgq_wait_event(&wait_event, "QuorumCompaction"));
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

/* compact(revision, physical) */
SQL_FUNCTION(quorum_compact)
{
	Etcdserverpb__CompactionRequest request =
		ETCDSERVERPB__COMPACTION_REQUEST__INIT;

	sql_require_writable("compact");
	sql_require_argument(fcinfo, 0, "revision");
	request.revision = sql_arg_count(fcinfo, 0, "revision");
	request.physical = sql_arg_bool(fcinfo, 1);
	(void) sql_execute(sql_command(&request.base));

	if (request.physical)
		wait_for_compaction(request.revision);
	PG_RETURN_INT64(request.revision);
}
