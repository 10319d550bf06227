/*-------------------------------------------------------------------------
 *
 * run.c
 *	  Runs calls: passes their messages to the services.
 *
 * The transport decides which call is next (schedule.c), by the time that its
 * client has used.  A call gets one message or event at a time.  All run in
 * the transaction of the event loop iteration ("turn").  If a service raises an
 * ERROR, its call ends, and the transaction is aborted and started again for
 * the other calls.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/run.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/lwlock.h"
#include "utils/memutils.h"

#include "util/clock.h"
#include "gateway/call/admit.h"
#include "gateway/call/errors.h"
#include "gateway/call/leader.h"
#include "gateway/call/run.h"
#include "gateway/call/server_call.h"
#include "gateway/call/turn.h"
#include "gateway/token/token.h"
#include "member/shmem/open_store.h"
#include "member/shmem/status.h"
#include "settings/settings.h"

/*
 * How long calls run before the event loop looks at sockets again, in us.  A
 * linearizable read needs two to three iterations, so the slice of a long
 * operation ends one at once.
 */
#define RUN_USEC			1000
#define LONG_STEP_USEC		200

/* Pause before calls try again that this member could not serve yet, in ms */
#define READY_RETRY_MS		10

/* etcd's text; clients compare it */
#define TEXT_TIMED_OUT		"etcdserver: request timed out"

/*
 * Runnable calls that are not scheduled, because they wait for the store, or
 * until this member can serve them (must_wait()).
 */
static dlist_head storeless = DLIST_STATIC_INIT(storeless);
static dlist_head unready = DLIST_STATIC_INIT(unready);
static ClockTime unready_until; /* when they try again */

static bool (*listing_is_awaited) (void);

static dlist_head over = DLIST_STATIC_INIT(over);

/* ---------- lists ---------- */

void
server_call_make_runnable(ServerCall *sc)
{
	if ((!sc->finished || sc->unwritten != NULL) && !sc->waiting)
		stream_schedule(&sc->stream);
}

static void
make_not_runnable(ServerCall *sc)
{
	stream_unschedule(&sc->stream);
	if (sc->waiting)
		dlist_delete(&sc->waiting_node);
	sc->waiting = false;
}

bool
calls_runnable(void)
{
	return streams_scheduled() || !dlist_is_empty(&storeless);
}

void
server_call_add_over(ServerCall *sc)
{
	Assert(!sc->over);
	dlist_push_tail(&over, &sc->over_node);
	sc->over = true;
}

/* ---------- waiting ---------- */

/*
 * Put a call that cannot run yet into a list of waiting calls, or end it if it
 * has waited too long.
 *
 * A stream of changes that has begun waits for the store as long as it takes,
 * like one that has nothing to run.  Not all clients resume their watches.
 */
static void
keep_waiting(ServerCall *sc, dlist_head *waiting)
{
	if (waiting == &storeless && sc->started && sc->call.method->follows_store)
		sc->wait_until = 0;
	else if (sc->wait_until == 0)
		sc->wait_until = clock_plus_ms(gateway_now, setting_request_timeout);
	else if (gateway_now >= sc->wait_until)
	{
		server_call_finish(sc, GRPC_UNAVAILABLE, TEXT_TIMED_OUT);
		return;
	}
	dlist_push_tail(waiting, &sc->waiting_node);
	sc->waiting = true;
}

/* Move the waiting calls back to those that can run */
static void
end_wait(dlist_head *waiting)
{
	while (!dlist_is_empty(waiting))
	{
		ServerCall *sc = dlist_container(ServerCall, waiting_node,
										 dlist_pop_head_node(waiting));

		sc->waiting = false;
		server_call_make_runnable(sc);
	}
}

/*
 * Must a call wait until this member can serve it?
 *
 * - While the member starts, its store may be older than what its clients have
 *   read before a crash.
 * - A cluster that takes etcd over, or is restored, has no contents at first.
 * - A new member is not in the list of endpoints yet.
 * - A call that requires a leader waits during an election.
 * - A member that has just started gets the key for signing tokens from another
 *   one within a heartbeat or so.  Until then it cannot tell valid tokens from
 *   others.
 * - A token can be newer than the users that this member has.
 */
