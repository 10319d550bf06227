/*-------------------------------------------------------------------------
 *
 * wait.c
 *	  Waiting for a member.
 *
 * Each wait is one for the latch, and has a limit.  The connection is in
 * nonblocking mode, and PQgetResult() is called only when it has a result.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/wait.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_proc.h"
#include "commands/async.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/latch.h"
#include "utils/acl.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/snapmgr.h"
#include "utils/wait_event.h"

#include "connect/dial.h"
#include "transaction/local_commit.h"
#include "member/process/procedure.h"
#include "member/process/session.h"
#include "util/progress.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"

#include "member/process/sent_write.h"
#include "util/compat.h"

/* Longest sleep, in ms */
#define SLEEP_MS				1000

/* Interval at which a session that waits looks for its client, in ms */
#define CLIENT_CHECK_MS			2000

/* The same in a queue, where a client that has gone could get the lock */
#define QUEUE_CHECK_MS			200

/* Time for which a worker still waits for members at shutdown, in ms */
#define SHUTDOWN_MS				3000

Oid			proxy_stream_function = InvalidOid;

static WaitEventSet *input_set = NULL;	/* see wait_for_input() */
static const char *awaited = NULL;	/* see proxy_begin_waits() */
static ClockTime next_check;	/* see check_session() */

/* ----------------------------------------------------------------
 *	Limits
 * ----------------------------------------------------------------
 */

ProxyLimit
proxy_short_limit(void)
{
	return (ProxyLimit) {clock_plus_ms(clock_now(), PROXY_SHORT_MS), 0, false};
}

/* A brief call can wait for the undo of an earlier one, and then for its own */
ProxyLimit
proxy_limit(bool brief)
{
	int			timeout = setting_request_timeout != DEFAULT_REQUEST_TIMEOUT ?
		setting_request_timeout : proxy_connection.own_timeout;
	int			silence_ms = brief ? 2 * timeout + PROXY_SHORT_MS : 0;

	return (ProxyLimit) {CLOCK_NEVER, silence_ms, false};
}

/* A cluster without a quorum must not hold up the shutdown of this server */
static ClockTime
limit_at_shutdown(ClockTime deadline)
{
	static ClockTime end = CLOCK_NEVER;

	if (unlikely(ShutdownRequestPending) && end == CLOCK_NEVER)
		end = clock_plus_ms(clock_now(), SHUTDOWN_MS);
	return Min(deadline, end);
}

/* ----------------------------------------------------------------
 *	Sleeping
 * ----------------------------------------------------------------
 */

uint32
proxy_wait_event(void)
{
	static uint32 event_id = 0;

	return pgq_wait_event(&event_id, "QuorumProxy");
}

void
proxy_begin_waits(const char *what)
{
	awaited = what;
	next_check = clock_plus_ms(clock_now(), CLIENT_CHECK_MS);
}

void
proxy_ignore_client(void)
{
	next_check = CLOCK_NEVER;
}

void
proxy_end_waits(void)
{
	if (input_set != NULL)
		FreeWaitEventSet(input_set);
	input_set = NULL;
}

/*
 * The member cannot see this session's client, nor who waits for this
 * transaction.  So look for both at intervals, however often a wait is woken.
 */
static void
check_session(void)
{
	ClockTime	now = clock_now();

	if (awaited != NULL && next_check != CLOCK_NEVER)
		session_check_client();
	if (now < next_check)
		return;
	next_check = clock_plus_ms(now, CLIENT_CHECK_MS);
	session_check_client();
	if (awaited != NULL && INTERRUPTS_CAN_BE_PROCESSED())
		procedure_give_way(awaited);
}

/*
 * Like WaitLatchOrSocket(), which needs five more system calls to make its set
 * of events each time
 */
