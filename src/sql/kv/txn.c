/*-------------------------------------------------------------------------
 *
 * txn.c
 *	  SQL function txn(), an etcd transaction.
 *
 * A transaction compares keys and then executes one of two lists of
 * operations.  txn() has two forms.  One takes arrays of quorum.compare and
 * quorum.op, and returns the responses in a readable JSON form.  The other
 * takes and returns etcd's own JSON messages.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/kv/txn.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "json/jsonb_tree.h"
#include "json/pbjson.h"
#include "member/admission/seats.h"
#include "member/member.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/commit/guarded.h"
#include "sql/commit/pending.h"
#include "sql/kv/txn_responses.h"
#include "sql/prefixed.h"
#include "sql/request_limits.h"
#include "store/command.h"
#include "util/reason.h"

/*
 * What the ranges of a result may have.  The conversion to jsonb takes about
 * three times this memory, if each key counts as so many more bytes.
 */
#define MAX_RANGES_BYTES	((Size) 40 * 1024 * 1024)
#define BYTES_OF_KEY		1024

/* ----------------------------------------------------------------
 * Execution
 * ----------------------------------------------------------------
 */

/* Are all operations serializable reads?  They must all be ranges. */
static bool
all_serializable(Etcdserverpb__RequestOp *const *ops, size_t n)
{
	size_t		i;

	for (i = 0; i < n; i++)
	{
		if (!ops[i]->request_range->serializable)
			return false;
	}
	return true;
}

/*
 * Execute a transaction that only reads.
 *
 * It needs no log entry.  As in etcd, it also needs no read barrier if every
 * read in it is serializable.
 */
static Quorum__Result *
run_read_only(Quorum__Command *command, int64 snapshot)
{
	const Etcdserverpb__TxnRequest *request = command->txn;
	Quorum__Result *result;
	StoreError	error;
	Relation	store;
	bool		serializable;

	error = store_validate(command, setting_max_request_bytes,
						   setting_max_txn_ops);
	if (error != STORE_OK)
		sql_raise(error, 0, 0);

	serializable = request->n_success + request->n_failure > 0 &&
		all_serializable(request->success, request->n_success) &&
		all_serializable(request->failure, request->n_failure);
	store = guarded_begin_read(snapshot, serializable, -1);
	error = store_read_txn_at(store, sql_caller(store), request, snapshot,
							  &result);
	sql_end_read(store);
	guarded_check_read(snapshot,
					   error != STORE_OK ? error : (StoreError) result->error,
					   result->revision, result->compacted_revision);
	return result;
}

/*
 * Is a transaction that only reads a matter for pending.c?  It must see pending
 * writes.  And unless its mode says otherwise, its result must still hold at
 * the commit, even if nothing has been written yet.
 */
static bool
reads_pending(WriteMode mode)
{
	return pending_exist() || (mode == WRITE_PENDING && !XactReadOnly);
}

/* Note the ranges that a transaction has returned */
static void
note_ranges(const Etcdserverpb__TxnRequest *txn,
			const Etcdserverpb__TxnResponse *response, int64 revision)
{
	for (size_t i = 0; i < response->n_responses; i++)
	{
		const Etcdserverpb__RequestOp *op =
			(response->succeeded ? txn->success : txn->failure)[i];

		if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
			note_ranges(op->request_txn, response->responses[i]->response_txn,
						revision);
		if (op->request_case ==
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE &&
			op->request_range->revision <= 0)
			reads_note(op->request_range->key, op->request_range->range_end,
					   revision);
	}
}

static void refuse_no_revision(const Etcdserverpb__TxnRequest *txn);

