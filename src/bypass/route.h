/*-------------------------------------------------------------------------
 *
 * route.h
 *	  The notifier's choice between a session's inbox and PostgreSQL's queue.
 *
 * Only for src/sql/notify/.  procno is the number of the session's process,
 * or -1 for a notification that always takes the queue.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/bypass/route.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BYPASS_ROUTE_H
#define PGQ_BYPASS_ROUTE_H

/* Add a notification to the present batch.  The strings are copied. */
extern void route_add(int procno, const char *channel, const char *payload);

/* After the last of these calls: choose the route of each session. */
extern void route_choose(void);

/* Must the caller put this session's notifications into the queue? */
extern bool route_is_queue(int procno);

/* The batch's transaction has ended.  If it has committed, fill the inboxes. */
extern void route_end_batch(bool committed);

#endif							/* PGQ_BYPASS_ROUTE_H */
