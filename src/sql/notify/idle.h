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
 *	  src/sql/notify/idle.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_IDLE_H
#define PGQ_NOTIFY_IDLE_H

/*
 * Runs outside of any transaction, when the session becomes idle and whenever
 * its latch is set, unless earlier output is still unsent.  It may call
 * pq_putmessage_noblock().  An ERROR in it ends the session.  Returns after how
 * many ms it is to run again, or -1.
 */
typedef long (*IdleWork) (void);

typedef enum IdleUser
{
	IDLE_WATCHES,
	IDLE_POLL,
	IDLE_USERS
} IdleUser;

/* The earlier of two such results */
static inline long
idle_sooner(long a_ms, long b_ms)
{
	return a_ms < 0 || b_ms < 0 ? Max(a_ms, b_ms) : Min(a_ms, b_ms);
}

/* Does the session's connection allow idle work? */
extern bool idle_is_possible(void);

/* Set a user's idle work, or remove it with NULL. */
extern void idle_set_work(IdleUser user, IdleWork work);

#endif							/* PGQ_NOTIFY_IDLE_H */
