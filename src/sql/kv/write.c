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
 * not valid text, the text form fails, and must do so before the write is made.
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
#include "member/member.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/mixed_encodings.h"
#include "sql/sql.h"
#include "sql/commit/pending.h"

#include "store/command.h"
#include "store/read/meta.h"
#include "util/bytes.h"
#include "util/compat.h"
#include "util/reason.h"

/* Interval at which a session checks the progress of compaction, in ms */
#define COMPACTION_POLL_MS	20

/* The values of a deletion do not pass through shared memory beyond this */
#define MAX_SENT_BYTES		(1024 * 1024)

#define BYTEA_HINT	"Use the form of the function that takes and returns bytea."

static bool
is_text(const Mvccpb__KeyValue *kv)
{
	return text_is_readable(kv->key) && text_is_readable(kv->value);
}

static void
require_text(const Mvccpb__KeyValue *kv)
{
	text_require_unambiguous(kv->key);
	text_require_unambiguous(kv->value);
	if (!is_text(kv))
		ereport(ERROR,
				(errcode(ERRCODE_CHARACTER_NOT_IN_REPERTOIRE),
				 errmsg("previous key or value is not text in the database encoding"),
				 errhint(BYTEA_HINT)));
}

typedef struct Preview
{
	SqlForm		form;
	Size		bytes;			/* no fewer than ResultSpace will count */
} Preview;

/* StoreKvVisit */
static bool
preview_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	Preview    *preview = arg;

	if (preview->form == SQL_TEXT)
		require_text(kv);
	preview->bytes += sizeof(*kv) + 3 * sizeof(kv) +
		kv->key.len + kv->value.len;
	if (preview->bytes > STORE_MAX_RESULT_BYTES)
		sql_raise(STORE_RESULT_TOO_LARGE, 0, 0);
	return true;
}

/*
 * Nothing undoes a write that is sent at once, so look first at what it will
 * return, and return its size.  Any other error is left to the write.
 */
static Size
preview_result(WriteMode mode, SqlForm form, ProtobufCBinaryData key,
			   ProtobufCBinaryData range_end)
{
	Preview		preview = {form, 0};
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info;
	Relation	store;

	request.key = key;
	request.range_end = range_end;
	if (mode == WRITE_PENDING || (form != SQL_TEXT && range_end.len == 0) ||
		store_validate_range(&request) != STORE_OK)
		return 0;
	store = sql_begin_read(true);
	(void) store_range(store, sql_caller(store), &request, false, preview_kv,
					   &preview, &info);
	sql_end_read(store);
	return preview.bytes;
}

/* The same after the write, which another one may have preceded */
static void
require_text_answer(WriteMode mode, SqlForm form, const Mvccpb__KeyValue *kv,
					int64 revision)
{
	if (form != SQL_TEXT)
		return;
	if (mode == WRITE_PENDING)
		require_text(kv);
	else if (!is_text(kv))
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errreason("result_lost"),
				 errmsg("request was carried out, but its result is lost"),
				 errdetail("A key or value before revision %lld is not text in the database encoding.",
						   (long long) revision),
				 errhint(BYTEA_HINT)));
}

/* put(key, value, lease, ignore_value, ignore_lease) */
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

	revision = sql_write(sql_call_mode(fcinfo),
						 sql_command(&put.base))->revision;
	PG_RETURN_INT64(sql_shown_revision(revision));
}
KEY_VALUE_FORMS(put)

/* swap(key, value, lease) */
static Datum
swap_form(FunctionCallInfo fcinfo, SqlForm key_form, SqlForm value_form)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Quorum__Result *result;
	const Mvccpb__KeyValue *previous;
	WriteMode	mode;

	sql_require_writable("swap");
	put.key = sql_arg_key(fcinfo, 0);
	put.value = sql_arg_value(fcinfo, 1, value_form);
	put.lease = sql_arg_int64(fcinfo, 2);
	put.prev_kv = true;

	mode = sql_call_mode(fcinfo);
	(void) preview_result(mode, key_form, put.key, bytes_of(NULL, 0));
	result = sql_write_row(mode, sql_command(&put.base), put.key, put.lease);
	previous = result->response_case == QUORUM__RESULT__RESPONSE_PUT ?
		result->put->prev_kv : NULL;
	if (previous == NULL)
		PG_RETURN_NULL();
	require_text_answer(mode, key_form, previous, result->revision);
	return sql_kv_datum(fcinfo, previous, key_form);
}
KEY_VALUE_FORMS(swap)

/* Put a key if one of its revisions is as expected; returns whether it was */
static bool
put_if(WriteMode mode, Etcdserverpb__Compare__CompareTarget target,
	   int64 revision, Etcdserverpb__PutRequest *put)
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
	return sql_write_row(mode, sql_command(&txn.base), put->key,
						 put->lease)->txn->succeeded;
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
	PG_RETURN_BOOL(put_if(sql_call_mode(fcinfo),
						  ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE, 0,
						  &put));
}
KEY_VALUE_FORMS(put_if_absent)