static bool
must_wait(ServerCall *sc)
{
	if (sc->is_page || sc->finished)
		return false;
	if (!sc->started && (member_is_starting() || leader_is_awaited(&sc->call)))
		return true;
	if (gateway_store != NULL && !sc->started && listing_is_awaited != NULL &&
		listing_is_awaited())
		return true;
	if (gateway_store != NULL &&
		(member_awaits_contents(gateway_store) ||
		 member_awaits_second(gateway_store) ||
		 caller_is_awaited(&sc->caller_wait, &sc->call)))
		return true;
	return gateway_store != NULL &&
		(sc->call.token != NULL || sc->call.method->issues_tokens) &&
		token_key_is_missing(gateway_store);
}

void
calls_await_listing(bool (*is_awaited) (void))
{
	listing_is_awaited = is_awaited;
}

long
calls_retry(void)
{
	if (dlist_is_empty(&unready))
		return -1;
	if (gateway_now < unready_until)
		return Max(1, clock_ms_between(gateway_now, unready_until));
	end_wait(&unready);
	return -1;
}

/* ---------- the end of calls ---------- */

static void
free_later(ServerCall *sc)
{
	LaterCall  *later;

	while ((later = sc->later_head) != NULL)
	{
		sc->later_head = later->next;
		free(later);
	}
	sc->later_tail = NULL;
}

/*
 * Count the memory in the call's context towards that held for the client.
 */
static void
count_context(ServerCall *sc)
{
	MemoryContext context = sc->call.context;
	Size		size = context == NULL ? 0 :
		MemoryContextMemAllocated(context, true);

	if (size != sc->context_bytes)
		stream_keep(&sc->stream, (ssize_t) size - (ssize_t) sc->context_bytes);
	sc->context_bytes = size;
}

static pg_noinline void
report_slow(const ServerCall *sc, int64 usec)
{
	char		address[INET6_ADDRSTRLEN];
	SlowCall	slow = {
		.application = sc->call.application,
		.address = client_host_text(&sc->stream.host, address),
		.name = sc->call.method->path,
		.key = &sc->key,
		.usec = usec,
		.failed = sc->code != GRPC_OK
	};

	slow_calls_report(&slow);
}

static void
count_call(const ServerCall *sc)
{
	StatsHistogram *times =
		&sc->stats->times[sc->call.only_reads][sc->code == GRPC_OK];
	uint64		usec = clock_now() - sc->began;

	sc->stats->handled[sc->code]++;
	times->buckets[stats_bucket(usec)]++;
	times->sum_usec += usec;

	/* the other calls wait for changes, for locks or for their clients */
	if (unlikely(call_is_slow((int64) usec)) && sc->stream.brief)
		report_slow(sc, (int64) usec);
}

static void
reap(ServerCall *sc)
{
	Call	   *call = &sc->call;
	MemoryContext context = sc->is_page ? sc->page.context : call->context;

	make_not_runnable(sc);
	free_later(sc);
	caller_wait_end(&sc->caller_wait);
	if (sc->unwritten != NULL)
		sc->codec->drop_unwritten(sc);
	stream_drop_input(&sc->stream);
	claim_abandon(&sc->stream);
	if (sc->is_page)
	{
		if (sc->started && sc->stream.status == 0)
		{
			sc->page.ended = true;
			page_service->ended(&sc->page);
		}
		sc->page.ended = true;
	}
	else
	{
		if (sc->started && call->method->ended != NULL)
			call->method->ended(call);
		if (sc->stats != NULL)
			count_call(sc);
		call_stats.calls--;
	}
	if (context != NULL)
		MemoryContextDelete(context);
	call->context = sc->page.context = NULL;
	count_context(sc);
	sc->reaped = true;
	if (sc->stream.conn == NULL)
		server_call_free(sc);
}

/*
 * Clean up after calls that have ended.
 */
