/*-------------------------------------------------------------------------
 *
 * pace.c
 *	  When the notifier may send a batch, and how large it may be.
 *
 * The first batch after a pause is sent immediately.  The next ones are sent
 * at intervals of at least pg_quorum.notify_interval.  With few listeners,
 * nothing else matters.
 *
 * With many listeners, reading the notifications takes most of the time.  Up to
 * PostgreSQL 18, every listener is woken for every batch, so there the interval
 * grows with the number of watches.
 *
 * And a listener that is woken reads every page of PostgreSQL's notification
 * queue, which has only a few page buffers (8 up to PostgreSQL 16).  As long as
 * all unread pages fit into these buffers, a thousand listeners read them in
 * some tens of milliseconds.  Beyond that, they evict each other's pages,
 * and can take seconds.
 *
 * So the unread pages have a limit, the window, and a batch takes only what is
 * free of it.  The distance between the queue's tail and head shows what is
 * unread.
 *
 * A listener that is inside a transaction does not read, and the tail stays
 * where that listener is.  It must not delay the others.  So the wait for the
 * tail has a limit: the time in which the listeners that are still behind would
 * read the last batch even if they evicted each other's pages.  That is short
 * when only a few are left.  And whatever holds them up, batches never come
 * faster than they can be read in the worst case, so every backlog ends.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/pace.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "commands/async.h"
#include "miscadmin.h"
#include "utils/fmgrprotos.h"
#include "utils/guc.h"

#include "util/clock.h"
#include "sql/notify/listeners.h"
#include "sql/notify/pace.h"

/*
 * Buffers that the window leaves free: for the page on which the first unread
 * notification begins, and for the event that takes a batch beyond its size
 */
#define SPARE_BUFFERS			2

/*
 * Few listeners get through pages that do not fit into the buffers quickly
 * enough.  Their window is this many pages for all together, and has a limit.
 */
#define SHARED_PAGES			2048
#define MAX_WINDOW_PAGES		128

/* What a notification takes in the queue beside its payload, roughly */
#define NOTIFICATION_BYTES		64

/*
 * Time for one listener to read one page that is not in a buffer.  With a
 * thousand listeners on two busy cores it takes about a third of this.
 */
#define EVICTED_PAGE_US			400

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
 * pace_queue_bytes() -- see pace.h.
 *
 * A notification does not continue on the next page, so it also takes its
 * share of the rest of its page.
 */
Size
pace_queue_bytes(Size payload_len)
{
	return BLCKSZ / Max(BLCKSZ / (payload_len + NOTIFICATION_BYTES), 1);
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

/* The time that this many listeners get to wake up and read a batch */
static long
rest_ms(long listeners)
{
	return Min(listeners * WAKE_US / 1000, MAX_REST_MS);
}

/* The unread pages that fit into the buffers of the queue */
static long
buffered_pages(void)
{
#if PG_VERSION_NUM >= 170000
	return Min(notify_buffers - SPARE_BUFFERS, MAX_WINDOW_PAGES);
#else
	return NUM_NOTIFY_BUFFERS - SPARE_BUFFERS;
#endif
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
	long		elapsed_ms = clock_ms_between(pace->sent_at, now);
	ListenerCount listeners;
	long		window;
	int64		room;

	if (left_ms > 0)
		return left_ms;
	listeners = listeners_count();
	window = Max(Min(SHARED_PAGES / Max(listeners.all, 1), MAX_WINDOW_PAGES),
				 buffered_pages());
	room = window - queue_pages();

	/*
	 * Half the window is at least 3 pages.  So many may stay unread, because
	 * PostgreSQL does not wake a listener of another database for them
	 * (QUEUE_CLEANUP_DELAY in async.c).
	 */
	if (room >= window / 2)
	{
		pace->batch_bytes = room * BLCKSZ;
		return 0;
	}

	left_ms = listeners.behind * pace->sent_pages * EVICTED_PAGE_US / 1000 -
		elapsed_ms;
	if (left_ms > 0)
		return Max(Min(left_ms, elapsed_ms) / 8, 1);
	elog(DEBUG1, "notifier goes on without %ld of %ld listeners",
		 listeners.behind, listeners.all);
	pace->batch_bytes = buffered_pages() * BLCKSZ;
	return 0;
}

/*
 * pace_done() -- see pace.h.
 */
void
pace_done(Pace *pace, ClockTime start, Size sent, bool more, int interval_ms,
		  long watches)
{
	pace->retry_ms = 0;
	if (sent > 0)
	{
		pace->sent_at = clock_now();
		pace->sent_pages = (long) ((sent + BLCKSZ - 1) / BLCKSZ);
		if (!more && NOTIFY_WAKES_ALL)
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
