/*-------------------------------------------------------------------------
 *
 * disk_meter.c
 *	  How fast the disk of this member flushes.
 *
 * The meter records each flush of the log, and alone judges them.  What a
 * member does about its disk, and what it says of it, follows from its answers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/disk_meter.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/reports/disk_meter.h"
#include "member/reports/pace.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"

/* A row of slow flushes shows a slow disk if it has so many, or is so long */
#define ROW_FLUSHES		10
#define ROW_MS			5000

/* The moving average of the durations spans about so many flushes */
#define AVERAGE_OVER	8

typedef struct DiskMeter
{
	uint32		present_ms;
	uint64		last_usec;
	ClockTime	last_ended_at;
	uint64		average_usec;	/* which an outlier raises at once */
	PaceMean	usual_usec;		/* which ignores an outlier */

	/* the slow flushes since the last fast one */
	uint64		row_flushes;
	uint64		row_ms;
	ClockTime	logged_at;

	/* the longest flush of the present period, and of the one before */
	uint32		longest_ms[2];
	ClockTime	period_began;
} DiskMeter;

DiskMeter *
disk_meter_create(void)
{
	return palloc0(sizeof(DiskMeter));
}

/* ---------- recording ---------- */

static uint32
to_ms(uint64 usec)
{
	return (uint32) Min(usec / 1000, PG_UINT32_MAX);
}

static void
note_longest(DiskMeter *meter, uint32 ms)
{
	ClockTime	now = clock_now();

	/* after a pause, such as a suspension, both periods are over */
	if (clock_exceeds(meter->period_began, now, 2 * YIELD_EVERY_MS))
		meter->longest_ms[0] = 0;
	if (clock_exceeds(meter->period_began, now, YIELD_EVERY_MS))
	{
		meter->longest_ms[1] = meter->longest_ms[0];
		meter->longest_ms[0] = 0;
		meter->period_began = now;
	}
	meter->longest_ms[0] = Max(meter->longest_ms[0], ms);
	worker->longest_flush_ms = Max(meter->longest_ms[0], meter->longest_ms[1]);
}

/* The log tells of a slow disk no later than the status does */
static void
log_if_slow(DiskMeter *meter)
{
	if (!disk_is_slow() || !worker_may_log(&meter->logged_at))
		return;
	ereport(LOG,
			(errmsg("disk is slow"),
			 errdetail("Each flush of the WAL has taken more than %d ms for the last %llu ms.",
					   SLOW_DISK_MS,
					   (unsigned long long) meter->row_ms + meter->present_ms),
			 errhint("Check the disk that holds the WAL.")));
}

void
disk_meter_note_flush(uint64 usec)
{
	DiskMeter  *meter = worker->disk_meter;
	uint32		ms = to_ms(usec);

	meter->present_ms = 0;
	meter->last_usec = usec;
	meter->last_ended_at = clock_now();
	meter->average_usec =
		(meter->average_usec * (AVERAGE_OVER - 1) + usec) / AVERAGE_OVER;
	pace_mean_add(&meter->usual_usec, (double) usec);
	note_longest(meter, ms);

	meter->row_flushes = ms > SLOW_DISK_MS ? meter->row_flushes + 1 : 0;
	meter->row_ms = ms > SLOW_DISK_MS ? meter->row_ms + ms : 0;
	log_if_slow(meter);
}

void
disk_meter_note_wait(uint64 usec)
{
	DiskMeter  *meter = worker->disk_meter;

	meter->present_ms = to_ms(usec);
	note_longest(meter, meter->present_ms);
	log_if_slow(meter);
}

/* ---------- figures ---------- */

long
disk_present_flush_ms(void)
{
	return worker->disk_meter->present_ms;
}

uint64
disk_last_flush_usec(void)
{
	return worker->disk_meter->last_usec;
}

/* A slow disk may have changed too much to wait for the end of its flushes */
double
disk_usual_flush_ms(void)
{
	const DiskMeter *meter = worker->disk_meter;
	double		usual = meter->usual_usec.value / 1000;
	double		lately = Max(meter->last_usec / 1000.0, meter->present_ms);

	return disk_is_slow() && lately > PACE_OUTLIER * usual ? lately : usual;
}

/* ---------- verdicts ---------- */

FlushGrade
flush_grade(uint32 ms)
{
	if (ms >= (uint32) HAND_OVER_AFTER_MS)
		return FLUSH_HUNG;
	return ms > (uint32) SUCCESSOR_FLUSH_MS ? FLUSH_LATE : FLUSH_PROMPT;
}

/* One slow flush that has ended is no slow disk */
bool
disk_is_slow(void)
{
	const DiskMeter *meter = worker->disk_meter;
	uint64		flushes = meter->row_flushes +
		(meter->present_ms > SLOW_DISK_MS ? 1 : 0);

	if (meter->present_ms >= ROW_MS)
		return true;
	if (flushes < 2 ||
		clock_exceeds(meter->last_ended_at, clock_now(), SHOWN_MS))
		return false;
	return meter->row_flushes >= ROW_FLUSHES ||
		meter->row_ms + meter->present_ms >= ROW_MS;
}

bool
disk_hangs(void)
{
	return flush_grade(worker->disk_meter->present_ms) == FLUSH_HUNG;
}

bool
disk_flushes_within(int64 usec)
{
	const DiskMeter *meter = worker->disk_meter;

	return (int64) Max(meter->average_usec, meter->last_usec) <= usec;
}
