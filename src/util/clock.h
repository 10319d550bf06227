/*-------------------------------------------------------------------------
 *
 * clock.h
 *	  The monotonic clock for all intervals and timeouts.
 *
 * It does not jump when an administrator or a time server sets the time of
 * day, so that no heartbeat is late and no timeout fires early.  Its value is
 * the same in all processes of a machine.  It has no meaning on other
 * machines, nor after a restart of the machine.
 *
 * Times that are shown to users, or compared with times of other machines, are
 * TimestampTz.  Reads with bounded staleness use another clock,
 * staleness_clock(), which also counts the time while the machine was
 * suspended.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/clock.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_CLOCK_H
#define PGQ_CLOCK_H

#include <limits.h>
#include <time.h>

/* Microseconds; 0 is earlier than any result of clock_now() */
typedef int64 ClockTime;

#define CLOCK_NEVER		PG_INT64_MAX

/*
 * The system's clock starts near 0 when the machine starts.  This offset
 * (about 35 years) makes 0 lie far in the past, so that a task whose last run
 * is recorded as 0 is due at once, however recently the machine was started.
 */
#define CLOCK_START		(INT64CONST(1) << 50)

#ifdef USE_FAULT_POINTS
/* Microseconds by which a test has advanced the clock (fault.c) */
extern const volatile int64 *clock_advance;
#define CLOCK_ADVANCE	(*clock_advance)
#else
#define CLOCK_ADVANCE	0
#endif

static inline ClockTime
clock_now(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return CLOCK_START + CLOCK_ADVANCE +
		(int64) now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/*
 * A monotonic clock, in microseconds, that also runs while the machine is
 * suspended, if the system supports that.  This is not a ClockTime.
 */
static inline uint64
staleness_clock(void)
{
	struct timespec now;

#ifdef CLOCK_BOOTTIME
	clock_gettime(CLOCK_BOOTTIME, &now);
#else
	clock_gettime(CLOCK_MONOTONIC, &now);
#endif
	return (uint64) now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* The processor time that this thread has used, in microseconds */
static inline int64
clock_used_us(void)
{
	struct timespec used;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
	return (int64) used.tv_sec * 1000000 + used.tv_nsec / 1000;
}

/* clock_now() in ms.  This is not a ClockTime */
static inline int64
clock_now_ms(void)
{
	return clock_now() / 1000;
}

static inline ClockTime
clock_plus_ms(ClockTime time, int64 ms)
{
	return time + ms * 1000;
}

/* Have at least ms milliseconds passed between the two times? */
static inline bool
clock_exceeds(ClockTime from, ClockTime to, int64 ms)
{
	return to - from >= ms * 1000;
}

/*
 * Time between two points in ms, for the timeout of a wait.  It is rounded up,
 * so that the wait does not end too early.  0 if "to" has passed; at most
 * INT_MAX.
 */
static inline long
clock_ms_between(ClockTime from, ClockTime to)
{
	if (to <= from)
		return 0;
	return (long) Min((to - from - 1) / 1000 + 1, INT_MAX);
}

/*
 * The duration of a short piece of work in microseconds, for a pause in
 * proportion to it.  It is limited to a second, because it also contains any
 * time for which the process was stopped or the disk hung.
 */
static inline int64
clock_work_usec(ClockTime began, ClockTime ended)
{
	return Min(ended - began, 1000000);
}

#endif							/* PGQ_CLOCK_H */
