/*-------------------------------------------------------------------------
 *
 * keepalive.c
 *	  LeaseKeepAlive: streams of lease renewals.
 *
 * Only the leader renews leases.  A question to it costs about the same for
 * one renewal as for a thousand.  So while a question is under way, the
 * renewals that arrive on all streams are collected for the next one.  If they
 * are too many, the streams take turns.  The leader's gateway can often answer
 * a renewal itself.
 *
 * An answer can take long if the leader is far, or has to log a renewal.  The
 * leases that wait must not expire meanwhile, so further questions follow after
 * a pause.  The renewals of each stream are still answered in order.
 *
 * A member that has lost the leader ends the streams whose renewals wait, so
 * that their clients can try another member before the leases expire.
 *
 * As in etcd, a renewal needs write permission for all keys of the lease, and a
 * refused one ends the stream.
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
#include "gateway/call/leader.h"
#include "gateway/call/request.h"
#include "gateway/services/lease.h"
#include "gateway/transport/timer.h"
#include "member/leases/lease_wire.h"
#include "member/leases/renewals.h"
#include "settings/settings.h"

/*
 * The gateway stops reading from a stream with this many unanswered renewals.
 * It limits the renewals of a stream in each round trip to the leader.
 */
#define STREAM_MAX_RENEWALS		(2 * LEASES_PER_QUESTION)

/* Questions under way.  The pause before the next one doubles with each. */
#define MAX_QUESTIONS			8

typedef struct KeepAlive
{
	Call	   *call;
	dlist_head	renewals;		/* the unanswered ones */
	dlist_head	unasked;		/* those that wait for a question */
	dlist_node	node;			/* in "waiting", if there are such */
	dlist_node	stream_node;	/* in "streams" */
	int			n;
	bool		half_closed;
} KeepAlive;

typedef struct Renewal
{
	dlist_node	node;			/* in "unasked", or in its question */
	dlist_node	stream_node;
	KeepAlive  *stream;			/* NULL if the stream has ended */
	int64		id;
	bool		has_ttl;		/* answered, but waits for earlier ones */
	int64		ttl;
} Renewal;

typedef struct Asked
{
	dlist_head	renewals;
	uint32		n;
} Asked;

static MemoryContext renewals_context = NULL;
static dlist_head waiting = DLIST_STATIC_INIT(waiting);	/* of streams */
static dlist_head streams = DLIST_STATIC_INIT(streams);
static Timer look_timer;
static int	nquestions;
static ClockTime unanswered_since;	/* while there are questions */
static Timer question_pause;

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
	renewal->has_ttl = false;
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

/* Send the answers that no earlier renewal of the stream holds up */
static void
answer_in_order(KeepAlive *stream)
{
	while (!dlist_is_empty(&stream->renewals))
	{
		Renewal    *renewal = dlist_head_element(Renewal, stream_node,
												 &stream->renewals);
		int64		id = renewal->id;
		int64		ttl;

		if (!renewal->has_ttl)
			return;
		ttl = renewal->ttl;
		renewal_free(renewal);
		respond(stream->call, id, ttl);
		stream_answered(stream);
	}
}

/* MemberCallDone */
static void
answered(MemberCallOutcome outcome, Quorum__Result *result,
		 const char *bytes, uint32 len, void *arg)
{
	Asked	   *asked = arg;
	bool		ok = outcome == MEMBER_CALL_DONE &&
		len == asked->n * sizeof(int64);

	for (uint32 i = 0; i < asked->n; i++)
	{
		dlist_node *node = dlist_pop_head_node(&asked->renewals);
		Renewal    *renewal = dlist_container(Renewal, node, node);

		if (ok && renewal->stream != NULL)
		{
			renewal->has_ttl = true;
			renewal->ttl = lease_get_word(bytes, i);
			answer_in_order(renewal->stream);
			continue;
		}
		if (renewal->stream != NULL)
			errors_finish_with(renewal->stream->call, lease_error(outcome));
		renewal_free(renewal);
	}
	pfree(asked);
	nquestions--;
	unanswered_since = gateway_now;
	timer_clear(&question_pause);
	ask();
}