/*
 * cas(key, mod_revision, value, lease)
 *
 * Without a lease the key keeps its own, or a change of its value would keep
 * the key from ever expiring.
 */
static Datum
cas_form(FunctionCallInfo fcinfo, SqlForm key_form, SqlForm value_form)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	int64		mod_revision;

	sql_require_writable("cas");
	put.key = sql_arg_key(fcinfo, 0);
	sql_require_argument(fcinfo, 1, "mod_revision");
	put.value = sql_arg_value(fcinfo, 2, value_form);
	put.lease = sql_arg_int64(fcinfo, 3);
	mod_revision = sql_arg_count(fcinfo, 1, "mod_revision");
	put.ignore_lease = PG_ARGISNULL(3) && mod_revision != 0;
	PG_RETURN_BOOL(put_if(sql_call_mode(fcinfo),
						  ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD,
						  mod_revision, &put));
}
KEY_VALUE_FORMS(cas)

/* delete(key, range_end, prefix) */
SQL_FUNCTION(quorum_delete)
{
	Etcdserverpb__DeleteRangeRequest request =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	Quorum__Result *result;

	sql_require_writable("delete");
	sql_arg_range(fcinfo, 0, 1, &request.key, &request.range_end);
	result = sql_write(sql_call_mode(fcinfo), sql_command(&request.base));
	PG_RETURN_INT64(result->delete_range->deleted);
}

/*
 * Delete a range by a transaction that reads it first.  The raft worker leaves
 * that read to this process (deferred.c), so the values are not lost if they do
 * not fit into the shared memory.
 */
static Quorum__Result *
read_and_delete(WriteMode mode, Etcdserverpb__DeleteRangeRequest *request)
{
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Etcdserverpb__RequestOp read = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__RequestOp delete = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__RequestOp *ops[] = {&read, &delete};

	range.key = request->key;
	range.range_end = request->range_end;
	read.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	read.request_range = &range;
	delete.request_case =
		ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	delete.request_delete_range = request;
	txn.n_success = lengthof(ops);
	txn.success = ops;
	return sql_write(mode, sql_command(&txn.base));
}

/* delete_returning(key, range_end, prefix) */
static Datum
delete_returning_form(FunctionCallInfo fcinfo, SqlForm form)
{
	Etcdserverpb__DeleteRangeRequest request =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	SqlRowSink	sink;
	WriteMode	mode;
	Quorum__Result *result;
	Mvccpb__KeyValue **kvs;
	size_t		n;

	sql_require_writable("delete_returning");
	sql_sink_begin(&sink, fcinfo, form);
	sql_arg_range(fcinfo, 0, 1, &request.key, &request.range_end);
	mode = sql_call_mode(fcinfo);
	if (preview_result(mode, form, request.key, request.range_end) >
		MAX_SENT_BYTES && setting_max_txn_ops >= 2)
	{
		result = read_and_delete(mode, &request);
		kvs = result->txn->responses[0]->response_range->kvs;
		n = result->txn->responses[0]->response_range->n_kvs;
	}
	else
	{
		request.prev_kv = true;
		result = sql_write(mode, sql_command(&request.base));
		kvs = result->delete_range->prev_kvs;
		n = result->delete_range->n_prev_kvs;
	}
	for (size_t i = 0; i < n; i++)
		require_text_answer(mode, form, kvs[i], result->revision);
	for (size_t i = 0; i < n; i++)
		sql_sink_kv(kvs[i], &sink);
	sql_sink_end(&sink);
	return (Datum) 0;
}
KEY_FORMS(delete_returning)

/* last_commit_revision() */
SQL_FUNCTION(quorum_last_commit_revision)
{
	sql_require_member();
	pending_refuse_revision();
	if (pending_last_revision() == 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("no_revision"),
				 errmsg("this session has not committed a change of a key"),
				 errhint("quorum.revision() is at least as high as the revision of any commit.")));
	PG_RETURN_INT64(pending_last_revision());
}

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

	/* revision() - n, while the history is shorter than that */
	if (PG_GETARG_INT64(0) < 0 && PG_GETARG_INT64(0) > SQL_NO_REVISION)
		PG_RETURN_DATUM(PG_GETARG_DATUM(0));
	request.revision = sql_arg_count(fcinfo, 0, "revision");
	request.physical = sql_arg_bool(fcinfo, 1);
	(void) sql_execute(sql_command(&request.base));

	if (request.physical)
		wait_for_compaction(request.revision);
	PG_RETURN_INT64(request.revision);
}
