/*-------------------------------------------------------------------------
 *
 * revision_clock.c
 *	  The revision to which a restore or a recovery jumps.
 *
 * Clusters that stem from one backup know nothing of each other, and share only
 * the time of day.  So a jump goes to the reading of a clock that ticks 100,000
 * times a second.  A burst of sequential keys can be faster, but what counts is
 * a cluster's average since its last jump.  So each jump passes the revisions
 * that were made after earlier ones.  Jumps do not add up, and stay below 10^14
 * until 2057.  Lua prints no more digits, so its clients would resume their
 * watches at a rounded revision.
 *
 * Some stores have jumped by a faster clock (migration/README.md).  So may
 * their lost relatives, and therefore these stores stay with that clock.
 *
 * A store can be ahead of its clock: that is wrong or was so, or somebody has
 * chosen a high revision.  If such a store may have lost writes, the clock is
 * advanced by as few whole "laps" as it takes.  Later jumps from the same data
 * mostly need the same number of laps, so they keep their order too.
 *
 * Only the process that asks for a jump reads the clock.  The state machine
 * gets the result, as it gets a revision that a user has given.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/revision_clock.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "member/membership/revision_clock.h"
#include "util/reason.h"

/* The time of day is taken to be wrong before 2026, and after 2200. */
#define EARLIEST_TIME		(INT64CONST(9497) * USECS_PER_DAY)
#define LATEST_TIME			(INT64CONST(73049) * USECS_PER_DAY)

/*
 * About 116 days.  A longer lap changes more seldom between two jumps from the
 * same data.  A shorter one costs less each time that a clock has gone back.
 */
#define LAP_USEC			INT64CONST(10000000000000)

/* A jump waits for a clock that is behind by at most this. */
#define MAX_WAIT_USEC		(5 * USECS_PER_SEC)
#define WAIT_STEP_USEC		(USECS_PER_SEC / 10)

/* Replaces REVISION_MARGIN in a jump that cannot wait for the clock anyway */
#define WIDE_MARGIN			INT64CONST(10000000)

typedef struct RevisionClock
{
	int64		first;			/* its reading at EARLIEST_TIME */
	int64		tick_usec;
} RevisionClock;

/*
 * The usual clock does not reach the fast one's first reading by LATEST_TIME.
 */
static const RevisionClock usual_clock = {REVISION_CLOCK_BASE + 1, 10};
static const RevisionClock fast_clock = {EARLIEST_TIME, 1};

static const RevisionClock *
clock_of(int64 revision)
{
	return revision >= fast_clock.first ? &fast_clock : &usual_clock;
}

/* A reading from a wrong time could be below the tokens of a lost cluster. */
static int64
read_clock(const RevisionClock *clock)
{
	TimestampTz now = GetCurrentTimestamp();

	if (now < EARLIEST_TIME || now >= LATEST_TIME)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("wrong_clock"),
				 errmsg("the server's clock is wrong"),
				 errdetail("It shows %s.  A restore or a recovery takes its revision from the clock.",
						   timestamptz_to_str(now)),
				 errhint("Set the clock.")));
	return clock->first + (now - EARLIEST_TIME) / clock->tick_usec;
}

/* The highest revision for which a jump would wait, given this reading */
static int64
reach_of(const RevisionClock *clock, int64 reading)
{
	return reading + MAX_WAIT_USEC / clock->tick_usec;
}

/*
 * Wait until the clock has gone from this reading to the revision, and return
 * the later of the two.  Otherwise the next jump could be the lower one.
 */
static int64
await_revision(const RevisionClock *clock, int64 reading, int64 revision)
{
	if (revision <= reading)
		return reading;
	for (int64 left = (revision - reading) * clock->tick_usec; left > 0;
		 left -= WAIT_STEP_USEC)
	{
		pg_usleep((long) Min(left, WAIT_STEP_USEC));
		CHECK_FOR_INTERRUPTS();
	}
	return revision;
}

/*
 * revision_clock_read() -- see revision_clock.h.
 */
int64
revision_clock_read(int64 revision)
{
	return read_clock(clock_of(revision));
}

/*
 * revision_clock_is_behind() -- see revision_clock.h.
 */
bool
revision_clock_is_behind(int64 revision)
{
	const RevisionClock *clock = clock_of(revision);

	return revision > reach_of(clock, read_clock(clock));
}

/*
 * revision_clock_pass() -- see revision_clock.h.
 */
int64
revision_clock_pass(int64 lowest)
{
	const RevisionClock *clock = clock_of(lowest);
	int64		reading = read_clock(clock);

	if (lowest + REVISION_MARGIN > reach_of(clock, reading))
		return lowest + WIDE_MARGIN;
	return await_revision(clock, reading, lowest + REVISION_MARGIN);
}

/*
 * revision_clock_recover() -- see revision_clock.h.
 */
int64
revision_clock_recover(int64 revision)
{
	const RevisionClock *clock = clock_of(revision);
	int64		reading = read_clock(clock);
	int64		lap = LAP_USEC / clock->tick_usec;
	int64		missing = revision + REVISION_MARGIN - reach_of(clock, reading);

	if (missing > 0)
		reading += (missing + lap - 1) / lap * lap;
	return await_revision(clock, reading, revision + REVISION_MARGIN);
}
