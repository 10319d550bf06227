/*-------------------------------------------------------------------------
 *
 * txn_finish.c
 *	  The ranges of a transaction that the raft worker has not read.
 *
 * If a transaction writes, and its ranges are large, the raft worker leaves
 * them to the process that waits for the result (src/store/read/deferred.c).  The
 * gateway reads them in slices like any long range, and packs the response
 * meanwhile.  Responses of nested transactions are messages within messages,
 * so the levels that are not complete yet are on a stack.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/txn_finish.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/clock.h"
#include "util/fault.h"
#include "gateway/call/errors.h"
#include "gateway/services/kv.h"
#include "gateway/services/txn_finish.h"
#include "store/read/meta.h"

/* Tags: field number and wire type */
#define TAG_RESPONSE_TXN		0x22	/* ResponseOp.response_txn */
#define TAG_HEADER				0x0a	/* TxnResponse.header */

/* A transaction whose responses are being packed */
typedef struct TxnLevel
{
	const Etcdserverpb__TxnResponse *response;
	size_t		next;			/* position in its responses */
	size_t		op_start;		/* in the body; not for the outermost one */
	size_t		txn_start;
} TxnLevel;

struct TxnFinish
{
	const Quorum__Result *result;	/* a copy in the call's memory */
	size_t		next;			/* position in result->deferred */
	pairingheap_node hold;		/* in "holds" */
	KvBody		body;			/* the responses */
	StoreRangeRead *read;		/* the present range, or NULL */
	KvBodyRange range;
	TxnLevel   *levels;
	int			depth;
	int			max_depth;
};

static int64
history_of(const pairingheap_node *node)
{
	return pairingheap_const_container(TxnFinish, hold,
									   node)->result->deferred_history;
}

/* A pairing heap returns its greatest element first */
static int
compare_holds(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	return (history_of(a) < history_of(b)) - (history_of(a) > history_of(b));
}

static pairingheap holds = {.ph_compare = compare_holds};

/* Have compaction keep what the oldest result needs */
static void
publish_holds(void)
{
	member_calls_hold_history(pairingheap_is_empty(&holds) ? 0 :
							  history_of(pairingheap_first(&holds)));
}

/* StoreKvVisit */
static bool
visit_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	return kv_body_add_kv(&((TxnFinish *) arg)->body, kv);
}

static void
begin_range(TxnFinish *finish)
{
	const Quorum__DeferredRange *deferred;

	if (finish->next == finish->result->n_deferred)
		elog(ERROR, "result of a transaction lacks a range");
	deferred = finish->result->deferred[finish->next++];
	finish->read = store_range_begin_deferred(deferred);
	(void) kv_body_open_range(&finish->body, deferred->header_revision,
							  &finish->range);
}

static void
read_range(TxnFinish *finish)
{
	StoreRangeState state;

	/* cannot fail: see store_range_begin_deferred() */
	(void) store_range_slice(finish->read, call_store(), KV_SLICE_USEC,
							 visit_kv, finish, &state);
	if (finish->body.failed != NULL)
		return;
	if (store_range_memory(finish->read) / 2 > finish->body.max)
		finish->body.failed = errors_of_store(STORE_DONE_RESULT_TOO_LARGE);
	if (state != STORE_RANGE_DONE)
	{
		kv_body_claim_beside(&finish->body, store_range_memory(finish->read));
		return;
	}
	kv_body_close_range(&finish->body, &finish->range,
						store_range_info(finish->read));
	store_range_end(finish->read);
	finish->read = NULL;
}

static void
enter_txn(TxnFinish *finish, const Etcdserverpb__TxnResponse *response)
{
	static const uint8 empty_header[] = {TAG_HEADER, 0};
	static const uint8 succeeded[] = {KV_TAG_SUCCEEDED, 1};
	TxnLevel   *level;

	if (finish->depth == finish->max_depth)
	{
		finish->max_depth *= 2;
		finish->levels = repalloc(finish->levels,
								  finish->max_depth * sizeof(TxnLevel));
	}
	level = &finish->levels[finish->depth++];
	memset(level, 0, sizeof(*level));
	level->response = response;
	if (finish->depth == 1)
		return;
	(void) (kv_body_open(&finish->body, KV_TAG_RESPONSES, &level->op_start) &&
			kv_body_open(&finish->body, TAG_RESPONSE_TXN, &level->txn_start) &&
			kv_body_add(&finish->body, empty_header, sizeof(empty_header)) &&
			(!response->succeeded ||
			 kv_body_add(&finish->body, succeeded, sizeof(succeeded))));
}