void
calls_reap(void)
{
	while (!dlist_is_empty(&over))
	{
		ServerCall *sc = dlist_container(ServerCall, over_node,
										 dlist_pop_head_node(&over));

		sc->over = false;
		reap(sc);
	}
}

/* ---------- running ---------- */

/*
 * Pass the next message to the service.
 */
static void
run_message(ServerCall *sc)
{
	Call	   *call = &sc->call;
	InMessage  *raw;
	const char *error = NULL;
	ProtobufCMessage *message;

	if (!sc->started)
	{
		call->application = caller_application(call);
		stream_set_application(&sc->stream, call->application);
		if (!overload_admits(sc))
			return;
	}
	raw = stream_take_message(&sc->stream);

	/* if decoding raises an ERROR, handle_error() frees these bytes */
	sc->decoding = raw;
	message = sc->codec->decode(sc, raw, &error);
	sc->decoding = NULL;
	free(raw);
	if (message == NULL)
	{
		if (!sc->finished)
			server_call_finish(sc, sc->codec->decode_error, error);
		return;
	}
	usage_add(call->application, USAGE_CALLS, 1);
	call_key_note_request(&sc->key, message);
	if (!sc->started && !admit_call(call, message))
		return;
	sc->started = true;
	call->method->message(call, message);
}

/*
 * Write more of the answer of a call that has ended.
 */
static void
write_answer(ServerCall *sc)
{
	sc->codec->write_on(sc);
	if (sc->unwritten != NULL)
		return;
	sc->stream.out_done = true;
	stream_wake(&sc->stream);
	server_call_end(sc, sc->code);
}

/*
 * Handle one message or event of a call.  Runs in handler_context, and may
 * raise an ERROR.
 */
static void
run_one(ServerCall *sc)
{
	Call	   *call = &sc->call;

	if (sc->finished)
	{
		if (sc->unwritten != NULL)
			write_answer(sc);
		return;
	}
	if (sc->is_page)
	{
		if (sc->started)
			return;
		sc->page.context = AllocSetContextCreate(gateway_context, "page",
												 ALLOCSET_SMALL_SIZES);
		sc->started = true;
		page_service->get(&sc->page);
		return;
	}

	if (call->context == NULL)
		call->context = AllocSetContextCreate(gateway_context, "call",
											  ALLOCSET_SMALL_SIZES);
	if (sc->later_head != NULL)
	{
		LaterCall  *later = sc->later_head;
		LaterCall	copy = *later;

		sc->later_head = later->next;
		if (sc->later_head == NULL)
			sc->later_tail = NULL;
		free(later);
		copy.function(call, copy.arg);
	}
	else if (sc->tell_drained)
	{
		sc->tell_drained = false;
		if (sc->started && call->method->drained != NULL)
			call->method->drained(call);
	}
	else if (sc->stream.in_head != NULL)
	{
		if (!sc->paused && (call->method->client_streams || !sc->started))
			run_message(sc);
		else if (!sc->paused)
			stream_drop_input(&sc->stream);	/* unary: one message only */
	}
	else if (sc->stream.half_closed && !sc->half_closed_told)
	{
		sc->half_closed_told = true;
		if (!sc->started && call->method->client_streams)
			server_call_finish(sc, GRPC_OK, NULL);
		else if (!sc->started)
			server_call_finish(sc, GRPC_INTERNAL, "the request has no message");
		else if (call->method->client_streams &&
				 call->method->half_closed != NULL)
			call->method->half_closed(call);
	}
}

static bool
has_more(const ServerCall *sc)
{
	if (sc->unwritten != NULL)
		return !call_is_congested(&sc->call);	/* else drained() continues */
	if (sc->finished || sc->is_page)
		return false;
	return sc->later_head != NULL || sc->tell_drained ||
		(sc->stream.in_head != NULL && !sc->paused) ||
		(sc->stream.in_head == NULL && sc->stream.half_closed &&
		 !sc->half_closed_told);
}

