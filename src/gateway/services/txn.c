/*-------------------------------------------------------------------------
 *
 * txn.c
 *	  Transactions.
 *
 * A transaction that only reads is not proposed.  The gateway reads the store
 * itself, after a barrier unless every range is serializable, in slices like a
 * range (range.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/txn.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/kv.h"
#include "gateway/services/txn_finish.h"
#include "settings/settings.h"
#include "store/command.h"
#include "util/pbmem.h"

typedef struct TxnCall
{
	Request		base;
	TxnFinish  *finish;			/* reads what the worker has left; or NULL */
	/* The rest is for a transaction that only reads */
	Etcdserverpb__TxnRequest *request;	/* a copy in the call's memory */
	StoreTxnRead *read;			/* NULL before the first slice */
	KvBody		body;			/* the responses */
	KvBodyRange range;			/* the present response in the body */
} TxnCall;

/* ----------------------------------------------------------------
 *	The response
 * ----------------------------------------------------------------
 */

/* StoreTxnVisitor.begin */
static void
begin_range(void *arg)
{
	TxnCall    *txn = arg;

	(void) kv_body_open_range(&txn->body, store_txn_read_revision(txn->read),
							  &txn->range);
}

/* StoreKvVisit */
static bool
visit_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	return kv_body_add_kv(&((TxnCall *) arg)->body, kv);
}

/* StoreTxnVisitor.end */
static void
end_range(const StoreRangeInfo *info, void *arg)
{
	TxnCall    *txn = arg;

	kv_body_close_range(&txn->body, &txn->range, info);
}

/* Sends the response, of which the body contains everything but the header */
void
txn_reply(Call *call, int64 revision, bool succeeded, KvBody *body)
{
	uint8		head[HEADER_FIELD_MAX + 2];
	size_t		len = header_pack_field(revision, head);
	SharedBytes *bytes = kv_body_take(body);

	if (succeeded)
	{
		head[len++] = KV_TAG_SUCCEEDED;
		head[len++] = 1;
	}
	call_reply_packed(call, head, len, bytes);
	if (bytes != NULL)
		shared_bytes_release(bytes);
}

/* ----------------------------------------------------------------
 *	Reading
 * ----------------------------------------------------------------
 */

static StoreError
begin_read(Call *call, TxnCall *txn)
{
	StoreTxnVisitor visitor = {begin_range, visit_kv, end_range, txn};
	StoreCaller caller;
	StoreError	error = caller_of_call(call, &caller);
	MemoryContext old;

	if (error != STORE_OK)
		return error;
	old = MemoryContextSwitchTo(call->context);
	txn->read = store_txn_read_begin(&caller, txn->request, &visitor);
	MemoryContextSwitchTo(old);
	return STORE_OK;
}

/*
 * call_run_later(): reads a slice, and continues in the next turn if there is
 * more.
 */
static void
read_slice(Call *call, void *arg)
{
	TxnCall    *txn = call->state;
	StoreRangeState state = STORE_RANGE_MORE;
	StoreError	error = STORE_OK;
	bool		goes_on = true;

	if (txn->read == NULL)
		error = begin_read(call, txn);
	if (error == STORE_OK)
	{
		MemoryContext old = MemoryContextSwitchTo(call->context);

		error = store_txn_read_slice(txn->read, call_store(), KV_SLICE_USEC,
									 &state);
		MemoryContextSwitchTo(old);
	}
	if (error == STORE_OK && state == STORE_RANGE_MORE)
	{
		kv_body_claim_beside(&txn->body, store_txn_read_memory(txn->read));
		goes_on = kv_body_claim_slice(&txn->body);
	}
	if (error != STORE_OK)
		errors_finish(call, error);
	else if (kv_body_waits(&txn->body))
	{
		kv_body_drop(&txn->body);
		store_txn_read_end(txn->read);
		txn->read = NULL;
	}
	else if (txn->body.failed != NULL)
		errors_finish_with(call, txn->body.failed);
	else if (state == STORE_RANGE_DONE)
		txn_reply(call, store_txn_read_revision(txn->read),
				  store_txn_read_succeeded(txn->read), &txn->body);
	else if (goes_on)
	{
		if (state == STORE_RANGE_AGAIN)
			kv_body_drop(&txn->body);
		call_run_later(call, read_slice, NULL);
	}
}

static void
read_first_slice(Call *call)
{
	read_slice(call, NULL);
}

/* Copies a message into the call's memory, so that it outlives the handler */
ProtobufCMessage *
txn_keep_message(Call *call, const ProtobufCMessage *message)
{
	size_t		len;
	char	   *packed = pb_pack(message, &len);
	MemoryContext old = MemoryContextSwitchTo(call->context);
	ProtobufCMessage *copy = pb_unpack(message->descriptor, packed, len);

	MemoryContextSwitchTo(old);
	pfree(packed);
	if (copy == NULL)
		elog(ERROR, "could not copy a request");
	return copy;
}

static bool
ops_are_serializable(Etcdserverpb__RequestOp *const *ops, size_t nops)
{
	size_t		i;

	for (i = 0; i < nops; i++)
	{
		if (!ops[i]->request_range->serializable)
			return false;
	}
	return true;
}

static void
read_txn(Call *call, const Etcdserverpb__TxnRequest *request)
{
	TxnCall    *txn = call->state;

	call->only_reads = true;
	kv_body_init(&txn->body, call, STORE_MAX_RESULT_BYTES, read_slice);
	txn->request =
		(Etcdserverpb__TxnRequest *) txn_keep_message(call, &request->base);
	if (ops_are_serializable(request->success, request->n_success) &&
		ops_are_serializable(request->failure, request->n_failure))
		read_first_slice(call);
	else
		request_barrier(call, read_first_slice);
}

/* ----------------------------------------------------------------
 *	The method
 * ----------------------------------------------------------------
 */

static void
reply_result(Call *call, Quorum__Result *result)
{
	if (result->n_deferred > 0)
	{
		((TxnCall *) call->state)->finish = txn_finish_begin(call, result);
		return;
	}
	header_complete(result->txn->header);
	call_reply(call, &result->txn->base);
}

void
txn_message(Call *call, const ProtobufCMessage *message)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	StoreError	error;

	(void) request_new(call, sizeof(TxnCall));
	command.op_case = QUORUM__COMMAND__OP_TXN;
	command.txn = (Etcdserverpb__TxnRequest *) message;
	error = store_validate(&command, 0, setting_max_txn_ops);
	if (error != STORE_OK)
		errors_finish(call, error);
	else if (store_txn_is_read_only(command.txn))
		read_txn(call, command.txn);
	else
		request_execute(call, &command, reply_result);
}

/* Method.ended */
void
txn_ended(Call *call)
{
	TxnCall    *txn = call->state;

	if (txn == NULL)
		return;
	request_ended(call);
	if (txn->finish != NULL)
		txn_finish_end(txn->finish);
	if (txn->body.call != NULL)
		kv_body_drop(&txn->body);
}
