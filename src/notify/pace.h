/*-------------------------------------------------------------------------
 *
 * pace.h
 *	  When the notifier may send a batch, and how large it may be.
 *
 * Private to src/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/notify/pace.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_PACE_H
#define PGQ_NOTIFY_PACE_H

#include "clock.h"

typedef struct Pace
{
	Size		batch_bytes;	/* what listeners have kept up with */
	ClockTime	next;			/* earliest time of the next batch */

	/* the last batch sent */
	ClockTime	sent_at;
	bool		unread;			/* some listener may not have read it */
	bool		waited;			/* the next batch was due, but had to wait */
	bool		stuck;			/* some listener does not read at all */

	/* failures */
	int			retry_ms;		/* delay after the last failure; 0: none */
} Pace;

/* Initialize */
extern void pace_init(Pace *pace);

/* Milliseconds until a batch may be sent; 0: now */
extern long pace_wait_ms(Pace *pace);

/* The size limit of a batch that is sent now */
extern Size pace_batch_bytes(const Pace *pace);

/*
 * An iteration that began at `start` has ended.  sent: it sent notifications;
 * more: there are events left; watches: the number of watches.
 */
extern void pace_done(Pace *pace, ClockTime start, bool sent, bool more,
					  int interval_ms, long watches);

/* A batch failed and will be sent again after a delay */
extern void pace_failed(Pace *pace);

/* Is PostgreSQL's notification queue too full for another batch? */
extern bool pace_queue_full(void);

#endif							/* PGQ_NOTIFY_PACE_H */
