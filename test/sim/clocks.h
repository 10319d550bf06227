/*-------------------------------------------------------------------------
 *
 * clocks.h
 *	  The time of day of each server.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/clocks.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_CLOCKS_H
#define PGQ_SIM_CLOCKS_H

#include "datatype/timestamp.h"

#include "sim.h"

extern void clocks_begin(void);

/* From now on all servers are wrong by so much */
extern void clocks_set_all(ClockTime error);

/* Check that one wrong clock has not brought a revision into the future */
extern void clocks_check_past(int64 revision, TimestampTz time);

#endif							/* PGQ_SIM_CLOCKS_H */
