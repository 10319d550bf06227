/*-------------------------------------------------------------------------
 *
 * range.c
 *	  Range and RangeStream.
 *
 * Keys are packed into the response while they are read, so the result is in
 * memory only once.  Long ranges are read in slices, one in each turn of the
 * event loop, all at the same revision.
 *
 * RangeStream stops reading while its client does not read.  The header and
 * the totals are in the last chunk, together with the last keys: a client may
 * stop reading as soon as it has as many keys as it asked for.  So a chunk
 * that is full is sent only when there is another key.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/range.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "util/clock.h"
#include "util/fault.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/kv.h"
#include "gateway/services/kv_body.h"
#include "member/shmem/stats.h"
#include "settings/settings.h"
#include "store/command.h"

/* Largest response; gRPC clients cannot take more than twice as much */
#define RESPONSE_MAX_BYTES		((size_t) 1024 * 1024 * 1024)

/* Number of keys in the first chunk of a stream, as in etcd */
#define FIRST_CHUNK_KEYS		10

/* Tags: field number and wire type */
#define TAG_RANGE_RESPONSE		0x0a	/* RangeStreamResponse.range_response */

static const CallError no_such_stream =
{GRPC_UNIMPLEMENTED,
	"etcdserver: range stream supports no sort order and no filter"};

typedef struct RangeCall
{
	Request		base;
	Call	   *call;
	/* its byte strings are copies in the call's memory */
	Etcdserverpb__RangeRequest request;
	bool		streams;
	StoreRangeRead *read;		/* NULL before the first slice */
	ClockTime	took;			/* time spent reading */

	/* The response without its header, or the current chunk of a stream */
	KvBody		body;

	int64		chunk_keys;		/* number of keys that make a full chunk */
	int64		keys;			/* number of keys in the current chunk */
	int64		all_keys;		/* and in all chunks so far */
} RangeCall;

/* ----------------------------------------------------------------
 *	Sending
 * ----------------------------------------------------------------
 */

static void
fail(RangeCall *range, const CallError *error)
{
	stats_observe(HISTOGRAM_RANGE_FAILED, range->took);
	kv_body_drop(&range->body);
	errors_finish_with(range->call, error);
}

/*
 * Sends what has been read as a chunk of the stream.  The last chunk has the
 * header.
 */
static void
send_chunk(RangeCall *range, bool last)
{
	uint8		head[FIELD_HEAD_MAX + HEADER_FIELD_MAX];
	uint8		header[HEADER_FIELD_MAX];
	size_t		header_len = 0;
	size_t		n;
	SharedBytes *body;

	if (last)
		header_len = header_pack_field(store_range_info(range->read)->revision,
									   header);
	body = kv_body_take(&range->body);
	head[0] = TAG_RANGE_RESPONSE;
	n = 1 + varint_put(head + 1, header_len + (body != NULL ? body->len : 0));
	memcpy(head + n, header, header_len);
	call_send_packed(range->call, head, n + header_len, body);
	if (body != NULL)
		shared_bytes_release(body);
	range->keys = 0;
}

static bool
chunk_is_full(const RangeCall *range)
{
	return range->keys >= range->chunk_keys ||
		range->body.used >= (size_t) setting_max_request_bytes;
}

/*
 * Sends a full chunk.  Doubles or halves the number of keys in the next one,
 * so that the size of a chunk approaches the largest request size.
 */
static void
turn_chunk(RangeCall *range)
{
	size_t		bytes = range->body.used;

	send_chunk(range, false);
	if (bytes > (size_t) setting_max_request_bytes)
		range->chunk_keys = Max(range->chunk_keys / 2, 1);
	else if (bytes < (size_t) setting_max_request_bytes / 2)
		range->chunk_keys *= 2;
}

/*
 * While memory is short, a chunk does not wait until it is full.  So a stream
 * that pauses holds only what its client can take away.
 */
static void
send_chunk_early(RangeCall *range)
{
	bool		has_last_key = range->all_keys == range->request.limit;

	if (range->body.used >= SHORT_BYTES && !has_last_key && memory_is_short())
		send_chunk(range, false);
}

static void
finish(RangeCall *range)
{
	uint8		head[HEADER_FIELD_MAX];
	size_t		head_len;
	SharedBytes *body;

	stats_observe(HISTOGRAM_RANGE, range->took);
	if (range->streams)
	{
		send_chunk(range, true);
		call_finish(range->call, GRPC_OK, NULL);
		return;
	}
	head_len = header_pack_field(store_range_info(range->read)->revision, head);
	body = kv_body_take(&range->body);
	call_reply_packed(range->call, head, head_len, body);
	shared_bytes_release(body);
}

/* ----------------------------------------------------------------
 *	Reading
 * ----------------------------------------------------------------
 */

/* StoreKvVisit */
static bool
visit_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	RangeCall  *range = arg;

	if (range->streams && chunk_is_full(range))
		turn_chunk(range);
	if (!kv_body_add_kv(&range->body, kv))
		return false;
	if (!range->streams)
		return true;
	range->keys++;
	range->all_keys++;
	send_chunk_early(range);
	return !call_is_congested(range->call);
}

