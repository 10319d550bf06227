/*-------------------------------------------------------------------------
 *
 * spec.h
 *	  What a watch is to report.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/spec.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_SPEC_H
#define PGQ_NOTIFY_SPEC_H

#include "watch/cursor.h"

/* The end of a prefix is no longer than the prefix, so both have one limit */
#define WATCH_MAX_KEY_BYTES		STORE_MAX_KEY_BYTES

/* What the notifications of a watch contain */
typedef enum WatchPayload
{
	WATCH_PAYLOAD_EVENT,		/* one event */
	WATCH_PAYLOAD_REVISION		/* last revision with an event */
} WatchPayload;

typedef struct WatchSpec
{
	WatchRange	range;
	int			prefix_len;		/* of its keys; notifications omit the prefix */
	int			kinds;			/* bit mask */
	bool		prev_value;
	WatchPayload payload;
	int64		told_revision;	/* it receives the events after this revision */
	WatchHistory history;		/* of that; id 0 if it is not known */
} WatchSpec;

#endif							/* PGQ_NOTIFY_SPEC_H */
