/*-------------------------------------------------------------------------
 *
 * keepalive.c
 *	  LeaseKeepAlive: streams of lease renewals.
 *
 * Only the leader renews leases.  A question to it costs about the same for
 * one renewal as for a thousand.  So only one question is under way at a
 * time; the renewals that arrive on all streams in the meantime are collected
 * for the next one.  If they are too many, the streams take turns.  While none
 * is under way, the leader's gateway can often answer a renewal itself.
 *
 * As in etcd, a renewal needs write permission for all keys of the lease, and a
 * refused one ends the stream.
 *
 * Because the questions follow one another, the renewals of each stream are
 * answered in order.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/keepalive.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/ilist.h"
#include "utils/memutils.h"

#include "gateway/call/caller.h"
#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/lease.h"
#include "member/leases/lease_wire.h"
#include "member/leases/renewals.h"
#include "store/auth/access.h"

/*
 * The gateway stops reading from a stream with this many unanswered renewals.
 */
#define STREAM_MAX_RENEWALS		256

typedef struct KeepAlive
{
	Call	   *call;
	dlist_head	renewals;		/* the unanswered ones */
	dlist_head	unasked;		/* those that wait for a question */
	dlist_node	node;			/* in "waiting", if there are such */
	int			n;
	bool		half_closed;
} KeepAlive;

typedef struct Renewal
{
	dlist_node	node;			/* in "unasked" or "asked" */
	dlist_node	stream_node;
	KeepAlive  *stream;			/* NULL if the stream has ended */
	int64		id;
} Renewal;

static MemoryContext renewals_context = NULL;
static dlist_head waiting = DLIST_STATIC_INIT(waiting);	/* of streams */
static dlist_head asked = DLIST_STATIC_INIT(asked);
static bool asking;

static void ask(void);

static Renewal *
renewal_new(KeepAlive *stream, int64 id)
{
	Renewal    *renewal;

	if (renewals_context == NULL)
		renewals_context = AllocSetContextCreate(TopMemoryContext,
												 "lease renewals",
												 ALLOCSET_DEFAULT_SIZES);
	renewal = MemoryContextAlloc(renewals_context, sizeof(Renewal));
	renewal->stream = stream;
	renewal->id = id;
	dlist_push_tail(&stream->renewals, &renewal->stream_node);
	stream->n++;
	call_hold(stream->call, GetMemoryChunkSpace(renewal));
	return renewal;
}

/*
 * Removes a renewal from its stream and frees it, after it was answered or
 * has failed.
 */
static void
renewal_free(Renewal *renewal)
{
	if (renewal->stream != NULL)
	{
		dlist_delete(&renewal->stream_node);
		renewal->stream->n--;
		call_hold(renewal->stream->call,
				  -(ssize_t) GetMemoryChunkSpace(renewal));
	}
	pfree(renewal);
}

/*
 * Called after each answer.  Reads from the stream again if it was paused,
 * and ends it if its client has finished and has all answers.
 */
static void
stream_answered(KeepAlive *stream)
{
	if (stream->n == STREAM_MAX_RENEWALS / 2)
		call_resume(stream->call);
	if (stream->n == 0 && stream->half_closed)
		call_finish(stream->call, GRPC_OK, NULL);
}

static void
respond(Call *call, int64 id, int64 ttl)
{
	Etcdserverpb__LeaseKeepAliveResponse response =
		ETCDSERVERPB__LEASE_KEEP_ALIVE_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	header_fill(&header, header_revision());
	response.header = &header;
	response.id = id;
	response.ttl = ttl;
	call_send(call, &response.base);
}

static void
answer(Renewal *renewal, int64 ttl)
{
	KeepAlive  *stream = renewal->stream;

	if (stream != NULL)
		respond(stream->call, renewal->id, ttl);
	renewal_free(renewal);
	if (stream != NULL)
		stream_answered(stream);
}

