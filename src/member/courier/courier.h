/*-------------------------------------------------------------------------
 *
 * courier.h
 *	  The courier, which has leases renewed while the raft worker hangs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/courier/courier.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_COURIER_H
#define PGQ_MEMBER_COURIER_H

#include "member/courier/detour.h"
#include "util/clock.h"

/* Does this member take part, but its raft worker has stopped for a while? */
extern bool courier_is_needed(void);

/* The same, if the raft worker has stopped before this time */
extern bool courier_is_needed_since(ClockTime time);

/*
 * For the watchdog: start the courier if it is needed and does not run.
 * Returns the ms after which to call this again.
 */
extern long courier_launch(void);

/* Has a leader answered the courier within so many ms? */
extern bool courier_has_leader(int64 ms);

/* Have the leases renewed that are due.  Returns the ms to wait afterwards. */
extern long courier_run_errand(Detour *detour);

PGDLLEXPORT extern void courier_main(Datum arg);

#endif							/* PGQ_MEMBER_COURIER_H */
