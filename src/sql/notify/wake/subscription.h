/*-------------------------------------------------------------------------
 *
 * subscription.h
 *	  What an idle session and the notifier tell each other in its mailbox.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/subscription.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_WAKE_SUBSCRIPTION_H
#define PGQ_WAKE_SUBSCRIPTION_H

#include "watch/cursor.h"

typedef enum InterestKind
{
	INTEREST_WATCH,
	INTEREST_WAITER,
	INTEREST_OBSERVER
} InterestKind;

typedef struct Interest
{
	uint32		id;				/* the client's */
	uint8		kind;			/* InterestKind */
	uint8		events;			/* WatchCursor.kinds */
	bool		prev_kv;
	uint32		key_at;			/* in subscription_ranges() */
	uint32		key_len;
	uint32		end_len;
	int64		token;			/* of the waiter, or of the leader */
	int64		capacity;

	/* The rest moves with the store. */
	int64		revision;		/* the client knows everything up to it */
	int64		excess;			/* permits that must go before a waiter */
} Interest;

/* The keys and the ends of all ranges follow the array.  Padding is zero. */
typedef struct Subscription
{
	Size		len;			/* of all that */
	uint64		cluster;
	WatchHistory history;
	Oid			role;
	int			prefix_len;
	int			n;
	Interest	interests[FLEXIBLE_ARRAY_MEMBER];
} Subscription;

/* An event, whose JSON follows, or the admission of a waiter.  Not aligned. */
typedef struct Letter
{
	int64		revision;
	int			interest;		/* its index */
	uint32		len;			/* of the JSON */
	bool		early;			/* see local_commit_await() */
} Letter;

static inline char *
subscription_ranges(Subscription *subscription)
{
	return (char *) &subscription->interests[subscription->n];
}

static inline WatchRange
subscription_range(Subscription *subscription, const Interest *interest)
{
	const char *key = subscription_ranges(subscription) + interest->key_at;

	return (WatchRange) {key, interest->key_len, key + interest->key_len,
	interest->end_len};
}

#endif							/* PGQ_WAKE_SUBSCRIPTION_H */
