/*-------------------------------------------------------------------------
 *
 * feed.h
 *	  The feed: the latest events that any watch wants, in shared memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/feed.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FEED_FEED_H
#define PGQ_FEED_FEED_H

#include "sql/notify/feed/follower.h"
#include "util/clock.h"

#define FEED_BYTES				((Size) 16 * 1024 * 1024)

/*
 * How far the feed is published, and what the notifier saw of its source then
 */
typedef struct FeedHead
{
	FeedPlace	end;
	WatchHistory history;
	int64		revision;
	int64		compacted;
	int			encoding;		/* of the store's text */
	int			notifier_pid;
	ClockTime	published_at;
} FeedHead;

extern Size feed_shmem_size(void);
extern void feed_shmem_init(void);

/* Call this before follower_state(), which then has all that precedes it. */
extern FeedHead feed_head(void);

/* Are the records from this offset on still there? */
extern bool feed_has(uint64 offset);

/* Copies published records.  Returns false if they are gone. */
extern bool feed_read(uint64 offset, char *records, Size len);

/* ---------- for the notifier ---------- */

/* Go on at the head.  What an earlier notifier has not published is dropped. */
extern void feed_begin(void);

/*
 * The next event to be appended, which is at this position, is for a follower
 */
extern void feed_address(int follower, StorePosition position);
extern void feed_append(const Mvccpb__Event *event, int64 sub);

/* Wake a follower when the feed is published next */
extern void feed_wake_later(int follower);

extern Size feed_unpublished_bytes(void);

/* All events before the position have been appended.  Wakes their followers. */
extern void feed_publish(StorePosition position, const WatchSource *source,
						 int encoding);

/*
 * Call this before watches end at a gap: the head tells readers where it ends.
 */
extern void feed_note_source(const WatchSource *source);

/* The history is another one: no follower may read what the feed has so far. */
extern void feed_discard(void);

#endif							/* PGQ_FEED_FEED_H */
