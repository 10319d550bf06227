/*-------------------------------------------------------------------------
 *
 * admit.c
 *	  Checks whether this member can serve a call in its present state.
 *
 * A learner has no vote, and its data may be far behind.  It serves only its
 * status, its health, serializable reads, and snapshots of its copy.  It
 * refuses all other calls, which the client must send to another member.
 *
 * A member that was removed only tells how it is.  Its keys, passwords and
 * permissions may have changed in the cluster long ago.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/admit.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/admit.h"
#include "gateway/call/errors.h"
#include "gateway/call/leader.h"
#include "member/member.h"

static const char *const status_paths[] = {
	"/etcdserverpb.Maintenance/Status",
	"/grpc.health.v1.Health/Check",
	"/grpc.health.v1.Health/List",
	"/grpc.health.v1.Health/Watch",
	"/quorum.Health/Diagnose",
};

static bool
asks_for_status(const Call *call)
{
	for (int i = 0; i < (int) lengthof(status_paths); i++)
	{
		if (strcmp(call->method->path, status_paths[i]) == 0)
			return true;
	}
	return false;
}

static bool
learner_serves(const Call *call, const ProtobufCMessage *message)
{
	if (message->descriptor == &etcdserverpb__range_request__descriptor)
		return ((const Etcdserverpb__RangeRequest *) message)->serializable &&
			!call->method->server_streams;
	return message->descriptor == &etcdserverpb__snapshot_request__descriptor ||
		asks_for_status(call);
}

/* These may be serializable, and then need no other member */
static bool
reads_keys(const ProtobufCMessage *message)
{
	return message->descriptor == &etcdserverpb__range_request__descriptor ||
		message->descriptor == &etcdserverpb__txn_request__descriptor;
}

bool
admit_call(Call *call, const ProtobufCMessage *message)
{
	if (unlikely(member_is_outside()) && !asks_for_status(call))
	{
		errors_finish_with(call, &error_stopped);
		return false;
	}
	if (unlikely(member_is_learner()) && !learner_serves(call, message))
	{
		errors_finish_with(call, &error_learner);
		return false;
	}
	if (reads_keys(message) && member_awaits_copy(call_store()))
	{
		errors_finish_with(call, errors_of_store(STORE_NOT_LOADED));
		return false;
	}
	return leader_check(call);
}
