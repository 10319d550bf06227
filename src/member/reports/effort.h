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

/* At the end of each turn */
extern void effort_note_turn(ClockTime now);

extern Effort effort_get(void);

#endif							/* PGQ_MEMBER_EFFORT_H */
