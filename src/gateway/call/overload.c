/*-------------------------------------------------------------------------
 *
 * overload.c
 *	  Refuses calls that wait too long for the gateway's own time or memory.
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

/* A connection counts as overloaded for so long after a refusal */
#define OVERLOAD_MS			1000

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

bool
overload_admits(ServerCall *sc)
{
	Conn	   *conn = sc->stream.conn;

	if (conn == NULL)
		return true;
	if (sc->stream.brief && is_late(sc))
		conn->overloaded_until = clock_plus_ms(gateway_now, OVERLOAD_MS);
	else if (sc->stream.brief || conn_may_stay_busy(conn))
		return true;
	refuse(sc);
	return false;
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