static void
leave_txn(TxnFinish *finish)
{
	TxnLevel   *level = &finish->levels[--finish->depth];

	if (finish->depth == 0)
		return;
	kv_body_close(&finish->body, level->txn_start);
	kv_body_close(&finish->body, level->op_start);
}

/* Pack the next response, or begin to read it */
static void
next_response(TxnFinish *finish)
{
	TxnLevel   *level = &finish->levels[finish->depth - 1];
	const Etcdserverpb__ResponseOp *op;

	if (level->next == level->response->n_responses)
	{
		leave_txn(finish);
		return;
	}
	op = level->response->responses[level->next++];
	if (op->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN)
		enter_txn(finish, op->response_txn);
	else if (store_range_is_deferred(op))
		begin_range(finish);
	else
		(void) kv_body_add_message(&finish->body, KV_TAG_RESPONSES, &op->base);
}

/* Forget all that was packed.  The history stays held, so it can be read anew */
static void
drop_responses(TxnFinish *finish)
{
	kv_body_drop(&finish->body);
	if (finish->read != NULL)
		store_range_end(finish->read);
	finish->read = NULL;
	finish->next = 0;
	finish->depth = 0;
	enter_txn(finish, finish->result->txn);
}

/*
 * call_run_later(): reads for the time of a slice, and continues in the next
 * turn if there is more.
 */
static void
finish_slice(Call *call, void *arg)
{
	TxnFinish  *finish = arg;
	ClockTime	end = clock_now() + KV_SLICE_USEC;
	MemoryContext old;

	if (FAULT_WANTED("deferred_calls"))
	{
		call_run_later(call, finish_slice, finish);
		return;
	}
	old = MemoryContextSwitchTo(call->context);
	do
	{
		if (finish->read != NULL)
			read_range(finish);
		else
			next_response(finish);
	} while (finish->depth > 0 && finish->body.failed == NULL &&
			 clock_now() < end);
	MemoryContextSwitchTo(old);

	if (finish->depth > 0 && kv_body_claim_slice(&finish->body))
		call_run_later(call, finish_slice, finish);
	else if (kv_body_waits(&finish->body))
		drop_responses(finish);
	else if (finish->body.failed != NULL)
		/* whatever the reason: the transaction was carried out */
		errors_finish(call, STORE_DONE_RESULT_TOO_LARGE);
	else if (finish->depth > 0)
		return;					/* start_over() continues */
	else if (store_generation(call_store()) != finish->result->deferred_generation)
		errors_finish_outcome(call, MEMBER_CALL_NO_RESULT);
	else
		txn_reply(call, finish->result->txn->header->revision,
				  finish->result->txn->succeeded, &finish->body);
}

/* KvBody.start_over */
static void
start_over(Call *call, void *body)
{
	finish_slice(call, (char *) body - offsetof(TxnFinish, body));
}

TxnFinish *
txn_finish_begin(Call *call, const Quorum__Result *result)
{
	MemoryContext old = MemoryContextSwitchTo(call->context);
	TxnFinish  *finish = palloc0(sizeof(TxnFinish));

	finish->result =
		(const Quorum__Result *) txn_keep_message(call, &result->base);
	call->has_written = true;
	kv_body_init(&finish->body, call, STORE_MAX_RESULT_BYTES, start_over);
	finish->max_depth = 4;
	finish->levels = palloc(finish->max_depth * sizeof(TxnLevel));
	enter_txn(finish, finish->result->txn);
	MemoryContextSwitchTo(old);

	pairingheap_add(&holds, &finish->hold);
	publish_holds();
	call_run_later(call, finish_slice, finish);
	return finish;
}

void
txn_finish_end(TxnFinish *finish)
{
	pairingheap_remove(&holds, &finish->hold);
	publish_holds();
	kv_body_drop(&finish->body);
}
