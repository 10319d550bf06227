/*-------------------------------------------------------------------------
 *
 * revision_clock.c
 *	  The revision to which a restore or a recovery jumps.
 *
 * Clusters that stem from one backup know nothing of each other, and share only
 * the time of day.  So a jump goes to the number of microseconds since the year
 * 2000.  No cluster makes a million revisions in a second, so each jump passes
 * all revisions that were made after earlier ones.  Jumps do not add up, and
 * stay below 2^53, which is the limit of exact integers in JavaScript.
 *
 * A store can be ahead of the clock: that is wrong or was so, or somebody has
 * chosen a high revision.  Then the clock is advanced by as few whole "laps" as
 * it takes.  Later jumps of this store and of its backups mostly need the same
 * number of laps, so they keep their order too, and do not add up either.
 *
 * Only the backend that asks for a jump reads the clock.  The state machine
 * gets the result, as it gets a revision that a user has given.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/revision_clock.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "json/pbjson.h"
#include "sql/copy/revision_clock.h"

/* A clock is taken to be wrong before 2026, and after 2200. */
#define EARLIEST_TIME		(INT64CONST(9497) * USECS_PER_DAY)
#define LATEST_TIME			(INT64CONST(73049) * USECS_PER_DAY)

/*
 * About 116 days.  A longer lap changes more seldom between two restores of a
 * backup.  A shorter one costs less each time that a clock has gone back.
 */
#define LAP					INT64CONST(10000000000000)

/* A jump waits for a clock that is behind by at most this. */
#define MAX_WAIT			(5 * USECS_PER_SEC)
#define WAIT_STEP			(USECS_PER_SEC / 10)

/* Revisions that other clients may make until the jump is carried out */
#define MARGIN				INT64CONST(100000)

static bool
is_plausible(TimestampTz time)
{
	return time >= EARLIEST_TIME && time < LATEST_TIME;
}

/* Advance the time by whole laps, until it is near the revision or beyond it */
static int64
add_laps(TimestampTz time, int64 revision)
{
	int64		least = Max(revision - MAX_WAIT, EARLIEST_TIME);
	int64		result = is_plausible(time) ? time : time % LAP;

	if (result < least)
		result += (least - result + LAP - 1) / LAP * LAP;
	return result;
}

static void
sleep_interruptibly(int64 usec)
{
	for (int64 left = usec; left > 0; left -= WAIT_STEP)
	{
		pg_usleep((long) Min(left, WAIT_STEP));
		CHECK_FOR_INTERRUPTS();
	}
}

/*
 * revision_clock_read() -- see revision_clock.h.
 */
int64
revision_clock_read(int64 revision)
{
	return add_laps(GetCurrentTimestamp(), revision);
}

/*
 * revision_clock_jump() -- see revision_clock.h.
 */
int64
revision_clock_jump(int64 lowest)
{
	TimestampTz now = GetCurrentTimestamp();
	int64		clock = add_laps(now, lowest + MARGIN);
	int64		revision = Max(clock, lowest + MARGIN);

	if (clock != now)
		ereport(WARNING,
				(is_plausible(now) ?
				 errmsg("the revisions are ahead of the server's clock") :
				 errmsg("the server's clock is wrong"),
				 errdetail("The clock shows %s.  Revision %lld exceeds all that this store has or gets, but perhaps not the tokens of another cluster that stems from the same data.",
						   timestamptz_to_str(now), (long long) revision),
				 errhint("Check the clock.  If clients have seen higher tokens, restore a backup with a revision above those.")));
	if (revision > MAX_EXACT_DOUBLE)
		ereport(WARNING,
				(errmsg("revision %lld is too high to be exact as a number of JavaScript",
						(long long) revision)));
	sleep_interruptibly(revision - clock);
	return revision;
}
