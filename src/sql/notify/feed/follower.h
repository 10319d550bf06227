/*-------------------------------------------------------------------------
 *
 * follower.h
 *	  What the notifier and one reader of the feed tell each other.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/follower.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FEED_FOLLOWER_H
#define PGQ_FEED_FOLLOWER_H

#include "watch/cursor.h"

/* A process has one follower of each kind */
typedef enum FollowerKind
{
	FOLLOWER_SESSION,			/* watch() and LISTEN */
	FOLLOWER_POLL,				/* the subscription of poll() */
	FOLLOWER_CALL,				/* watch_stream() or wait(), while it runs */
	FOLLOWER_KINDS
} FollowerKind;

/* A place in the feed: the events from here on are not before the position */
typedef struct FeedPlace
{
	StorePosition position;
	uint64		offset;
} FeedPlace;

typedef struct FollowerState
{
	/* The part of the feed with its unread events; end 0: there are none */
	FeedPlace	unread;
	uint64		unread_end;

	int			nfresh;			/* watches that the notifier has not taken up */
	StorePosition since;		/* the feed has the others' events from here */
	bool		is_alerted;		/* see registry_take_alert() */
	StorePosition next;			/* of the reader, for the view */
} FollowerState;

extern Size follower_shmem_size(void);
extern void follower_shmem_init(void);

/* Followers have numbers below this one */
extern int	follower_count(void);
extern FollowerState follower_state(int follower);

/* ---------- for its own process ---------- */

extern int	follower_of(FollowerKind kind);

/* The next news will wake this process, once.  Look for news afterwards. */
extern void follower_await(int follower);

/* Wake it with the signal of NOTIFY, and not by the latch; or no longer */
extern void follower_use_signal(int follower, bool by_signal);

/* The reader has got to this position, and has read the feed up to a place */
extern void follower_advance(int follower, StorePosition next,
							 const FeedPlace *place);

/* ---------- for the registry and the feed ---------- */

extern void follower_add_fresh(int follower, int n);
extern void follower_take_up(int follower, StorePosition since);
extern void follower_set_alerted(int follower, bool is_alerted);
extern void follower_add_unread(int follower, FeedPlace first, uint64 end);
extern void follower_forget_unread(int follower);
extern void follower_wake(int follower);

#endif							/* PGQ_FEED_FOLLOWER_H */
