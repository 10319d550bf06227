/*-------------------------------------------------------------------------
 *
 * wake.h
 *	  Notifications for an idle session between its polls.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/wake.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_WAKE_WAKE_H
#define PGQ_WAKE_WAKE_H

#include "queue/position.h"
#include "watch/cursor.h"

#define WAKE_CHANNEL			"quorum_poll"

/* Format of a watch's position: the cluster, and the last complete revision */
#define WAKE_POSITION			"%llx.%lld"

typedef struct WakeWatch
{
	uint32		id;				/* of the poll's item */
	WatchCursor cursor;			/* at the start of a revision */
} WakeWatch;

/* A key that waits in a queue, or an observer of the queue's oldest key */
typedef struct WakeQueue
{
	uint32		id;				/* of the poll's item */
	ProtobufCBinaryData prefix;
	bool		is_waiter;

	/* Of the waiter, or of the oldest key; its token is 0 if there is none */
	QueuePosition position;
} WakeQueue;

/* All that a client waits for.  The keys include the session's prefix. */
typedef struct WakeRequest
{
	uint64		cluster;
	WatchHistory history;
	int64		revision;		/* at which the queues were read */
	int			nwatches;
	WakeWatch  *watches;
	int			nqueues;
	WakeQueue  *queues;
} WakeRequest;

/*
 * Replace the session's subscription, at once and with the current role and
 * prefix.  Returns false if it has none now: the request is empty, there is no
 * room or no notifier, or the connection does not allow it.
 */
extern bool wake_subscribe(const WakeRequest *request);

/* End the session's subscription, if it has one. */
extern void wake_unsubscribe(void);

/*
 * Returns a revision, not less than "after", up to which the subscribed watch
 * with this id and range has no events after "after".  That holds also for
 * revisions that were compacted.  Returns "after" if there is no such watch.
 */
extern int64 wake_skip_unchanged(uint32 id, WatchRange range, int64 after);

#endif							/* PGQ_WAKE_WAKE_H */
