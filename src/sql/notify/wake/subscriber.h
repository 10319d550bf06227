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
 * Puts the interests into the hub, whose events must be those of
 * news_encode().  The subscription need not stay.
 */
extern Subscriber *subscriber_begin(Hub *hub, const WatchSource *source,
									MailboxRef mailbox,
									Subscription *subscription);
extern void subscriber_end(Subscriber *subscriber);

#endif							/* PGQ_WAKE_SUBSCRIBER_H */
