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

#include "member/reports/disk_meter.h"
#include "member/reports/effort.h"
#include "member/reports/pace.h"
#include "member/shmem/shared.h"
#include "member/state/worker_state.h"
#include "member/volume/throttle.h"

typedef struct EffortMeter
{
	Effort		shown;
	ClockTime	turn_ended_at;
	uint64		unflushed;		/* bytes, since then */

	/* since the last sample */
	ClockTime	sampled_at;
	int64		processor_usec; /* clock_used_us() at that sample */
	int64		turns_usec;
	double		unflushed_usec; /* bytes times their wait */
} EffortMeter;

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
	int64		computed = clock_used_us() - meter->processor_usec;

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

static EffortMeter *
create_meter(ClockTime now)
{
	EffortMeter *meter = MemoryContextAllocZero(worker->context,
												sizeof(EffortMeter));

	meter->shown.known = true;
	meter->turn_ended_at = meter->sampled_at = now;
	meter->processor_usec = clock_used_us();
	return meter;
}

void
effort_note_turn(ClockTime now)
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
	meter->shown.slow_disk = disk_is_slow();
	meter->shown.flush_ms = pace_steady(meter->shown.flush_ms,
										disk_usual_flush_ms());
	if (clock_exceeds(meter->sampled_at, now, PACE_SAMPLE_MS))
		take_sample(meter, now);
}

Effort
effort_get(void)
{
	return worker->effort != NULL ? worker->effort->shown : (Effort) {0};
}
