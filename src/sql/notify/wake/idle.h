/*-------------------------------------------------------------------------
 *
 * idle.h
 *	  Lets a backend work while it waits for the next statement.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/idle.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_WAKE_IDLE_H
#define PGQ_WAKE_IDLE_H

/*
 * Runs outside of any transaction, when the session becomes idle and whenever
 * its latch is set, unless earlier output is still unsent.  It may call
 * pq_putmessage_noblock().  An ERROR in it ends the session.
 */
typedef void (*IdleWork) (void);

/* Does the session's connection allow idle work? */
extern bool idle_is_possible(void);

/* Set the session's idle work, or remove it with NULL. */
extern void idle_set_work(IdleWork work);

#endif							/* PGQ_WAKE_IDLE_H */