/*
 * Timer, while questions are under way.  A client that has closed its side of
 * the stream has made a single call, which waits like any other.
 */
static void
look_for_leader(Timer *timer)
{
	dlist_mutable_iter iter;

	if (leader_is_out_of_reach(unanswered_since))
	{
		dlist_foreach_modify(iter, &streams)
		{
			KeepAlive  *stream = dlist_container(KeepAlive, stream_node,
												 iter.cur);

			if (stream->n > 0 && !stream->half_closed)
				errors_finish_with(stream->call, &error_timeout);
		}
	}
	if (nquestions > 0)
		timer_set(timer, clock_plus_ms(gateway_now, setting_heartbeat_interval),
				  look_for_leader);
}

static void
ask_after_pause(Timer *timer)
{
	ask();
}

/*
 * Sends the collected renewals to the leader, unless it is too early.
 */
static void
ask(void)
{
	char		question[LEASES_PER_QUESTION * sizeof(int64)];
	int64		pause_ms = (int64) setting_heartbeat_interval << nquestions;
	Asked	   *asked;

	if (dlist_is_empty(&waiting) || timer_is_set(&question_pause) ||
		nquestions == MAX_QUESTIONS)
		return;
	asked = MemoryContextAllocZero(renewals_context, sizeof(Asked));
	dlist_init(&asked->renewals);
	while (asked->n < LEASES_PER_QUESTION && !dlist_is_empty(&waiting))
	{
		KeepAlive  *stream = dlist_container(KeepAlive, node,
											 dlist_pop_head_node(&waiting));
		dlist_node *node = dlist_pop_head_node(&stream->unasked);

		if (!dlist_is_empty(&stream->unasked))
			dlist_push_tail(&waiting, &stream->node);
		lease_put_word(question, asked->n++,
					   dlist_container(Renewal, node, node)->id);
		dlist_push_tail(&asked->renewals, node);
	}
	if (nquestions == 0)
		unanswered_since = gateway_now;
	nquestions++;
	timer_set(&question_pause, clock_plus_ms(gateway_now, pause_ms),
			  ask_after_pause);
	if (!timer_is_set(&look_timer))
		timer_set(&look_timer,
				  clock_plus_ms(gateway_now, setting_heartbeat_interval),
				  look_for_leader);
	(void) member_call_ask_leader(gateway_requests, NULL,
								  QUESTION_LEASE_KEEPALIVE, question,
								  asked->n * sizeof(int64), -1, answered,
								  asked);
}

void
keepalive_message(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__LeaseKeepAliveRequest *request =
	(const Etcdserverpb__LeaseKeepAliveRequest *) message;
	KeepAlive  *stream = call->state;
	Renewal    *renewal;
	StoreError	error;
	int64		ttl;

	if (stream == NULL)
	{
		call->state = stream = MemoryContextAllocZero(call->context,
													  sizeof(KeepAlive));
		stream->call = call;
		dlist_init(&stream->renewals);
		dlist_init(&stream->unasked);
		dlist_push_tail(&streams, &stream->stream_node);
	}
	if (!leader_check_renewal(call))
		return;
	error = caller_require_lease(call, request->id);
	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	if (stream->n == 0 &&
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
	dlist_delete(&stream->stream_node);
	if (!dlist_is_empty(&stream->unasked))
		dlist_delete(&stream->node);
	while (!dlist_is_empty(&stream->unasked))
		renewal_free(dlist_container(Renewal, node,
									 dlist_pop_head_node(&stream->unasked)));
	dlist_foreach_modify(iter, &stream->renewals)
	{
		Renewal    *renewal = dlist_container(Renewal, stream_node, iter.cur);

		if (renewal->has_ttl)
		{
			renewal_free(renewal);
			continue;
		}
		dlist_delete(&renewal->stream_node);
		renewal->stream = NULL;
	}
	stream->n = 0;
}
