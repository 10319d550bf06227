/*-------------------------------------------------------------------------
 *
 * dispatch.h
 *	  The notifier's work for streams and idle sessions: it fills mailboxes.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/dispatch.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_DISPATCH_H
#define PGQ_NOTIFY_DISPATCH_H

/* Called once, when the notifier of a member starts */
extern void dispatch_start(void);

/* Does one turn, in a transaction of its own, if there is anything to do */
extern void dispatch_run(void);

/*
 * Called before the notifier sleeps for timeout_ms (-1: no limit).  Makes sure
 * that new work sets its latch, and returns how long it may sleep.
 */
extern long dispatch_before_sleep(long timeout_ms);

#endif							/* PGQ_NOTIFY_DISPATCH_H */
