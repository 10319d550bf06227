/*-------------------------------------------------------------------------
 *
 * turns.c
 *	  Readers with a backlog take turns.
 *
 * One large change can give a thousand sessions work at the same moment.  If
 * all were runnable, every other process would queue behind them at each
 * wake-up, and a single put would take seconds.  So each part of a backlog
 * books processor time in one calendar, which has half of the processors.  A
 * reader that is alone never waits, and one whose client does not read books
 * nothing.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/turns.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "storage/spin.h"

#include "fairness/processors.h"
#include "sql/notify/feed/turns.h"

/* A backlog: so much of the feed, or so many revisions before the feed */
#define BACKLOG_BYTES			(32 * 1024)
#define BACKLOG_REVISIONS		1000

/* A part is expected to cost what the last one did, up to a limit */
#define FIRST_COST_US			700
#define MOST_COST_US			10000

typedef struct Calendar
{
	slock_t		mutex;
	ClockTime	free_from;
} Calendar;

typedef struct Turn
{
	ClockTime	booked;			/* its next one, or 0 */
	int64		used_us;		/* processor time at its last one, or 0 */
} Turn;

static Calendar *calendar = NULL;
static Turn turns[FOLLOWER_KINDS];

Size
turns_shmem_size(void)
{
	return sizeof(Calendar);
}

void
turns_shmem_init(void)
{
	bool		found;

	calendar = ShmemInitStruct("pg_quorum turns", sizeof(Calendar), &found);
	if (found)
		return;
	SpinLockInit(&calendar->mutex);
	calendar->free_from = 0;
}

static bool
has_backlog(const Reader *reader)
{
	FollowerState state = follower_state(follower_of(reader->kind));

	if (reader_is_empty(reader) || state.nfresh > 0)
		return false;
	return state.since.revision - state.next.revision > BACKLOG_REVISIONS ||
		state.unread_end > state.unread.offset + BACKLOG_BYTES;
}

static ClockTime
book(ClockTime now, int64 cost_us)
{
	int			half = count_processors() / 2;
	int64		length = cost_us / Max(half, 1);
	ClockTime	begin;

	SpinLockAcquire(&calendar->mutex);
	begin = Max(calendar->free_from, now);
	calendar->free_from = begin + length;
	SpinLockRelease(&calendar->mutex);
	return begin;
}

long
turns_await(const Reader *reader)
{
	Turn	   *turn = &turns[reader->kind];
	ClockTime	now;

	if (reader_has_records(reader))
		return 0;
	if (!has_backlog(reader))
	{
		*turn = (Turn) {0};
		return 0;
	}
	now = clock_now();
	if (turn->booked == 0)
	{
		int64		cost_us = turn->used_us == 0 ? FIRST_COST_US :
			clock_used_us() - turn->used_us;

		turn->booked = book(now, Min(cost_us, MOST_COST_US));
	}

	/* no sleep is shorter than a millisecond */
	if (turn->booked - now >= 1000)
		return (turn->booked - now) / 1000;
	*turn = (Turn) {.used_us = clock_used_us()};
	return 0;
}
