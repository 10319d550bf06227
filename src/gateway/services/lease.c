/*-------------------------------------------------------------------------
 *
 * lease.c
 *	  The Lease service: LeaseGrant, LeaseRevoke and LeaseTimeToLive.
 *
 * Grants and revocations are commands in the log.  Only the leader knows how
 * long a lease still has to live, so LeaseTimeToLive asks the leader.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "gateway/call/caller.h"
#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/kv_body.h"
#include "gateway/services/lease.h"
#include "gateway/services/services.h"
#include "member/leases/lease_wire.h"
#include "settings/settings.h"
#include "store/command.h"
#include "store/leases/lease_read.h"

/*
 * If there is no leader, etcd says so for requests about leases.  For other
 * requests it says that they timed out.
 */
const CallError *
lease_error(MemberCallOutcome outcome)
{
	/* the leader answered, but the answer has the wrong length */
	if (outcome == MEMBER_CALL_DONE)
		return errors_of_sqlstate(ERRCODE_PROTOCOL_VIOLATION);
	if (outcome == MEMBER_CALL_NO_LEADER)
		return &error_no_leader;
	return errors_of_outcome(outcome);
}

/* ----------------------------------------------------------------
 *	LeaseGrant, LeaseRevoke
 * ----------------------------------------------------------------
 */

static void
reply_grant(Call *call, Quorum__Result *result)
{
	header_complete(result->lease_grant->header);
	call_reply(call, &result->lease_grant->base);
}

static void
grant_message(Call *call, const ProtobufCMessage *message)
{
	Etcdserverpb__LeaseGrantRequest grant =
		*(const Etcdserverpb__LeaseGrantRequest *) message;
	Quorum__Command command = QUORUM__COMMAND__INIT;
	StoreError	error;

	if (grant.id == 0)
		grant.id = member_new_lease_id();
	grant.ttl = Max(grant.ttl, member_min_lease_ttl());
	command.op_case = QUORUM__COMMAND__OP_LEASE_GRANT;
	command.lease_grant = &grant;
	error = caller_require_user(call);
	if (error == STORE_OK)
		error = store_validate(&command, 0, 0);
	if (error != STORE_OK)
		errors_finish(call, error);
	else
		request_execute(call, &command, reply_grant);
}

static void
reply_revoke(Call *call, Quorum__Result *result)
{
	Etcdserverpb__LeaseRevokeResponse response =
		ETCDSERVERPB__LEASE_REVOKE_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	header_fill(&header, result->revision);
	response.header = &header;
	call_reply(call, &response.base);
}

static void
revoke_message(Call *call, const ProtobufCMessage *message)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;

	command.op_case = QUORUM__COMMAND__OP_LEASE_REVOKE;
	command.lease_revoke = (Etcdserverpb__LeaseRevokeRequest *) message;
	request_execute(call, &command, reply_revoke);
}

/* ----------------------------------------------------------------
 *	LeaseTimeToLive
 * ----------------------------------------------------------------
 */

/* Number of keys that are read in one turn */
#define KEYS_A_SLICE			1024

#define KEYS_MAX_BYTES			((size_t) 1024 * 1024 * 1024)

/* Tags of LeaseTimeToLiveResponse: field number and wire type */
#define TAG_TTL_ID				0x10
#define TAG_TTL					0x18
#define TAG_GRANTED_TTL			0x20
#define TAG_KEYS				0x2a

typedef struct TimeToLive
{
	Request		request;
	int64		id;
	KvBody		body;			/* the keys, as the response has them */
	int			read;			/* number of keys read in this turn */
	char		last[STORE_MAX_KEY_BYTES];	/* the key that was read last */
	uint32		last_len;
} TimeToLive;

static size_t
put_number(uint8 *bytes, uint8 tag, int64 value)
{
	if (value == 0)
		return 0;
	bytes[0] = tag;
	return 1 + varint_put(bytes + 1, (uint64) value);
}

/* MemberCallDone: the leader has told the remaining time */
static void
reply_time_to_live(MemberCallOutcome outcome, Quorum__Result *result,
				   const char *answer, uint32 len, void *arg)
{
	Call	   *call = arg;
	TimeToLive *ttl = call->state;
	uint8		head[HEADER_FIELD_MAX + 3 * FIELD_HEAD_MAX];
	size_t		head_len;
	SharedBytes *body;
	int64		remaining_ms;

	ttl->request.pending = NULL;
	if (outcome != MEMBER_CALL_DONE || len != 2 * sizeof(int64))
	{
		errors_finish_with(call, lease_error(outcome));
		return;
	}
	head_len = header_pack_field(header_revision(), head);
	head_len += put_number(head + head_len, TAG_TTL_ID, ttl->id);
	remaining_ms = lease_get_word(answer, 0);
	if (remaining_ms < 0)
	{
		/* there is no such lease */
		head_len += put_number(head + head_len, TAG_TTL, -1);
		kv_body_drop(&ttl->body);
	}
	else
	{
		head_len += put_number(head + head_len, TAG_TTL, remaining_ms / 1000);
		head_len += put_number(head + head_len, TAG_GRANTED_TTL,
							   lease_get_word(answer, 1));
	}
	body = kv_body_take(&ttl->body);
	call_reply_packed(call, head, head_len, body);
	if (body != NULL)
		shared_bytes_release(body);
}

