/*-------------------------------------------------------------------------
 *
 * effort.c
 *	  What this member spends its time on.
 *
 * A leader sees only that a follower is slow.  Whether that is the follower's
 * disk, its processor or the link, only the follower can tell.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/effort.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/reports/effort.h"
#include "member/reports/pace.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "member/volume/throttle.h"

/* A few slow flushes in a row show a slow disk too, if they take so long */
#define SLOW_ROW_MS		5000

typedef struct EffortMeter
{
	Effort		shown;
	ClockTime	turn_ended_at;
	uint64		unflushed;		/* bytes, since then */

	/* since the last sample */
	ClockTime	sampled_at;
	int64		processor_usec; /* processor_time() at that sample */
	int64		turns_usec;
	double		unflushed_usec; /* bytes times their wait */

	/* flushes */
	raft_seq	durable;
	ClockTime	waits_since;	/* for the present one; 0: there is none */
	PaceMean	flush_usec;
	uint64		slow_row_usec;	/* of the slow ones since the last fast one */
	int			slow_row;		/* their number, up to two */
	ClockTime	flushed_at;
} EffortMeter;

static int64
processor_time(void)
{
	struct timespec used;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
	return (int64) used.tv_sec * 1000000 + used.tv_nsec / 1000;
}

static uint64
unflushed_bytes(void)
{
	struct raft_status status;

	if (worker->raft == NULL || worker->seq_written == worker->seq_durable)
		return 0;
	raft_status(worker->raft, &status);
	return raft_log_offset(worker->raft, status.last) -
		raft_log_offset(worker->raft, status.durable);
}

static void
note_flushes(EffortMeter *meter, ClockTime now)
{
	if (meter->durable != worker->seq_durable)
	{
		bool		slow = worker->flush_usec > SLOW_DISK_MS * 1000;

		pace_mean_add(&meter->flush_usec, (double) worker->flush_usec);
		meter->slow_row = slow ? Min(meter->slow_row + 1, 2) : 0;
		meter->slow_row_usec = slow ?
			meter->slow_row_usec + worker->flush_usec : 0;
		meter->durable = worker->seq_durable;
		meter->flushed_at = now;
		meter->waits_since = 0;
	}
	if (meter->waits_since == 0 && worker->seq_written != worker->seq_durable)
		meter->waits_since = now;
}

long
effort_flush_waits(void)
{
	const EffortMeter *meter = worker->effort;

	if (meter == NULL || meter->waits_since == 0)
		return 0;
	return clock_ms_between(meter->waits_since, meter->turn_ended_at);
}

/* One slow flush that has ended is no slow disk */
static bool
has_slow_row(const EffortMeter *meter, ClockTime now)
{
	long		waits = effort_flush_waits();

	if (waits >= SLOW_ROW_MS)
		return true;
	return meter->slow_row + (waits > SLOW_DISK_MS) >= 2 &&
		meter->slow_row_usec / 1000 + waits >= SLOW_ROW_MS &&
		!clock_exceeds(meter->flushed_at, now, SHOWN_MS);
}

static uint32
percent(int64 part, int64 whole)
{
	return (uint32) (100 * Min(Max(part, 0), whole) / whole);
}

static void
take_sample(EffortMeter *meter, ClockTime now)
{
	Effort	   *shown = &meter->shown;
	int64		elapsed = now - meter->sampled_at;
	int64		computed = processor_time() - meter->processor_usec;

	shown->working = percent(computed, elapsed);

	/* a worker that takes nothing until the WAL has room waits for its disk */
	shown->waiting = throttle_lasts() ? 100 :
		percent(meter->turns_usec - computed, elapsed);
	shown->unflushed = (uint64) (meter->unflushed_usec / elapsed);
	meter->sampled_at = now;
	meter->processor_usec += computed;
	meter->turns_usec = 0;
	meter->unflushed_usec = 0;
}

/* A slow disk may have changed too much to wait for the end of its flushes */
static double
flush_ms(const EffortMeter *meter)
{
	double		mean = meter->flush_usec.value / 1000;
	double		lately = Max(worker->flush_usec / 1000.0, effort_flush_waits());

	return meter->shown.slow_disk && lately > PACE_OUTLIER * mean ? lately :
		mean;
}

static EffortMeter *
create_meter(ClockTime now)
{
	EffortMeter *meter = MemoryContextAllocZero(worker->context,
												sizeof(EffortMeter));

	meter->shown.known = true;
	meter->turn_ended_at = meter->sampled_at = now;
	meter->processor_usec = processor_time();
	return meter;
}

void
effort_note_turn(ClockTime now, bool slow_flushes)
{
	ClockTime	began = (ClockTime) gauge_get(&member_shared->worker_seen);
	EffortMeter *meter;

	if (worker->effort == NULL)
		worker->effort = create_meter(now);
	meter = worker->effort;
	meter->turns_usec += now - Max(began, meter->turn_ended_at);
	meter->unflushed_usec +=
		(double) meter->unflushed * (now - meter->turn_ended_at);
	meter->turn_ended_at = now;
	meter->unflushed = unflushed_bytes();
	note_flushes(meter, now);
	meter->shown.slow_disk = slow_flushes || has_slow_row(meter, now);
	meter->shown.flush_ms = pace_steady(meter->shown.flush_ms, flush_ms(meter));
	if (clock_exceeds(meter->sampled_at, now, PACE_SAMPLE_MS))
		take_sample(meter, now);
}

Effort
effort_get(void)
{
	return worker->effort != NULL ? worker->effort->shown : (Effort) {0};
}
