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
 * it moves again.  They have the smallest size.  But the tail also stands still
 * while listeners evict each other's pages, and the two cases look alike.  So
 * each batch is then followed by the time that every session needs to read it
 * without any help from the buffers.  That lets such listeners catch up.  The
 * time does not depend on an earlier measurement, because a wrong one could
 * not be corrected meanwhile.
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
#include "storage/procarray.h"
#include "utils/fmgrprotos.h"
#include "utils/guc.h"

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

/* Time to read a page that is in no buffer, and the longest wait for that */
#define MISS_US					40
#define MAX_MISS_MS				2000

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

/* PostgreSQL does not tell how many sessions listen, so all count */
static long
count_sessions(void)
{
	return Max(CountDBBackends(MyDatabaseId), 1);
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
 * Some listener has not read the last batch after elapsed_ms, and so many
 * pages are unread.  Returns the time to wait in ms; 0 if the next batch may be
 * sent nevertheless.
 */
static long
wait_for_listeners(Pace *pace, long elapsed_ms, int64 pages)
{
	long		sessions = count_sessions();
	int64		read_us = WAKE_US + Max(pages - pace->pages, 0) * MISS_US;
	int64		limit_ms = pace->stuck ?
		Min(sessions * read_us / 1000, MAX_MISS_MS) :
		Min(MIN_STUCK_MS + sessions * STUCK_MS_PER_SESSION, MAX_STUCK_MS);

	if (elapsed_ms < limit_ms)
	{
		pace->waited = true;
		return Max(elapsed_ms / 8, 1);
	}
	if (!pace->stuck)
		elog(DEBUG1, "notifier no longer waits for the slowest listener");
	pace->stuck = true;
	pace->pages = pages;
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
	int64		pages;

	if (left_ms > 0)
		return left_ms;
	if (!pace->unread)
		return 0;
	pages = queue_pages();
	if (pages > READ_PAGES)
		return wait_for_listeners(pace, clock_ms_between(pace->sent_at, now),
								  pages);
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
			interval_ms = Max(interval_ms,
							  Min(watches * WAKE_US / 1000, MAX_REST_MS));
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
