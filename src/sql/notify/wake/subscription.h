/*-------------------------------------------------------------------------
 *
 * subscription.h
 *	  What an idle session and the notifier tell each other in its mailbox.
 *
 * The session writes a Subscription, and the notifier answers with WakeMessages.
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

#include "queue/position.h"
#include "watch/cursor.h"

typedef enum SubscriptionItemKind
{
	SUBSCRIBED_WATCH,
	SUBSCRIBED_WAITER,			/* a key that waits for a lock */
	SUBSCRIBED_OBSERVER			/* of the leader of an election */
} SubscriptionItemKind;

typedef struct SubscriptionItem
{
	uint32		id;				/* of the poll's item */
	uint8		kind;			/* SubscriptionItemKind */
	uint8		event_kinds;	/* WatchCursor.kinds */
	bool		prev_kv;

	/* Its range: the key and then the end, in subscription_ranges() */
	uint32		key_offset;
	uint32		key_len;
	uint32		end_len;

	QueuePosition position;		/* as in WakeQueue; zero for a watch */
	int64		revision;		/* the client knows everything up to it */
} SubscriptionItem;

/* One block of memory.  The bytes of all ranges follow the array of items. */
typedef struct Subscription
{
	Size		len;			/* of the whole block */
	uint64		cluster;
	WatchHistory history;
	Oid			role;			/* whose permissions count */
	int			prefix_len;		/* bytes that the client's keys lack */
	int			nitems;
	SubscriptionItem items[FLEXIBLE_ARRAY_MEMBER];
} Subscription;

/*
 * An event of a watch, whose JSON follows, or the admission of a waiter.  It is
 * not aligned in the mailbox.
 */
typedef struct WakeMessage
{
	int64		revision;
	int			item;			/* index in the subscription */
	uint32		json_len;
} WakeMessage;

/* Where the bytes of all ranges begin */
static inline char *
subscription_ranges(Subscription *subscription)
{
	return (char *) &subscription->items[subscription->nitems];
}

/* The range of an item; it points into the subscription */
static inline WatchRange
subscription_range(Subscription *subscription, const SubscriptionItem *item)
{
	WatchRange	range;

	range.key = subscription_ranges(subscription) + item->key_offset;
	range.key_len = item->key_len;
	range.end = range.key + item->key_len;
	range.end_len = item->end_len;
	return range;
}

#endif							/* PGQ_WAKE_SUBSCRIPTION_H */
