/*-------------------------------------------------------------------------
 *
 * sessions.c
 *	  Whether a client may stay connected between its polls.
 *
 * The last part of a role's share of the connections is for clients that come
 * and go.  A client that finds the rest taken is told to hang up after each poll.
 *
 * That works because the other clients do so too.  Programs that do not poll take
 * a free connection and keep it, and a holder that cannot log in again loses its
 * lock.  So a holder stays if such programs have most of the connections.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/sessions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/shmem.h"

#include "lockfree/gauge.h"
#include "member/network/reserve.h"
#include "sql/poll/sessions.h"

/* In shared memory: the sessions that have had a direct poll */
static Gauge *polling_sessions;

/* Is this session one of them? */
static bool is_counted = false;

/* Until when the client holds what it has got or renewed in this session */
static ClockTime holds_until = 0;

Size
poll_sessions_shmem_size(void)
{
	return sizeof(Gauge);
}

void
poll_sessions_shmem_init(void)
{
	bool		found;

	polling_sessions = ShmemInitStruct("pg_quorum polling sessions",
									   sizeof(Gauge), &found);
	if (!found)
		gauge_init(polling_sessions, 0);
}

static void
forget_session(int code, Datum arg)
{
	gauge_add(polling_sessions, -1);
}

void
poll_recognize_session(Poll *poll)
{
	/* a pooler tells its clients a pid of its own invention */
	poll->direct = poll->request->pid == MyProcPid;
	if (poll->direct && !is_counted)
	{
		on_shmem_exit(forget_session, 0);
		gauge_add(polling_sessions, 1);
		is_counted = true;
	}
	poll->own_session = is_counted;
}

/* Has the client this lock or key?  Without an answer, the request tells. */
static bool
is_held(const PollItem *item)
{
	const Quorum__PollItem *request = item->request;

	if (request->leave)
		return false;
	if (!item->answered)
		return request->admitted || request->kind_case == ITEM_KEY;
	return item->polled.answer == POLLED_ADMITTED ||
		item->polled.answer == POLLED_ALIVE;
}

/* Renewals come in polls of their own, so the session remembers them. */
static bool
client_holds(const Poll *poll)
{
	ClockTime	now = clock_now();

	for (int i = 0; i < poll->nitems; i++)
	{
		const PollItem *item = &poll->items[i];
		int64		ttl = Max(item->polled.granted_ttl, 1);

		if (is_held(item))
			holds_until = Max(holds_until, clock_plus_ms(now, ttl * 1000));
	}
	return now < holds_until;
}

bool
poll_must_hang_up(const Poll *poll)
{
	/* a session that has found room keeps it */
	static bool has_room = false;

	if (!poll->own_session || has_room)
		return false;
	has_room = reserve_is_ample();
	if (has_room)
		return false;
	if (!client_holds(poll))
		return true;
	return (int) gauge_get(polling_sessions) > reserve_clients() / 2;
}