static int
wait_for_input(long timeout_ms)
{
	WaitEvent	event;

	if (input_set == NULL)
	{
		WaitEventSet *set = pgq_create_wait_event_set(3);

		AddWaitEventToSet(set, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
		if (IsUnderPostmaster)
			AddWaitEventToSet(set, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL,
							  NULL);
		AddWaitEventToSet(set, WL_SOCKET_READABLE,
						  PQsocket(proxy_connection.conn), NULL, NULL);
		input_set = set;
	}
	if (WaitEventSetWait(input_set, timeout_ms, &event, 1,
						 proxy_wait_event()) == 0)
		return WL_TIMEOUT;
	return (int) event.events;
}

/* Wait for the socket, the latch or the timeout.  Is the socket ready? */
static bool
wait_once(bool to_write, long timeout_ms)
{
	int			rc;

	timeout_ms = Min(timeout_ms, awaited != NULL ? QUEUE_CHECK_MS : SLEEP_MS);
	timeout_ms = proxy_urgent_sleep_ms(timeout_ms);
	progress_note();
	InvalidateCatalogSnapshot();	/* see statement_snapshot.h */
	if (!to_write)
		rc = wait_for_input(timeout_ms);
	else
		rc = WaitLatchOrSocket(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH |
							   WL_TIMEOUT | WL_SOCKET_READABLE |
							   WL_SOCKET_WRITEABLE,
							   PQsocket(proxy_connection.conn), timeout_ms,
							   proxy_wait_event());
	if (rc & WL_LATCH_SET)
	{
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	if ((rc & WL_SOCKET_READABLE) == 0)
		check_session();
	return (rc & (WL_SOCKET_READABLE | WL_SOCKET_WRITEABLE)) != 0;
}

PGconn *
proxy_await_connection(Dial *dial, char **problem, LoginRefusal *refusal)
{
	DialState	state = DIAL_WAITING;

	while (state != DIAL_CONNECTED && state != DIAL_FAILED &&
		   clock_now() < limit_at_shutdown(CLOCK_NEVER) &&
		   !proxy_urgent_gives_up(proxy_connection.dialed_at))
	{
		check_session();
		InvalidateCatalogSnapshot();	/* see statement_snapshot.h */
		state = dial_wait(dial, proxy_urgent_sleep_ms(SLEEP_MS),
						  proxy_wait_event());
	}
	if (state == DIAL_FAILED)
	{
		const DialFailure *failure = dial_failure(dial);

		*problem = pstrdup(failure->message);
		/* class 28 is "invalid authorization specification" */
		if (failure->needs_password || strncmp(failure->sqlstate, "28", 2) == 0)
			*refusal = LOGIN_DENIED;
		else if (strcmp(failure->sqlstate, "53300") == 0)
			*refusal = LOGIN_NO_ROOM;
	}
	return dial_end(dial);
}

/* ----------------------------------------------------------------
 *	What the member sends
 * ----------------------------------------------------------------
 */

static void
require_stream_privilege(void)
{
	AcceptInvalidationMessages();
	if (!pgq_may_execute(proxy_stream_function, GetUserId()))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_PROCEDURE,
					   get_func_name(proxy_stream_function));
	InvalidateCatalogSnapshot();
}

/*
 * Pass notifications on to the client of this session.  They come from
 * watch_stream(); nothing else makes the member's session listen.
 */
static void
pass_notifications(void)
{
	PGnotify   *notify;
	List	   *came = NIL;		/* channel, payload, channel, ... */

	while ((notify = PQnotifies(proxy_connection.conn)) != NULL)
	{
		came = lappend(came, pstrdup(notify->relname));
		came = lappend(came, pstrdup(notify->extra));
		PQfreemem(notify);
	}
	/* a stream that is being cancelled must not wait, so it ends earlier */
	if (came != NIL && InterruptHoldoffCount == 0)
	{
		require_stream_privilege();
		local_commit_await();
		for (int i = 0; i < list_length(came); i += 2)
			NotifyMyFrontEnd(list_nth(came, i), list_nth(came, i + 1),
							 MyProcPid);
		pq_flush();
	}
	list_free_deep(came);
}

/* A call has heard nothing since then: is that too long, deadline apart? */
static bool
is_silent_too_long(ProxyLimit limit, ClockTime since)
{
	if (proxy_urgent_gives_up(since))
		return true;
	if (limit.deadline != CLOCK_NEVER)
		return false;
	if (limit.silence_ms != 0 &&
		(clock_exceeds(since, clock_now(), limit.silence_ms) ||
		 proxy_overdue_gives_up(since, limit.may_leave)))
		return true;
	return proxy_member_hangs(since);
}

/*
 * An interrupt waits for the outcome of a write.  The member takes the write
 * back if it still can, as while it waits for a row lock.  It ignores a
 * request to cancel that arrives before the statement, so that is repeated.
 */
static void
pass_interrupt(void)
{
	static ClockTime passed_at = 0;

	if (likely(!sent_write_is_interrupted()) ||
		!clock_exceeds(passed_at, clock_now(), SLEEP_MS))
		return;
	(void) proxy_cancel();
	passed_at = clock_now();
}

PGresult *
proxy_next_result(ProxyLimit limit)
{
	PGconn	   *conn = proxy_connection.conn;
	ClockTime	heard_at = clock_now();
	bool		last_look = false;

	for (;;)
	{
		int			unsent = PQflush(conn);
		ClockTime	end;
		long		left;

		pass_notifications();
		if (!PQisBusy(conn))
			return PQgetResult(conn);
		proxy_attend_row_lock_wait();
		pass_interrupt();
		end = limit_at_shutdown(limit.deadline);
		left = clock_ms_between(clock_now(), end);
		if (unsent < 0 || left == 0)
			return NULL;

		if (wait_once(unsent > 0, last_look ? 0 : left))
		{
			heard_at = clock_now();
			last_look = false;
		}
		else if (last_look)
			return NULL;
		else					/* the answer can arrive during a probe */
			last_look = is_silent_too_long(limit, heard_at);
		if (!PQconsumeInput(conn))
			return NULL;

		/* a cancellation that came before the result must take its lock back */
		CHECK_FOR_INTERRUPTS();
	}
}

bool
proxy_is_complete(void)
{
	return PQstatus(proxy_connection.conn) == CONNECTION_OK &&
		!PQisBusy(proxy_connection.conn);
}

PGresult *
proxy_ask(const char *sql)
{
	ProxyLimit	limit = proxy_short_limit();
	PGresult   *last = NULL;
	PGresult   *result;

	if (proxy_connection.conn == NULL ||
		!PQsendQuery(proxy_connection.conn, sql))
		return NULL;
	/* the member executes nothing after an error */
	while ((result = proxy_next_result(limit)) != NULL)
	{
		PQclear(last);
		last = result;
	}
	if (proxy_is_complete() && (PQresultStatus(last) == PGRES_COMMAND_OK ||
								PQresultStatus(last) == PGRES_TUPLES_OK))
		return last;
	PQclear(last);
	return NULL;
}