static void
ask_time_to_live(Call *call)
{
	TimeToLive *ttl = call->state;
	char		question[sizeof(int64)];

	kv_body_finish(&ttl->body);
	lease_put_word(question, 0, ttl->id);
	ttl->request.pending =
		member_call_ask_leader(gateway_requests, REQUEST_CLIENT(call),
							   QUESTION_LEASE_TTL, question, sizeof(question),
							   -1, reply_time_to_live, call);
}

/* StoreKeyVisit */
static bool
add_key(const char *key, uint32 key_len, void *arg)
{
	TimeToLive *ttl = arg;
	uint8		head[FIELD_HEAD_MAX] = {TAG_KEYS};

	if (!kv_body_add(&ttl->body, head, 1 + varint_put(head + 1, key_len)) ||
		!kv_body_add(&ttl->body, key, key_len))
		return false;
	memcpy(ttl->last, key, key_len);
	ttl->last_len = key_len;
	return ++ttl->read < KEYS_A_SLICE;
}

/*
 * call_run_later(): reads a slice of the lease's keys, after a barrier.  The
 * caller must have permission to read them.
 */
static void
collect_keys(Call *call, void *arg)
{
	TimeToLive *ttl = call->state;
	StoreCaller caller;
	StoreError	error = caller_of_call(call, &caller);

	ttl->read = 0;
	if (error == STORE_OK)
		error = store_lease_keys_after(call_store(), &caller, ttl->id,
									   ttl->last, ttl->last_len, add_key, ttl);
	if (error != STORE_OK)
		errors_finish(call, error);
	else if (kv_body_waits(&ttl->body))
	{
		kv_body_drop(&ttl->body);
		ttl->last_len = 0;
	}
	else if (ttl->body.failed != NULL)
		errors_finish_with(call, ttl->body.failed);
	else if (ttl->read == KEYS_A_SLICE)
		call_run_later(call, collect_keys, NULL);
	else
		ask_time_to_live(call);
}

/* MemberCallDone */
static void
keys_barrier_passed(MemberCallOutcome outcome, Quorum__Result *result,
					const char *answer, uint32 len, void *arg)
{
	Call	   *call = arg;
	TimeToLive *ttl = call->state;

	ttl->request.pending = NULL;
	if (outcome == MEMBER_CALL_DONE)
		call_run_later(call, collect_keys, NULL);
	else
		errors_finish_with(call, lease_error(outcome));
}

static void
time_to_live_message(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__LeaseTimeToLiveRequest *request =
	(const Etcdserverpb__LeaseTimeToLiveRequest *) message;
	StoreError	error = caller_require_user(call);
	TimeToLive *ttl;

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	ttl = request_new(call, sizeof(TimeToLive));
	ttl->id = request->id;
	kv_body_init(&ttl->body, call, KEYS_MAX_BYTES, collect_keys);
	if (request->keys)
		ttl->request.pending = member_call_read(gateway_requests, -1,
												keys_barrier_passed, call);
	else
		ask_time_to_live(call);
}

static void
time_to_live_ended(Call *call)
{
	TimeToLive *ttl = call->state;

	if (ttl == NULL)
		return;
	request_ended(call);
	kv_body_drop(&ttl->body);
}

const Method lease_methods[] = {
	{
		.path = "/etcdserverpb.Lease/LeaseGrant",
		.json_paths = {"/lease/grant"},
		.request = &etcdserverpb__lease_grant_request__descriptor,
		.response = &etcdserverpb__lease_grant_response__descriptor,
		.message = grant_message,
		.ended = request_ended,
	},
	{
		.path = "/etcdserverpb.Lease/LeaseRevoke",
		.json_paths = {"/lease/revoke", "/kv/lease/revoke"},
		.request = &etcdserverpb__lease_revoke_request__descriptor,
		.response = &etcdserverpb__lease_revoke_response__descriptor,
		.message = revoke_message,
		.ended = request_ended,
	},
	{
		.path = "/etcdserverpb.Lease/LeaseKeepAlive",
		.json_paths = {"/lease/keepalive"},
		.request = &etcdserverpb__lease_keep_alive_request__descriptor,
		.response = &etcdserverpb__lease_keep_alive_response__descriptor,
		.client_streams = true,
		.server_streams = true,
		.renews_leases = true,
		.message = keepalive_message,
		.half_closed = keepalive_half_closed,
		.ended = keepalive_ended,
	},
	{
		.path = "/etcdserverpb.Lease/LeaseTimeToLive",
		.json_paths = {"/lease/timetolive", "/kv/lease/timetolive"},
		.request = &etcdserverpb__lease_time_to_live_request__descriptor,
		.response = &etcdserverpb__lease_time_to_live_response__descriptor,
		.message = time_to_live_message,
		.ended = time_to_live_ended,
	},
	{
		.path = "/etcdserverpb.Lease/LeaseLeases",
		.json_paths = {"/lease/leases", "/kv/lease/leases"},
		.request = &etcdserverpb__lease_leases_request__descriptor,
		.response = &etcdserverpb__lease_leases_response__descriptor,
		.message = lease_list_message,
		.ended = lease_list_ended,
	},
	{.path = NULL}
};
