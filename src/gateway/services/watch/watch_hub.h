/*-------------------------------------------------------------------------
 *
 * watch_hub.h
 *	  The gateway's hub, which serves Watch, Observe and locks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/watch/watch_hub.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_WATCH_HUB_H
#define PGQ_GATEWAY_WATCH_HUB_H

#include "gateway/call/call.h"
#include "watch/hub.h"

/* Returns the store's revision.  Needs the turn's transaction. */
extern int64 watch_hub_look(void);

/*
 * Begins a watch of what the cursor wants, at a revision.  Needs the turn's
 * transaction.  hub_unwatch() ends it.
 */
extern HubWatch *watch_hub_add(WatchCursor *cursor, int64 revision,
							   const HubListener *listener, void *arg);

/* The number of all watches, and of those that catch up or wait for a client */
extern int	watch_hub_count(void);
extern int	watch_hub_slow_count(void);

/* All synced watches have been told everything up to this revision */
extern int64 watch_hub_revision(void);

/* The revision from which a client may watch again; at least 1 */
extern int64 watch_hub_compacted(void);

/* For whom a stream watches */
typedef struct WatchUser
{
	const char *name;			/* NULL until authentication has been on */
	uint64		admission;		/* store_admission() when it got the name */
} WatchUser;

/*
 * May the client of a call read this range?  The first success sets *user.
 * Later checks use that name unless by_token is set: as in etcd, a watch does
 * not end because its token has expired or is older than the permissions.
 */
extern StoreError watch_check_access(Call *call, WatchUser *user,
									 bool by_token, const WatchRange *range);

/*
 * Returns n events, beginning with number "first", as fields of a
 * WatchResponse.  Watches that get the same events share the bytes, which are
 * valid until the next call.  Returns NULL if there is not enough memory.
 */
extern SharedBytes *watch_events_joined(const HubEvents *events, int first,
										int n);

/* Returns an event, allocated in the current memory context */
extern Mvccpb__Event *watch_event_unpack(const HubEvent *event);

/*
 * For the event loop.  watch_hub_has_work() reads only memory, so that a turn
 * without work needs no transaction.  watch_hub_turn() returns whether there
 * is more to do at once.  watch_hub_prepare_wait() makes a new revision set
 * the latch, and returns false if the loop must not wait.
 */
extern bool watch_hub_has_work(void);
extern bool watch_hub_turn(void);
extern bool watch_hub_prepare_wait(void);

/* watch_tell.c: answers those requests for progress that can be answered */
extern void watch_answer_progress(void);

#endif							/* PGQ_GATEWAY_WATCH_HUB_H */
