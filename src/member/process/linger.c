/*-------------------------------------------------------------------------
 *
 * linger.c
 *	  Sharing one transaction between turns that follow each other at once.
 *
 * The raft worker and the gateway run each iteration of their event loop, a
 * turn, in a transaction that holds locks on the extension's relations.  To
 * start and end the transaction takes as long as the rest of a small turn.  So
 * while a worker is busy, it keeps the transaction open until the next turn.
 *
 * Other sessions may wait for a lock on the relations, for example to drop the
 * extension.  So no transaction is kept open for long, and none while the
 * worker is idle.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/linger.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/process/linger.h"
#include "member/state/timeouts.h"

/*
 * A worker is busy after BUSY_TURNS turns, each of which began within
 * KEEP_OPEN_MS after the one before, until no turn has begun for so long.
 */
#define BUSY_TURNS				8

/*
 * linger_begin_turn() -- a turn begins.  Returns false if a transaction that is
 * still open must be ended first.
 */
bool
linger_begin_turn(Linger *linger)
{
	ClockTime	now = clock_now();

	linger->in_row = clock_exceeds(linger->last_turn, now, KEEP_OPEN_MS) ? 0 :
		Min(linger->in_row + 1, BUSY_TURNS);
	linger->last_turn = now;
	return !clock_exceeds(linger->opened_at, now, KEEP_OPEN_MS);
}

/*
 * linger_note_open() -- a transaction was started.
 */
void
linger_note_open(Linger *linger)
{
	linger->opened_at = clock_now();
}

/*
 * linger_may_wait() -- may the transaction stay open while the worker waits for
 * its next turn?  If so, the time to wait, in ms, is limited.
 */
bool
linger_may_wait(const Linger *linger, long *timeout)
{
	if (linger->in_row < BUSY_TURNS ||
		clock_exceeds(linger->last_turn, clock_now(), KEEP_OPEN_MS))
		return false;
	*timeout = *timeout < 0 ? KEEP_OPEN_MS : Min(*timeout, KEEP_OPEN_MS);
	return true;
}
