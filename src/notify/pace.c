/*-------------------------------------------------------------------------
 *
 * pace.c
 *	  When the notifier may send a batch, and how large it may be.
 *
 * The first batch after a pause is sent immediately.  The next ones are sent
 * at intervals of at least pg_quorum.notify_interval.  With few listeners,
 * nothing else matters.
 *
 * With many listeners, reading the notifications takes most of the time:
 *
 * - Every listener is woken for every batch.  So the interval grows with the
 *   number of watches.
 * - Every listener reads every page of PostgreSQL's notification queue, which
 *   has only a few page buffers (8 up to PostgreSQL 16).  As long as all
 *   unread pages fit into these buffers, a thousand listeners read a batch in
 *   some tens of milliseconds.  Beyond that, they evict each other's pages,
 *   and a batch takes seconds, during which the next, larger batch
 *   accumulates.  So a batch waits until nearly everything before it has been
 *   read.  The distance between the queue's tail and head shows this.  A batch
 *   is also no larger than the buffers, unless there are few sessions and the
 *   previous batch had been read before this one was due.
 *
 * A listener that is inside a transaction does not read, and the queue's tail
 * stays where that listener is.  It must not delay the others.  So the wait
 * has a limit.  After it, batches are sent without regard to the tail, until
 * it moves again.  They have the smallest size, and their interval is long
 * enough to wake every session of the database.  The interval does not depend
 * on an earlier measurement, because a wrong one could not be corrected
 * meanwhile.
 *
 * The tail also stands still while listeners evict each other's pages.  More
 * batches would keep them doing so.  These listeners wait for the locks of the
 * buffers, and that tells the two cases apart.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/notify/pace.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/fmgrprotos.h"
#include "utils/guc.h"
#include "utils/wait_event.h"

#include "clock.h"
#include "notify/pace.h"

/*
 * Range of the batch size.  The smallest batch fits into the queue's buffers.
 */
#define MIN_BATCH_BYTES			(6 * BLCKSZ)
#define MAX_BATCH_BYTES			(1024 * 1024)

/* Limit for a larger batch, multiplied by the sessions that may read it */
#define MAX_READ_BYTES			(16 * MAX_BATCH_BYTES)

/*
 * If a batch is unread after this time, some listener is considered stuck.
 * The time grows with the number of sessions, since any of them may listen.
 */
#define MIN_STUCK_MS			100
#define MAX_STUCK_MS			500
#define STUCK_MS_PER_SESSION	2

/* Longest wait for listeners that compete for the queue */
#define MAX_CONTENDED_MS		2000

/*
 * A batch counts as read if at most this many pages are unread.  PostgreSQL
 * does not wake a listener of another database for so few (QUEUE_CLEANUP_DELAY
 * in async.c).
 */
#define READ_PAGES				3

/* Time to wake one listener, and the longest interval that results from it */
#define WAKE_US					100
#define MAX_REST_MS				250

/* First and longest delay before a failed batch is sent again */
#define MIN_RETRY_MS			50
#define MAX_RETRY_MS			10000

/*
 * The notifier uses at most this part of the notification queue.  The rest is
 * left to applications, whose transactions fail if the queue is full.
 */
#define QUEUE_USAGE_LIMIT		0.75

/*
 * pace_init() -- see pace.h.
 */
void
pace_init(Pace *pace)
{
	memset(pace, 0, sizeof(*pace));
	pace->batch_bytes = MIN_BATCH_BYTES;
}

/*
 * The part of PostgreSQL's notification queue that is unread.  The SQL
 * function ignores its argument.  It also moves the queue's tail to the
 * slowest listener.
 */
static double
queue_usage(void)
{
	return DatumGetFloat8(DirectFunctionCall1(pg_notification_queue_usage,
											  (Datum) 0));
}

/*
 * The number of unread pages.  The SQL function returns a fraction of the
 * queue's size.
 */
static int64
queue_pages(void)
{
#if PG_VERSION_NUM >= 170000
	int64		size = atoi(GetConfigOption("max_notify_queue_pages", false,
											false));
#else
	int64		size = 1024 * 1024;
#endif

	return (int64) (queue_usage() * size + 0.5);
}

/*
 * pace_queue_full() -- see pace.h.
 */
