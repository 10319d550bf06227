/*-------------------------------------------------------------------------
 *
 * revision_clock.h
 *	  The revision to which a restore or a recovery jumps.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/revision_clock.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_REVISION_CLOCK_H
#define PGQ_SQL_REVISION_CLOCK_H

/* Return the revision that the clock gives now to a store that has this one */
extern int64 revision_clock_read(int64 revision);

/*
 * Choose the revision for a jump, well above lowest.  Can wait some seconds for
 * the clock, and sends a WARNING if that does not vouch for the result.
 */
extern int64 revision_clock_jump(int64 lowest);

#endif							/* PGQ_SQL_REVISION_CLOCK_H */