/* MemberCallDone */
static void
answered(MemberCallOutcome outcome, Quorum__Result *result,
		 const char *bytes, uint32 len, void *arg)
{
	uint32		n = (uint32) (uintptr_t) arg;
	uint32		i;

	asking = false;
	for (i = 0; i < n; i++)
	{
		Renewal    *renewal = dlist_container(Renewal, node,
											  dlist_pop_head_node(&asked));

		if (outcome == MEMBER_CALL_DONE && len == n * sizeof(int64))
			answer(renewal, lease_get_word(bytes, i));
		else
		{
			if (renewal->stream != NULL)
				errors_finish_with(renewal->stream->call, lease_error(outcome));
			renewal_free(renewal);
		}
	}
	ask();
}

/*
 * Sends the collected renewals to the leader, unless a question is under way.
 */
static void
ask(void)
{
	char		question[LEASES_PER_QUESTION * sizeof(int64)];
	int			n = 0;

	if (asking || dlist_is_empty(&waiting))
		return;
	while (n < LEASES_PER_QUESTION && !dlist_is_empty(&waiting))
	{
		KeepAlive  *stream = dlist_container(KeepAlive, node,
											 dlist_pop_head_node(&waiting));
		dlist_node *node = dlist_pop_head_node(&stream->unasked);

		if (!dlist_is_empty(&stream->unasked))
			dlist_push_tail(&waiting, &stream->node);
		lease_put_word(question, n++, dlist_container(Renewal, node, node)->id);
		dlist_push_tail(&asked, node);
	}
	asking = true;
	(void) member_call_ask_leader(gateway_requests, NULL,
								  QUESTION_LEASE_KEEPALIVE, question,
								  n * sizeof(int64), -1, answered,
								  (void *) (uintptr_t) n);
}

void
keepalive_message(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__LeaseKeepAliveRequest *request =
	(const Etcdserverpb__LeaseKeepAliveRequest *) message;
	KeepAlive  *stream = call->state;
	Renewal    *renewal;
	StoreCaller caller;
	StoreError	error;
	int64		ttl;

	if (stream == NULL)
	{
		call->state = stream = MemoryContextAllocZero(call->context,
													  sizeof(KeepAlive));
		stream->call = call;
		dlist_init(&stream->renewals);
		dlist_init(&stream->unasked);
	}
	error = caller_of_call(call, &caller);
	if (error == STORE_OK)
		error = store_check_lease(call_store(), &caller, STORE_WRITE,
								  request->id);
	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	if (!asking &&
		(ttl = member_lease_renew_at_once(call_store(), request->id)) > 0)
	{
		respond(call, request->id, ttl);
		return;
	}
	renewal = renewal_new(stream, request->id);
	if (dlist_is_empty(&stream->unasked))
		dlist_push_tail(&waiting, &stream->node);
	dlist_push_tail(&stream->unasked, &renewal->node);
	if (stream->n == STREAM_MAX_RENEWALS)
		call_pause(call);
	ask();
}

/* Method.half_closed: the client sends no more, but waits for its answers */
void
keepalive_half_closed(Call *call)
{
	KeepAlive  *stream = call->state;

	if (stream == NULL || stream->n == 0)
		call_finish(call, GRPC_OK, NULL);
	else
		stream->half_closed = true;
}

/*
 * Method.ended.  Renewals that have been sent to the leader still take place;
 * their answers are dropped.  The others must not stay, since no limit would
 * apply to them.
 */
void
keepalive_ended(Call *call)
{
	KeepAlive  *stream = call->state;
	dlist_mutable_iter iter;

	if (stream == NULL)
		return;
	if (!dlist_is_empty(&stream->unasked))
		dlist_delete(&stream->node);
	while (!dlist_is_empty(&stream->unasked))
		renewal_free(dlist_container(Renewal, node,
									 dlist_pop_head_node(&stream->unasked)));
	dlist_foreach_modify(iter, &stream->renewals)
	{
		Renewal    *renewal = dlist_container(Renewal, stream_node, iter.cur);

		dlist_delete(&renewal->stream_node);
		renewal->stream = NULL;
	}
	stream->n = 0;
}
