/*-------------------------------------------------------------------------
 *
 * lock.c
 *	  The service Lock: Lock and Unlock.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/locks/lock.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/locks/contend.h"
#include "gateway/services/services.h"
#include "store/store.h"

#include "v3lockpb.pb-c.h"

/* Contest.won */
static void
reply_locked(Call *call, const Contender *place, int64 revision)
{
	V3lockpb__LockResponse response = V3LOCKPB__LOCK_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	header_fill(&header, revision);
	response.header = &header;
	response.key = place->key;
	call_reply(call, &response.base);
}

static const Contest lock_contest = {
	.lost = "mutex: session is expired",
	.won = reply_locked
};

static void
lock_message(Call *call, const ProtobufCMessage *message)
{
	const V3lockpb__LockRequest *request =
		(const V3lockpb__LockRequest *) message;
	ProtobufCBinaryData no_value = {0, NULL};

	contend(call, &lock_contest, request->name, request->lease, no_value);
}

/* ReplyToResult */
static void
reply_unlocked(Call *call, Quorum__Result *result)
{
	request_reply_header(call, result->revision);
}

static void
unlock_message(Call *call, const ProtobufCMessage *message)
{
	const V3lockpb__UnlockRequest *request =
		(const V3lockpb__UnlockRequest *) message;
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__DeleteRangeRequest deletion =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;

	deletion.key = request->key;
	command.op_case = QUORUM__COMMAND__OP_DELETE_RANGE;
	command.delete_range = &deletion;
	if (contend_name_command(call, &command))
		request_execute(call, &command, reply_unlocked);
}

const Method lock_methods[] = {
	{
		.path = "/v3lockpb.Lock/Lock",
		.json_paths = {"/lock/lock"},
		.request = &v3lockpb__lock_request__descriptor,
		.response = &v3lockpb__lock_response__descriptor,
		.message = lock_message,
		.ended = contend_ended,
		.waits_for_others = true,
		.hides_codes = true
	},
	{
		.path = "/v3lockpb.Lock/Unlock",
		.json_paths = {"/lock/unlock"},
		.request = &v3lockpb__unlock_request__descriptor,
		.response = &v3lockpb__unlock_response__descriptor,
		.message = unlock_message,
		.ended = request_ended,
		.hides_codes = true
	},
	{.path = NULL}
};