/*
 * A service has raised an ERROR: abort the transaction, and end the call with
 * an error.
 */
static void
handle_error(ServerCall *sc)
{
	ErrorData  *edata;
	GrpcCode	code;
	const char *message;

	HOLD_INTERRUPTS();
	MemoryContextSwitchTo(handler_context);
	edata = CopyErrorData();
	if (sc->decoding != NULL)
	{
		free(sc->decoding);
		sc->decoding = NULL;
		code = sc->codec->decode_error;
		message = edata->detail == NULL ? edata->message :
			psprintf("%s: %s", edata->message, edata->detail);
	}
	else
	{
		const CallError *error = errors_of_sqlstate(edata->sqlerrcode);

		code = error->code;
		message = error->text;
		if (code == GRPC_UNKNOWN || code == GRPC_INTERNAL ||
			code == GRPC_DATA_LOSS)
			EmitErrorReport();	/* not the client's fault: log it */
	}
	FlushErrorState();
	AbortCurrentTransaction();
	LWLockReleaseAll();
	gateway_store = NULL;
	MemoryContextSwitchTo(handler_context);
	if (sc->is_page)
	{
		static const char text[] = "Internal Server Error\n";

		stream_answer(&sc->stream, 500, "text/plain; charset=utf-8", text,
					  sizeof(text) - 1);
		server_call_end(sc, GRPC_OK);
	}
	else if (sc->finished)
	{
		/* within an answer, of which the client has got a part */
		stream_break(&sc->stream);
		server_call_end(sc, code);
	}
	else
		server_call_finish(sc, code, message);
	RESUME_INTERRUPTS();
}

/*
 * Run one call, and catch any ERROR.  False: the transaction has been aborted.
 * The call is charged with the time since *now, which is advanced.
 */
static bool
run_call(ServerCall *sc, ClockTime *now)
{
	ClockTime	began = *now;
	volatile bool ok = false;
	volatile bool waits = false;

	MemoryContextSwitchTo(handler_context);
	PG_TRY();
	{
		waits = must_wait(sc);
		if (!waits)
		{
			sc->wait_until = 0;
			run_one(sc);
		}
		ok = true;
	}
	PG_CATCH();
	{
		handle_error(sc);
	}
	PG_END_TRY();

	*now = clock_now();
	stream_charge(&sc->stream, *now - began);
	if (!sc->is_page)
		usage_add(sc->call.application, USAGE_USEC, *now - began);
	count_context(sc);
	if (waits)
	{
		if (dlist_is_empty(&unready))
			unready_until = clock_plus_ms(gateway_now, READY_RETRY_MS);
		keep_waiting(sc, &unready);
	}
	else if (has_more(sc))
		server_call_make_runnable(sc);
	calls_reap();
	MemoryContextSwitchTo(gateway_context);
	MemoryContextReset(handler_context);
	return ok;
}

/*
 * Run runnable calls for a while; see run.h.
 */
bool
calls_run(void)
{
	ClockTime	now = clock_now();

	/* or a flood of requests would be read faster than it is even refused */
	ClockTime	until = now + Max(RUN_USEC, now - gateway_now);
	Stream	   *stream;

	end_wait(&storeless);
	while ((stream = stream_next()) != NULL)
	{
		ClockTime	began = now;

		if (!run_call(server_call_of_stream(stream), &now) && !turn_open())
			return false;
		if (now - began >= LONG_STEP_USEC)
			until -= RUN_USEC;
		if (now >= until)
			break;
	}
	return true;
}

/*
 * Run calls while the store is not available; see run.h.
 */
void
calls_wait(void)
{
	Stream	   *stream;

	end_wait(&storeless);
	while ((stream = stream_next()) != NULL)
	{
		ServerCall *sc = server_call_of_stream(stream);

		if (sc->is_page || sc->finished || sc->call.method->without_store)
		{
			ClockTime	now = clock_now();

			if (!run_call(sc, &now))
				(void) turn_open();
		}
		else
		{
			keep_waiting(sc, &storeless);
			calls_reap();
		}
	}
}
