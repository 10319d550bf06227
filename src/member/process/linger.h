/*-------------------------------------------------------------------------
 *
 * linger.h
 *	  Sharing one transaction between turns that follow each other at once.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/linger.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LINGER_H
#define PGQ_LINGER_H

#include "util/clock.h"

/* All zero at first */
typedef struct Linger
{
	ClockTime	opened_at;		/* when the transaction was started */
	ClockTime	last_turn;		/* when the last turn began */
	int			in_row;			/* turns that followed the one before at once */
} Linger;

extern bool linger_begin_turn(Linger *linger);
extern void linger_note_open(Linger *linger);
extern bool linger_may_wait(const Linger *linger, long *timeout);

#endif							/* PGQ_LINGER_H */
