/*-------------------------------------------------------------------------
 *
 * subscriber.h
 *	  The notifier's side of a subscription.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/subscriber.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_WAKE_SUBSCRIBER_H
#define PGQ_WAKE_SUBSCRIBER_H

#include "sql/notify/mailbox.h"
#include "sql/notify/wake/subscription.h"

typedef struct Subscriber Subscriber;

/*
 * Add a watch to the hub for each item, which sends its news to the mailbox.
 * The hub must encode events with news_encode().  The source must stay valid;
 * the subscription need not.
 */
extern Subscriber *subscriber_begin(Hub *hub, const WatchSource *source,
									MailboxRef mailbox,
									Subscription *subscription);

/* End the watches, close the mailbox, and free the subscriber. */
extern void subscriber_end(Subscriber *subscriber);

#endif							/* PGQ_WAKE_SUBSCRIBER_H */
