/*-------------------------------------------------------------------------
 *
 * revision_clock.h
 *	  The revision to which a restore or a recovery jumps.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/revision_clock.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REVISION_CLOCK_H
#define PGQ_MEMBER_REVISION_CLOCK_H

/* Every reading of the clock is greater. */
#define REVISION_CLOCK_BASE		INT64CONST(1000000000000)

/* Revisions that other clients may make until a jump is carried out */
#define REVISION_MARGIN			INT64CONST(100000)

/*
 * All functions raise an ERROR if the time of day is plainly wrong.  The two
 * that choose a revision can wait some seconds for the clock.
 */

/* The present reading for a store that has this revision */
extern int64 revision_clock_read(int64 revision);

/* Is this revision further ahead of the clock than a jump would wait for? */
extern bool revision_clock_is_behind(int64 revision);

/* The revision for a store that has lost no write, and must pass lowest */
extern int64 revision_clock_pass(int64 lowest);

/* The same for a store that may have lost the writes after this revision */
extern int64 revision_clock_recover(int64 revision);

#endif							/* PGQ_MEMBER_REVISION_CLOCK_H */