static void
refuse_no_revision_in(Etcdserverpb__RequestOp *const *ops, size_t n)
{
	for (size_t i = 0; i < n; i++)
	{
		if (ops[i]->request_case ==
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
			refuse_no_revision(ops[i]->request_txn);
		if (ops[i]->request_case ==
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE)
			sql_refuse_no_revision(ops[i]->request_range->revision, "revision");
	}
}

/* Otherwise a loop that compares a pending key's revision would never end */
static void
refuse_no_revision(const Etcdserverpb__TxnRequest *txn)
{
	check_stack_depth();
	for (size_t i = 0; i < txn->n_compare; i++)
	{
		const Etcdserverpb__Compare *compare = txn->compare[i];

		if (compare->target_union_case ==
			ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION)
			sql_refuse_no_revision(compare->mod_revision, "mod_revision");
		if (compare->target_union_case ==
			ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION)
			sql_refuse_no_revision(compare->create_revision, "create_revision");
	}
	refuse_no_revision_in(txn->success, txn->n_success);
	refuse_no_revision_in(txn->failure, txn->n_failure);
}

/* Only the call of txn() reads the snapshot of its transaction */
static Quorum__Result *
read_txn(WriteMode mode, Quorum__Command *command, FunctionCallInfo fcinfo)
{
	const Etcdserverpb__TxnRequest *request = command->txn;
	int64		snapshot = fcinfo != NULL ? snapshot_revision_for(fcinfo) : 0;
	Quorum__Result *result = reads_pending(mode) ?
		pending_execute(mode, command, snapshot) :
		run_read_only(command, snapshot);

	for (size_t i = 0; i < request->n_compare; i++)
		reads_note(request->compare[i]->key, request->compare[i]->range_end,
				   result->revision);
	note_ranges(request, result->txn, result->revision);
	snapshot_keep(result->revision);
	snapshot_verify();
	return result;
}

static Quorum__Result *
run_txn(WriteMode mode, Etcdserverpb__TxnRequest *request,
		FunctionCallInfo fcinfo)
{
	Quorum__Command *command = sql_command(&request->base);
	Quorum__Result *result;

	refuse_no_revision(request);
	if (store_txn_is_read_only(request))
	{
		if (fcinfo != NULL)
			seats_watch_read();
		return read_txn(mode, command, fcinfo);
	}
	sql_require_writable("txn");
	result = sql_write(mode, command);
	/* a trial has its own conditions; a statement only looks for duplicates */
	if (mode != WRITE_PENDING && !reads_in_statement())
		note_ranges(request, result->txn, result->revision);
	return result;
}

/* The request has the keys of the session, and so has the response */
static Quorum__Result *
run_with_prefix(WriteMode mode, Etcdserverpb__TxnRequest *request,
				FunctionCallInfo fcinfo)
{
	ProtobufCBinaryData prefix = prefix_current();
	Quorum__Result *result;

	if (prefix.len > 0)
		prefix_add_to_txn(prefix, request);
	timed_call_note_request(&request->base);
	result = run_txn(mode, request, fcinfo);
	if (prefix.len > 0)
		prefix_remove_from_txn(prefix, result->txn);
	return result;
}

Quorum__Result *
sql_run_txn(WriteMode mode, Etcdserverpb__TxnRequest *request)
{
	return run_with_prefix(mode, request, NULL);
}

/* ----------------------------------------------------------------
 * The memory for results
 * ----------------------------------------------------------------
 */

/* Previous values do not count: unlike a range, they cannot be read again */
static Size
bytes_of_ranges(const Etcdserverpb__TxnResponse *response)
{
	Size		bytes = 0;

	for (size_t i = 0; i < response->n_responses; i++)
	{
		const Etcdserverpb__ResponseOp *op = response->responses[i];

		if (op->response_case ==
			ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN)
			bytes += bytes_of_ranges(op->response_txn);
		if (op->response_case !=
			ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE)
			continue;
		for (size_t j = 0; j < op->response_range->n_kvs; j++)
			bytes += BYTES_OF_KEY + op->response_range->kvs[j]->key.len +
				op->response_range->kvs[j]->value.len;
	}
	return bytes;
}

static void
check_result_size(const Quorum__Result *result)
{
	bool		carried_out = result->changed && result->revision > 0;
	char	   *limit;

	if (bytes_of_ranges(result->txn) <= MAX_RANGES_BYTES)
		return;
	limit = psprintf("The ranges of txn() may return %zu bytes, and each key counts %d more.",
					 MAX_RANGES_BYTES, BYTES_OF_KEY);
	if (carried_out)
		sql_raise_because(STORE_DONE_RESULT_TOO_LARGE,
						  psprintf("The revision after the request is %lld.  %s",
								   (long long) result->revision, limit));
	sql_raise_because(STORE_RESULT_TOO_LARGE, limit);
}

/*
 * Run a transaction of txn().  Its result is in a new current memory context,
 * which make_jsonb() ends.
 */
static Quorum__Result *
run_for_json(FunctionCallInfo fcinfo, Etcdserverpb__TxnRequest *request)
{
	Quorum__Result *result;

	MemoryContextSwitchTo(AllocSetContextCreate(CurrentMemoryContext,
												"pg_quorum txn result",
												ALLOCSET_DEFAULT_SIZES));
	result = run_with_prefix(sql_call_mode(fcinfo), request, fcinfo);
	check_result_size(result);
	return result;
}

/* Convert a tree that was made of that result */
static Datum
make_jsonb(JsonbValue tree)
{
	MemoryContext work = MemoryContextSwitchTo(
		MemoryContextGetParent(CurrentMemoryContext));
	Jsonb	   *jsonb = JsonbValueToJsonb(&tree);

	MemoryContextDelete(work);
	return JsonbPGetDatum(jsonb);
}

/* txn(compare, success, failure) returns (succeeded, revision, responses) */
COUNTED_FUNCTION(quorum_txn)
{
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	Quorum__Result *result;
	SqlRow		row = {0};
	Datum		responses;
	Datum		tuple;

	sql_arg_txn(fcinfo, 0, &request);
	if (proxy_is_on())
		return proxy_call(fcinfo, store_txn_is_read_only(&request));
	result = run_for_json(fcinfo, &request);
	row_add(&row, BoolGetDatum(result->txn->succeeded));
	row_add(&row, Int64GetDatum(sql_shown_revision(result->revision)));
	responses = make_jsonb(txn_responses(&request, result->txn));
	row_add(&row, responses);
	tuple = row_result(fcinfo, &row);
	pfree(DatumGetPointer(responses));
	return tuple;
}

/* ----------------------------------------------------------------
 *	etcd's JSON
 * ----------------------------------------------------------------
 */

static void
show_revisions_of(Mvccpb__KeyValue *const *kvs, size_t n)
{
	for (size_t i = 0; i < n && kvs[i] != NULL; i++)
	{
		kvs[i]->create_revision = sql_shown_revision(kvs[i]->create_revision);
		kvs[i]->mod_revision = sql_shown_revision(kvs[i]->mod_revision);
	}
}

/* etcd's JSON would leave out the revision 0 of a pending write */
static void
show_revisions(const Etcdserverpb__TxnResponse *response)
{
	for (size_t i = 0; i < response->n_responses; i++)
	{
		const Etcdserverpb__ResponseOp *op = response->responses[i];

		switch (op->response_case)
		{
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE:
				show_revisions_of(op->response_range->kvs,
								  op->response_range->n_kvs);
				break;
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT:
				show_revisions_of(&op->response_put->prev_kv, 1);
				break;
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE:
				show_revisions_of(op->response_delete_range->prev_kvs,
								  op->response_delete_range->n_prev_kvs);
				break;
			case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN:
				show_revisions(op->response_txn);
				break;
			default:
				break;
		}
	}
}

/* txn(request jsonb) returns jsonb */
COUNTED_FUNCTION(quorum_txn_json)
{
	Etcdserverpb__ResponseHeader header = ETCDSERVERPB__RESPONSE_HEADER__INIT;
	Etcdserverpb__TxnRequest *request;
	Quorum__Result *result;
	ProtobufCBinaryData packed;
	MemberStatus status;

	sql_require_argument(fcinfo, 0, "request");
	packed = pbjson_pack_jsonb(&etcdserverpb__txn_request__descriptor,
							   PG_GETARG_JSONB_P(0), PBJSON_WIRE);
	request = sql_unpack_request(&etcdserverpb__txn_request__descriptor,
								 packed);
	if (proxy_is_on())
		return proxy_call(fcinfo, store_txn_is_read_only(request));
	result = run_for_json(fcinfo, request);

	member_get_status(&status);
	header.cluster_id = status.cluster_id;
	header.member_id = status.member_id;
	header.raft_term = status.term;
	header.revision = sql_shown_revision(result->revision);
	show_revisions(result->txn);
	result->txn->header = &header;
	return make_jsonb(jsonb_tree_of_message(&result->txn->base));
}
