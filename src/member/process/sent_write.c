/*-------------------------------------------------------------------------
 *
 * sent_write.c
 *	  The write to the cluster that decides a session's transaction.
 *
 * To a client, a cancellation or a FATAL error means that its transaction was
 * rolled back, and some drivers then run it again.  But nothing undoes a write
 * that the cluster has made.  So interrupts are held from the moment at which
 * the write is sent until the local commit, as PostgreSQL holds them while it
 * writes its commit record.  pg_quorum.request_timeout limits the wait.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/sent_write.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/socket.h>

#include "access/xact.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/timeout.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "member/process/client_output.h"
#include "member/process/sent_write.h"

/* Interval at which a session that is to end looks for a stalled client */
#define STALL_CHECK_MS		1000

static bool is_expected = false;
static bool is_sent = false;
static TimeoutId stall_timer;

/* The session was told to end, but its client has yet to hear of a commit */
static volatile sig_atomic_t is_end_put_off = false;

static void
resume_end(void)
{
	if (!is_end_put_off)
		return;
	is_end_put_off = false;
	ProcDiePending = true;
	InterruptPending = true;
	SetLatch(MyLatch);
}

/*
 * Timeout handler.  A client that neither reads its result nor sends its Sync
 * must not hold up a shutdown.  A connection that just ends promises nothing.
 */
static void
leave_stalled_client(void)
{
	uint32		event = *my_wait_event_info;

	resume_end();
	if (ProcDiePending && MyProcPort != NULL &&
		(event == WAIT_EVENT_CLIENT_READ || event == WAIT_EVENT_CLIENT_WRITE))
		(void) shutdown(MyProcPort->sock, SHUT_RDWR);
}

/*
 * Drivers take any error before ReadyForQuery for the outcome of their COMMIT.
 * In the extended protocol, the session would end before it has read the Sync.
 * So the end waits for ReadyForQuery, the stall timer or the next transaction.
 */
static void
put_off_end(void)
{
	ProcDiePending = false;
	is_end_put_off = true;
	client_output_call_at(OUTPUT_READY, resume_end);
	enable_timeout_after(stall_timer, STALL_CHECK_MS);
}

static void
forget_write(void)
{
	is_sent = false;
	disable_timeout(stall_timer, false);
}

/* Any ERROR ends the hold; "others" are the holds that the caller has now */
static void
end_hold(uint32 others)
{
	forget_write();
	if (InterruptHoldoffCount > others)
		RESUME_INTERRUPTS();
}

/* XactCallback */
static void
on_transaction(XactEvent event, void *arg)
{
	resume_end();
	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT)
		return;
	is_expected = false;
	if (!is_sent)
		return;
	if (event == XACT_EVENT_COMMIT)
	{
		end_hold(1);
		if (ProcDiePending && whereToSendOutput == DestRemote)
			put_off_end();
		return;
	}

	/*
	 * The error has ended all holds.  The client must not take a FATAL error
	 * for the outcome, so none is sent, as in SyncRepWaitForLSN().
	 */
	forget_write();
	if (ProcDiePending)
		whereToSendOutput = DestNone;
}

void
sent_write_expect(void)
{
	static bool is_registered = false;

	if (unlikely(!is_registered))
	{
		stall_timer = RegisterTimeout(USER_TIMEOUT, leave_stalled_client);
		RegisterXactCallback(on_transaction, NULL);
		is_registered = true;
	}
	resume_end();
	CHECK_FOR_INTERRUPTS();
	is_expected = true;
}

void
sent_write_begin(void)
{
	if (!is_expected || is_sent)
		return;
	HOLD_INTERRUPTS();
	is_sent = true;
	enable_timeout_every(stall_timer,
						 TimestampTzPlusMilliseconds(GetCurrentTimestamp(),
													 STALL_CHECK_MS),
						 STALL_CHECK_MS);
}

void
sent_write_refused(void)
{
	if (is_sent)
		end_hold(0);
}

bool
sent_write_exists(void)
{
	return is_sent;
}

bool
sent_write_is_interrupted(void)
{
	return is_sent &&
		(QueryCancelPending || ProcDiePending || ClientConnectionLost);
}
