/*-------------------------------------------------------------------------
 *
 * idle.c
 *	  Lets a backend work while it waits for the next statement.
 *
 * The last thing that PostgreSQL does before it reads a statement is to flush
 * ReadyForQuery.  In a session with work, that flush returns only when there is
 * something to read.  Meanwhile it serves the interrupts that PostgreSQL would,
 * in ProcessClientReadInterrupt().  Other sessions never come here.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/idle.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/ssl.h>
#include <poll.h>

#include "commands/async.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "storage/sinval.h"
#include "tcop/tcopprot.h"
#include "utils/timeout.h"
#include "utils/wait_event.h"

#include "member/process/client_output.h"
#include "sql/notify/idle.h"

static IdleWork works[IDLE_USERS];

static bool
has_work(void)
{
	return works[IDLE_WATCHES] != NULL || works[IDLE_POLL] != NULL;
}

/* Is there input that the socket no longer shows? */
static bool
has_buffered_input(void)
{
#ifdef USE_OPENSSL
	if (MyProcPort->ssl_in_use && SSL_has_pending(MyProcPort->ssl))
		return true;
#endif
#if PG_VERSION_NUM >= 170000
	return pq_buffer_remaining_data() > 0;
#else
	return pq_buffer_has_data();
#endif
}

/* Returns false if PostgreSQL must go on: to read, or to end the session. */
static bool
wait_for_work(long timeout_ms)
{
	WaitEvent	events[FeBeWaitSetNEvents];
	uint32		wanted = WL_SOCKET_READABLE;
	uint32		occurred = 0;
	struct pollfd input = {.fd = MyProcPort->sock, .events = POLLIN};
	int			n;

	/*
	 * With the latch set, WaitEventSetWait() would not report the socket.  So
	 * ask the kernel, or steady work could keep the next statement waiting.
	 */
	if (MyLatch->is_set)
		return poll(&input, 1, 0) <= 0;

	if (pq_is_send_pending())
	{
		wanted |= WL_SOCKET_WRITEABLE;
		timeout_ms = -1;
	}
	ModifyWaitEvent(FeBeWaitSet, FeBeWaitSetSocketPos, wanted, NULL);
	n = WaitEventSetWait(FeBeWaitSet, timeout_ms, events, lengthof(events),
						 WAIT_EVENT_CLIENT_READ);
	for (int i = 0; i < n; i++)
		occurred |= events[i].events;
	return (occurred & (WL_SOCKET_READABLE | WL_POSTMASTER_DEATH)) == 0;
}

/*
 * Serve the interrupts that PostgreSQL serves while DoingCommandRead is set.
 * Only postgres.c can set that variable.
 */
static void
serve_interrupts(void)
{
	/* the next statement starts this timer again */
	if (get_timeout_active(CLIENT_CONNECTION_CHECK_TIMEOUT))
		disable_timeout(CLIENT_CONNECTION_CHECK_TIMEOUT, false);
	CheckClientConnectionPending = false;
	CHECK_FOR_INTERRUPTS();
	if (IdleStatsUpdateTimeoutPending)
	{
		IdleStatsUpdateTimeoutPending = false;
		(void) pgstat_report_stat(true);
	}
	if (catchupInterruptPending)
		ProcessCatchupInterrupt();

	/* a flush would block, and the session would then hold up the queue */
	if (notifyInterruptPending)
		ProcessNotifyInterrupt(false);
}

/* Returns false if the connection is lost, and sets when to work again. */
static bool
work_once(long *timeout_ms)
{
	*timeout_ms = 0;
	ResetLatch(MyLatch);
	serve_interrupts();
	if (pq_flush_if_writable() != 0)
		return false;
	if (pq_is_send_pending())
		return true;
	*timeout_ms = -1;
	for (int i = 0; i < IDLE_USERS; i++)
	{
		if (works[i] != NULL)
			*timeout_ms = idle_sooner(*timeout_ms, works[i] ());
	}
	return pq_flush_if_writable() == 0;
}

/*
 * Do the idle work until the client sends something.  An ERROR ends the session
 * meanwhile, since the client expects none, and there is no statement to cancel.
 */
static void
work_until_input(void)
{
	bool		exit_on_error = ExitOnAnyError;

	ExitOnAnyError = true;
	HOLD_CANCEL_INTERRUPTS();
	for (;;)
	{
		long		timeout_ms;

		if (!work_once(&timeout_ms))
			break;
		if (!has_work() && !pq_is_send_pending())
			break;
		if (!wait_for_work(timeout_ms))
			break;
	}
	RESUME_CANCEL_INTERRUPTS();
	ExitOnAnyError = exit_on_error;
}

static void
work_unless_input(void)
{
	if (has_work() && !has_buffered_input())
		work_until_input();
}

bool
idle_is_possible(void)
{
	if (MyBackendType != B_BACKEND || whereToSendOutput != DestRemote)
		return false;
#ifdef ENABLE_GSS
	/* has_buffered_input() cannot look into the buffer of GSSAPI */
	if (be_gssapi_get_enc(MyProcPort))
		return false;
#endif
	return true;
}

void
idle_set_work(IdleUser user, IdleWork work)
{
	works[user] = work;
	client_output_call_at(OUTPUT_IDLE, work_unless_input);
}
