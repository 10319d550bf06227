/*-------------------------------------------------------------------------
 *
 * throttle.c
 *	  Making the raft worker write no faster than its volume allows.
 *
 * The flusher says how far the WAL may go (wal_files.c).  Near that limit the
 * worker writes nothing but its term, its vote and its own small commands,
 * until a checkpoint has ended.  Heartbeats and renewals of leases go on.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/throttle.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "member/volume/sizes.h"
#include "member/volume/throttle.h"
#include "member/world/world.h"

/* What was taken can usually still be applied, so that reads need not wait */
#define TAKE_MARGIN				ROOM_WAL_MARGIN
#define WRITE_MARGIN			(ROOM_WAL_MARGIN / 2)

typedef struct Throttle
{
	XLogRecPtr	expected_end;	/* of the WAL, with all that this turn took */
	XLogRecPtr	measured_at;	/* its end when the flusher was last asked */
	uint64		window;			/* as of the start of the turn */
	ClockTime	since;			/* nothing may be taken; else 0 */
	Timer		retry;
} Throttle;

Throttle *
throttle_create(void)
{
	Throttle   *throttle = palloc0(sizeof(Throttle));

	throttle->window = sizes_room().window;
	return throttle;
}

uint64
throttle_window(void)
{
	return worker->throttle->window;
}

static void
ask_flusher(Throttle *throttle)
{
	throttle->measured_at = world_wal_end();
	gauge_set(&member_shared->disks_asked, true);
	wake_procno(member_shared->flusher_procno);
}

static bool
may_reach(XLogRecPtr position)
{
	Throttle   *throttle = worker->throttle;

	if (position < gauge_get(&member_shared->wal_limit))
		return true;

	/* the end of a checkpoint wakes nobody */
	if (!timer_is_set(&throttle->retry) && phase_takes_part())
	{
		ask_flusher(throttle);
		worker_wake_at(&throttle->retry, clock_plus_ms(clock_now(), POLL_MS));
	}
	return false;
}

void
throttle_turn(void)
{
	Throttle   *throttle = worker->throttle;

	throttle->window = sizes_room().window;
	throttle->expected_end = world_wal_end();
	if (throttle->expected_end - throttle->measured_at >= throttle_window())
		ask_flusher(throttle);
	if (throttle_may_take())
		throttle->since = 0;
	else if (throttle->since == 0)
		throttle->since = clock_now();
}

bool
throttle_may_take(void)
{
	return may_reach(worker->throttle->expected_end + TAKE_MARGIN);
}

/* They go to the log, and to the store */
void
throttle_took(uint64 bytes)
{
	worker->throttle->expected_end += 2 * bytes;
}

bool
throttle_may_write(void)
{
	return may_reach(world_wal_end() + WRITE_MARGIN);
}

bool
throttle_lasts(void)
{
	return worker->throttle->since != 0 &&
		clock_exceeds(worker->throttle->since, clock_now(), ELECTION_OVER_MS);
}
