/*-------------------------------------------------------------------------
 *
 * wall_clock.h
 *	  Constants for the time of day.  Durations are measured with clock.h.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/wall_clock.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_WALL_CLOCK_H
#define PGQ_WALL_CLOCK_H

#include "datatype/timestamp.h"

/* If two clocks differ by so many microseconds, one of them is wrong */
#define WALL_CLOCK_TOLERANCE	(10 * USECS_PER_SEC)

/* Seconds from the Unix epoch to PostgreSQL's */
#define EPOCH_SECONDS \
	((int64) (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * SECS_PER_DAY)

#endif							/* PGQ_WALL_CLOCK_H */
