/*-------------------------------------------------------------------------
 *
 * relay.h
 *	  The relay: the source of events on a proxy.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/relay.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_RELAY_H
#define PGQ_NOTIFY_RELAY_H

#include "watch/cursor.h"

/*
 * For a session with a new watch: watch_source_look() after a read barrier.
 * store is the relation of this database's extension.  Raises the member's
 * errors, and ERROR 42501 if the proxy may not read the range.
 */
extern void relay_look_now(WatchSource *source, Oid store,
						   const WatchRange *range);

/* The others are for the notifier.  They log errors, and raise none. */

/* watch_source_look(); false while no member answers */
extern bool relay_look(WatchSource *source, Oid store);

/* The newest revision that was heard of; 0 while no member answers */
extern int64 relay_revision(void);

/* May the proxy read the range? */
extern bool relay_permitted(const WatchRange *range);

/*
 * Wait a short time for a new revision.  Returns for how many ms no member will
 * be asked, because of an error; usually 0.
 */
extern long relay_wait(void);

/* There is no watch: give up the connection */
extern void relay_rest(void);

#endif							/* PGQ_NOTIFY_RELAY_H */
