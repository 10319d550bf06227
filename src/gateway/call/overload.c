/*-------------------------------------------------------------------------
 *
 * overload.c
 *	  Refuses calls that would wait in vain.
 *
 * If more arrives than can be done, the oldest call is always about to be given
 * up by its client.  A queue that serves it first then does only useless work.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/overload.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/errors.h"
#include "gateway/call/server_call.h"
#include "gateway/transport/conn.h"
#include "settings/settings.h"

/* The longest wait of a new call on an overloaded connection */
#define SHORT_WAIT_MS		250

/* The same for a call that has begun, before others like it are refused */
#define BACKLOG_MS			500

/* A connection counts as overloaded for so long after a refusal */
#define OVERLOAD_MS			2000

/* Time between two looks at a waiting answer that has no deadline */
#define LOOK_MS				1000

static void
refuse(ServerCall *sc)
{
	server_call_finish(sc, sc->call.method->hides_codes ? GRPC_UNKNOWN :
					   error_too_many_requests.code,
					   error_too_many_requests.text);
}

/* A burst may take half of its time.  Only when that fails is it cut short. */
static bool
is_late(const ServerCall *sc)
{
	ClockTime	since = sc->stream.scheduled_at;

	if (likely(!clock_exceeds(since, gateway_now, SHORT_WAIT_MS)))
		return false;
	if (gateway_now < sc->stream.conn->overloaded_until)
		return true;
	if (sc->call.deadline != 0)
		return gateway_now - since > sc->call.deadline - gateway_now;
	return clock_exceeds(since, gateway_now, setting_request_timeout);
}

/*
 * Would it queue behind an old call of the same kind?  At ten times the
 * capacity, to decode each call and refuse it later takes all the time.  A much
 * smaller request is of another kind, such as that for a lock amid an import.
 */
static bool
joins_backlog(const ServerCall *sc)
{
	dlist_iter	iter;

	if (likely(gateway_now >= sc->stream.conn->overloaded_until))
		return false;
	dlist_foreach(iter, &sc->stream.conn->streams)
	{
		const ServerCall *old =
			server_call_of_stream(dlist_container(Stream, conn_node, iter.cur));

		if (!old->started || old->finished)
			continue;
		if (!clock_exceeds(old->began, gateway_now, BACKLOG_MS))
			return false;
		if (old->call.method == sc->call.method &&
			sc->request_bytes >= old->request_bytes - old->request_bytes / 4)
			return true;
	}
	return false;
}

bool
overload_admits(ServerCall *sc)
{
	Conn	   *conn = sc->stream.conn;

	if (conn == NULL)
		return true;
	sc->request_bytes = sc->stream.in_head->len;
	if (sc->stream.brief ? !is_late(sc) && !joins_backlog(sc) :
		conn_may_stay_busy(conn))
		return true;
	refuse(sc);
	return false;
}

void
overload_note_refusal(ServerCall *sc)
{
	if (sc->stream.conn != NULL && sc->stream.brief)
		sc->stream.conn->overloaded_until = clock_plus_ms(gateway_now,
														  OVERLOAD_MS);
}

static void
patience_ends(Timer *timer)
{
	ServerCall *sc = (ServerCall *) ((char *) timer -
									 offsetof(ServerCall, patience));

	if (sc->stream.claim.state != CLAIM_QUEUED)
		return;
	if (sc->call.deadline != 0 || claim_is_surplus(&sc->stream))
		refuse(sc);
	else
		timer_set(timer, clock_plus_ms(gateway_now, LOOK_MS), patience_ends);
}

void
overload_limit_wait(ServerCall *sc)
{
	ClockTime	deadline = sc->call.deadline;

	if (sc->call.has_written || sc->finished || timer_is_set(&sc->patience))
		return;
	timer_set(&sc->patience,
			  deadline != 0 ? deadline - (deadline - sc->began) / 8 :
			  clock_plus_ms(sc->began, setting_request_timeout), patience_ends);
}