/*
 * Reads a slice, and continues in the next turn if there is more.
 */
static void
read_slice(Call *call, void *arg)
{
	RangeCall  *range = call->state;
	ClockTime	began = clock_now();
	StoreRangeState state;
	StoreError	error = STORE_OK;
	bool		goes_on = true;

	if (range->streams && call_is_congested(call))
	{
		send_chunk_early(range);
		return;					/* range_stream_drained() continues */
	}
	if (unlikely(range->request.sort_order != 0) && FAULT_WANTED("endless_sorts"))
	{
		if (kv_body_claim_slice(&range->body))
			call_run_later(call, read_slice, NULL);
		return;
	}
	if (range->read == NULL)
	{
		StoreCaller caller;

		error = caller_of_call(call, &caller);
		if (error == STORE_OK)
		{
			MemoryContext old = MemoryContextSwitchTo(call->context);

			/* the console pages through ranges, and never needs their size */
			range->read = store_range_begin(&caller, &range->request,
											!call->for_console,
											!range->streams);
			MemoryContextSwitchTo(old);
		}
	}
	if (error == STORE_OK)
		error = store_range_slice(range->read, call_store(), KV_SLICE_USEC,
								  visit_kv, range, &state);
	range->took += clock_now() - began;
	if (error != STORE_OK)
	{
		fail(range, errors_of_store(error));
		return;
	}
	if (range->body.failed == NULL &&
		store_range_memory(range->read) > RESPONSE_MAX_BYTES)
		range->body.failed = errors_of_store(STORE_RESULT_TOO_LARGE);
	if (state == STORE_RANGE_DONE)
		(void) kv_body_add_totals(&range->body, store_range_info(range->read));
	else if (state == STORE_RANGE_MORE)
	{
		kv_body_claim_beside(&range->body, store_range_memory(range->read));
		goes_on = kv_body_claim_slice(&range->body);
	}
	if (kv_body_waits(&range->body))
	{
		kv_body_drop(&range->body);
		store_range_end(range->read);
		range->read = NULL;
		return;
	}
	if (range->body.failed != NULL)
	{
		fail(range, range->body.failed);
		return;
	}

	switch (state)
	{
		case STORE_RANGE_DONE:
			finish(range);
			break;
		case STORE_RANGE_AGAIN:
			kv_body_drop(&range->body);
			call_run_later(call, read_slice, NULL);
			break;
		case STORE_RANGE_MORE:
			if (goes_on)
				call_run_later(call, read_slice, NULL);
			break;
	}
}

/* In a flood of long ranges, the first slices alone would take all the time */
static void
read_first_slice(Call *call)
{
	RangeCall  *range = call->state;

	if (range->request.range_end.len == 0 || !call_is_crowded(call) ||
		kv_body_claim_slice(&range->body))
		read_slice(call, NULL);
	else
		kv_body_drop(&range->body);
}

static void
begin(Call *call, const Etcdserverpb__RangeRequest *request, bool streams)
{
	RangeCall  *range = request_new(call, sizeof(RangeCall));

	range->call = call;
	kv_body_init(&range->body, call, RESPONSE_MAX_BYTES,
				 streams ? NULL : read_slice);
	range->streams = streams;
	range->chunk_keys = FIRST_CHUNK_KEYS;
	range->request = *request;
	range->request.base.n_unknown_fields = 0;
	range->request.base.unknown_fields = NULL;
	range->request.key = bytes_copy_in(call->context, request->key);
	range->request.range_end = bytes_copy_in(call->context,
											 request->range_end);
	if (request->serializable)
		read_first_slice(call);
	else
		request_barrier(call, read_first_slice);
}

void
range_message(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__RangeRequest *request =
		(const Etcdserverpb__RangeRequest *) message;
	StoreError	error = store_validate_range(request);

	if (error != STORE_OK)
		errors_finish(call, error);
	else
		begin(call, request, false);
}

void
range_stream_message(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__RangeRequest *request =
		(const Etcdserverpb__RangeRequest *) message;
	StoreError	error = store_validate_range(request);

	if (error != STORE_OK)
		errors_finish(call, error);
	else if (request->sort_target !=
			 ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY ||
			 request->sort_order ==
			 ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND ||
			 request->min_mod_revision != 0 || request->max_mod_revision != 0 ||
			 request->min_create_revision != 0 ||
			 request->max_create_revision != 0)
		errors_finish_with(call, &no_such_stream);
	else
		begin(call, request, true);
}

/* Method.drained: the client has read what was queued; continue reading */
void
range_stream_drained(Call *call)
{
	RangeCall  *range = call->state;

	if (range != NULL && range->base.pending == NULL)
		read_slice(call, NULL);
}

/* Method.ended */
void
range_ended(Call *call)
{
	RangeCall  *range = call->state;

	if (range == NULL)
		return;
	request_ended(call);
	kv_body_drop(&range->body);
}