bool
pace_queue_full(void)
{
	return queue_usage() > QUEUE_USAGE_LIMIT;
}

/*
 * Does a session wait for a buffer of the queue?  The locks differ between
 * versions of PostgreSQL, but their names do not.
 */
static bool
queue_is_contended(void)
{
	int			i;

	for (i = 0; i < MaxBackends; i++)
	{
		uint32		event = *(volatile uint32 *)
			&GetPGProcByNumber(i)->wait_event_info;
		const char *name;

		if (event < PG_WAIT_LWLOCK ||
			event >= PG_WAIT_LWLOCK + LWTRANCHE_FIRST_USER_DEFINED)
			continue;
		name = pgstat_get_wait_event(event);
		if (strcmp(name, "NotifySLRU") == 0 ||
			strcmp(name, "NotifyBuffer") == 0)
			return true;
	}
	return false;
}

/* PostgreSQL does not tell how many sessions listen, so all count */
static long
count_sessions(void)
{
	return Max(CountDBBackends(MyDatabaseId), 1);
}

/* The time that this many listeners get to wake up and read a batch */
static long
rest_ms(long listeners)
{
	return Min(listeners * WAKE_US / 1000, MAX_REST_MS);
}

/*
 * All listeners have read the last batch.  If the next batch had to wait for
 * that, make batches smaller, otherwise larger.
 */
static void
note_read(Pace *pace)
{
	pace->stuck = false;
	pace->unread = false;
	if (pace->waited)
		pace->batch_bytes = Max(pace->batch_bytes / 2, MIN_BATCH_BYTES);
	else
		pace->batch_bytes = Min(pace->batch_bytes * 2, MAX_BATCH_BYTES);
}

/*
 * Some listener has not read the last batch after elapsed_ms.  Returns the time
 * to wait in ms; 0 if the next batch may be sent nevertheless.
 */
static long
wait_for_listeners(Pace *pace, long elapsed_ms)
{
	long		sessions = count_sessions();
	long		limit_ms = pace->stuck ? rest_ms(sessions) :
		Min(MIN_STUCK_MS + sessions * STUCK_MS_PER_SESSION, MAX_STUCK_MS);

	if (elapsed_ms < limit_ms ||
		(elapsed_ms < MAX_CONTENDED_MS && queue_is_contended()))
	{
		pace->waited = true;
		return Max(elapsed_ms / 8, 1);
	}
	if (!pace->stuck)
		elog(DEBUG1, "notifier no longer waits for the slowest listener");
	pace->stuck = true;
	pace->unread = false;
	pace->batch_bytes = MIN_BATCH_BYTES;
	return 0;
}

/*
 * pace_wait_ms() -- see pace.h.
 *
 * Call this only when there is something to send.
 */
long
pace_wait_ms(Pace *pace)
{
	ClockTime	now = clock_now();
	long		left_ms = clock_ms_between(now, pace->next);

	if (left_ms > 0)
		return left_ms;
	if (!pace->unread)
		return 0;
	if (queue_pages() > READ_PAGES)
		return wait_for_listeners(pace, clock_ms_between(pace->sent_at, now));
	note_read(pace);
	return 0;
}

/*
 * pace_batch_bytes() -- see pace.h.
 */
Size
pace_batch_bytes(const Pace *pace)
{
	Size		limit = Max(MAX_READ_BYTES / count_sessions(), MIN_BATCH_BYTES);

	return Min(pace->batch_bytes, limit);
}

/*
 * pace_done() -- see pace.h.
 */
void
pace_done(Pace *pace, ClockTime start, bool sent, bool more, int interval_ms,
		  long watches)
{
	pace->retry_ms = 0;
	if (sent)
	{
		pace->sent_at = clock_now();
		pace->unread = true;
		pace->waited = false;
		if (!more)
			interval_ms = Max(interval_ms, rest_ms(watches));
	}
	pace->next = clock_plus_ms(start, interval_ms);
}

/*
 * pace_failed() -- see pace.h.
 */
void
pace_failed(Pace *pace)
{
	pace->retry_ms = Min(Max(pace->retry_ms * 2, MIN_RETRY_MS), MAX_RETRY_MS);
	pace->next = clock_plus_ms(clock_now(), pace->retry_ms);
}
