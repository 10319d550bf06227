/*-------------------------------------------------------------------------
 *
 * news.h
 *	  The events of the hub that fills the mailboxes.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/news.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_NEWS_H
#define PGQ_NOTIFY_NEWS_H

#include "lib/stringinfo.h"

#include "watch/hub.h"

/* HubConfig.encode: keeps a copy, from which texts are made on demand */
extern void news_encode(HubEvent *to, const Mvccpb__Event *event,
						bool prev_kv);

/* That copy; NULL if it fits in no mailbox */
extern const Mvccpb__Event *news_event(const HubEvent *event);

/* Sets data and len to a stream's payload, if there is a copy */
extern void news_make_payload(HubEvent *event);

/* The copy as poll() returns it, valid until the next call */
extern StringInfo news_json(const HubEvent *event, int prefix_len);

#endif							/* PGQ_NOTIFY_NEWS_H */
