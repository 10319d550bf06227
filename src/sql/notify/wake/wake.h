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

#include "watch/cursor.h"

#define WAKE_CHANNEL			"quorum_poll"

/* Of a watch: the cluster, and the last revision that is complete */
#define WAKE_POSITION			"%llx.%lld"

typedef struct WakeWatch
{
	uint32		id;
	WatchCursor cursor;			/* at the start of a revision */
} WakeWatch;

/* A waiter, or with token 0 an observer of the leader */
typedef struct WakeQueue
{
	uint32		id;
	ProtobufCBinaryData prefix;
	int64		token;
	int64		capacity;

	/* of a waiter, exactly: the permits of all older keys + 1 - capacity */
	int64		excess;

	/* for an observer: that of the oldest key; 0 if there is none */
	int64		first_token;
} WakeQueue;

/* Its keys are those of the store. */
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
 * Replaces the session's subscription, at once and with the current role and
 * prefix.  Returns false if it has none now: the request is empty, there is no
 * room or no notifier, or the connection does not allow it.
 */
extern bool wake_subscribe(const WakeRequest *request);
extern void wake_unsubscribe(void);

/*
 * A watch of the subscription has no events after this revision up to the
 * result, which is not less.  That holds also if those were compacted.
 */
extern int64 wake_quiet_until(uint32 id, WatchRange range, int64 revision);

#endif							/* PGQ_WAKE_WAKE_H */
