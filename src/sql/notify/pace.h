/*-------------------------------------------------------------------------
 *
 * pace.h
 *	  When the notifier may send a batch, and how large it may be.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/pace.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_PACE_H
#define PGQ_NOTIFY_PACE_H

#include "util/clock.h"

/* All zero at first */
typedef struct Pace
{
	Size		batch_bytes;	/* size limit of a batch that may be sent now */
	ClockTime	next;			/* earliest time of the next batch */
	ClockTime	sent_at;		/* of the last batch with notifications */
	long		sent_pages;		/* its size in the queue */

	/* failures */
	int			retry_ms;		/* delay after the last failure; 0: none */
} Pace;

/* What a notification counts in the size of a batch */
extern Size pace_queue_bytes(Size payload_len);

/* Milliseconds until a batch may be sent; with 0, batch_bytes has been set */
extern long pace_wait_ms(Pace *pace);

/*
 * An iteration that began at `start` has ended.  sent: the size of its
 * notifications; more: there are events left; watches: the number of watches.
 */
extern void pace_done(Pace *pace, ClockTime start, Size sent, bool more,
					  int interval_ms, long watches);

/* A batch failed and will be sent again after a delay */
extern void pace_failed(Pace *pace);

/* Is PostgreSQL's notification queue too full for another batch? */
extern bool pace_queue_full(void);

#endif							/* PGQ_NOTIFY_PACE_H */
