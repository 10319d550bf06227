/*-------------------------------------------------------------------------
 *
 * kv.c
 *	  The KV service: writes and compaction.
 *
 * The gateway checks of a write only what can be checked without the store's
 * state.  It then adds the caller's name to the command and proposes it.
 * Whether the command is permitted, and what it does, is decided by the state
 * machine when the command is applied.
 *
 * Range and RangeStream are in range.c, transactions in txn.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/kv.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/clock.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/kv.h"
#include "gateway/services/services.h"
#include "gateway/transport/timer.h"
#include "settings/settings.h"
#include "store/command.h"
#include "store/read/meta.h"

/*
 * A call of Compact that waits for physical compaction checks for its end
 * this often, in milliseconds.
 */
#define COMPACTION_POLL_MS		20

/*
 * Validates a command, except for its size, and executes it.
 */
static void
execute(Call *call, Quorum__Command *command, ReplyToResult reply)
{
	StoreError	error = store_validate(command, 0, setting_max_txn_ops);

	if (error != STORE_OK)
		errors_finish(call, error);
	else
		request_execute(call, command, reply);
}

/* ----------------------------------------------------------------
 *	Put, DeleteRange
 * ----------------------------------------------------------------
 */

static void
reply_put(Call *call, Quorum__Result *result)
{
	header_complete(result->put->header);
	call_reply(call, &result->put->base);
}

static void
put_message(Call *call, const ProtobufCMessage *message)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;

	command.op_case = QUORUM__COMMAND__OP_PUT;
	command.put = (Etcdserverpb__PutRequest *) message;
	execute(call, &command, reply_put);
}

static void
reply_delete_range(Call *call, Quorum__Result *result)
{
	header_complete(result->delete_range->header);
	call_reply(call, &result->delete_range->base);
}

static void
delete_range_message(Call *call, const ProtobufCMessage *message)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;

	command.op_case = QUORUM__COMMAND__OP_DELETE_RANGE;
	command.delete_range = (Etcdserverpb__DeleteRangeRequest *) message;
	execute(call, &command, reply_delete_range);
}

/* ----------------------------------------------------------------
 *	Compact
 * ----------------------------------------------------------------
 */

typedef struct CompactCall
{
	Request		request;
	Timer		timer;
	Call	   *call;
	int64		revision;		/* compact up to this revision */
	/* reply when this member has removed everything */
	bool		physical;
	int64		header_revision;
} CompactCall;

static void
reply_compaction(CompactCall *compact)
{
	Etcdserverpb__CompactionResponse response =
		ETCDSERVERPB__COMPACTION_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	header_fill(&header, compact->header_revision);
	response.header = &header;
	call_reply(compact->call, &response.base);
}

static void compaction_timer(Timer *timer);

/*
 * Replies if this member has removed everything that was compacted, else
 * checks again later.
 */
static void
look_at_compaction(Call *call, void *arg)
{
	CompactCall *compact = call->state;
	Quorum__StoreMeta *meta = store_read_meta(call_store());

	if (meta->compact_done_revision >= compact->revision)
		reply_compaction(compact);
	else
		timer_set(&compact->timer,
				  clock_plus_ms(gateway_now, COMPACTION_POLL_MS),
				  compaction_timer);
}

static void
compaction_timer(Timer *timer)
{
	CompactCall *compact = (CompactCall *) ((char *) timer -
											offsetof(CompactCall, timer));

	call_run_later(compact->call, look_at_compaction, NULL);
}

static void
compacted(Call *call, Quorum__Result *result)
{
	CompactCall *compact = call->state;

	compact->header_revision = result->revision;
	if (compact->physical)
		call_run_later(call, look_at_compaction, NULL);
	else
		reply_compaction(compact);
}

static void
compact_message(Call *call, const ProtobufCMessage *message)
{
	Etcdserverpb__CompactionRequest *request =
		(Etcdserverpb__CompactionRequest *) message;
	Quorum__Command command = QUORUM__COMMAND__INIT;
	CompactCall *compact = request_new(call, sizeof(CompactCall));

	compact->call = call;
	compact->revision = request->revision;
	compact->physical = request->physical;
	command.op_case = QUORUM__COMMAND__OP_COMPACTION;
	command.compaction = request;
	request_execute(call, &command, compacted);
}

static void
compact_ended(Call *call)
{
	CompactCall *compact = call->state;

	if (compact == NULL)
		return;
	timer_clear(&compact->timer);
	request_ended(call);
}

const Method kv_methods[] = {
	{
		.path = "/etcdserverpb.KV/Range",
		.json_paths = {"/kv/range"},
		.request = &etcdserverpb__range_request__descriptor,
		.response = &etcdserverpb__range_response__descriptor,
		.message = range_message,
		.ended = range_ended,
	},
	{
		.path = "/etcdserverpb.KV/RangeStream",
		.request = &etcdserverpb__range_request__descriptor,
		.response = &etcdserverpb__range_stream_response__descriptor,
		.server_streams = true,
		.message = range_stream_message,
		.drained = range_stream_drained,
		.ended = range_ended,
	},
	{
		.path = "/etcdserverpb.KV/Put",
		.json_paths = {"/kv/put"},
		.request = &etcdserverpb__put_request__descriptor,
		.response = &etcdserverpb__put_response__descriptor,
		.message = put_message,
		.ended = request_ended,
	},
	{
		.path = "/etcdserverpb.KV/DeleteRange",
		.json_paths = {"/kv/deleterange"},
		.request = &etcdserverpb__delete_range_request__descriptor,
		.response = &etcdserverpb__delete_range_response__descriptor,
		.message = delete_range_message,
		.ended = request_ended,
	},
	{
		.path = "/etcdserverpb.KV/Txn",
		.json_paths = {"/kv/txn"},
		.request = &etcdserverpb__txn_request__descriptor,
		.response = &etcdserverpb__txn_response__descriptor,
		.message = txn_message,
		.ended = txn_ended,
	},
	{
		.path = "/etcdserverpb.KV/Compact",
		.json_paths = {"/kv/compaction"},
		.request = &etcdserverpb__compaction_request__descriptor,
		.response = &etcdserverpb__compaction_response__descriptor,
		.message = compact_message,
		.ended = compact_ended,
	},
	{.path = NULL}
};
