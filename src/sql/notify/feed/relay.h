/*-------------------------------------------------------------------------
 *
 * relay.h
 *	  Asks a member for events: the history, where there is no store.
 *
 * For the notifier of a proxy, which is called the relay, and for sessions.
 * All functions raise the errors of the member and of the connection.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/relay.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FEED_RELAY_H
#define PGQ_FEED_RELAY_H

#include "pull.pb-c.h"
#include "sql/notify/feed/registry.h"

extern Size relay_shmem_size(void);
extern void relay_shmem_init(void);

/* watch_source_look() after a read barrier; the source cannot be read */
extern void relay_look(WatchSource *source);

/* The same.  Returns an error if the member does not let us read the range. */
extern StoreError relay_check(WatchSource *source, const WatchRange *range);

/* Has another process of this server met another history since that look? */
extern bool relay_is_outdated(const WatchSource *source);

/* The encoding of the text in the last response to this process; -1: unknown */
extern int	relay_encoding(void);

/* The Quorum__PullRange for a watch, with copies of its bytes */
extern Quorum__PullRange *relay_range(const WatchNode *watch);

/*
 * Returns a page of the events of some ranges from a position on, after a wait
 * of at most wait_ms for one.  Updates the source.  The member remembers the
 * ranges by their version, so pass NIL unless the page has unknown_ranges.
 */
extern Quorum__PullResponse *relay_read(WatchSource *source, uint64 version,
										List *ranges, StorePosition position,
										int wait_ms);

#endif							/* PGQ_FEED_RELAY_H */
