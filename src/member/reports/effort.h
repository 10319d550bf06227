/*-------------------------------------------------------------------------
 *
 * effort.h
 *	  What this member spends its time on.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/effort.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_EFFORT_H
#define PGQ_MEMBER_EFFORT_H

#include "member/shmem/status.h"

/* At the end of each turn.  slow_flushes: many in a row have been slow. */
extern void effort_note_turn(ClockTime now, bool slow_flushes);

extern Effort effort_get(void);

/* For how long the log has waited for the present flush, in ms */
extern long effort_flush_waits(void);

#endif							/* PGQ_MEMBER_EFFORT_H */
