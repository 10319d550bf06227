/*-------------------------------------------------------------------------
 *
 * send.h
 *	  Sends the events of this session's watches to its client.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/session/send.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SESSION_SEND_H
#define PGQ_SESSION_SEND_H

#include "sql/notify/feed/reader.h"

typedef struct SessionWatch SessionWatch;

/* What the session does with its watches, apart from their events */
typedef struct SendHooks
{
	/* Before events are read; outside of a transaction.  May change watches. */
	void		(*prepare) (void);

	/* The client has been told why the watch cannot go on */
	void		(*ended) (SessionWatch *watch, CursorStatus why,
						  int64 compacted);
} SendHooks;

struct SessionWatch
{
	Watch		watch;			/* must be first */
	char		channel[NAMEDATALEN];
	int			prefix_len;
	WatchPayload payload;
	int64		last_revision;	/* see send_fade() */
	bool		is_named;		/* its client is told when it has faded */

	/* With WATCH_PAYLOAD_REVISION */
	int64		unsent;			/* revision of its last event, or 0 */
	ClockTime	sent_at;
};

/* The session has channels from now on, or with NULL no longer. */
extern void send_set_hooks(const SendHooks *hooks);

/* Must the session LISTEN to a channel, so that it can be woken? */
extern bool send_needs_listen(void);

/* The events go to the client whenever it is outside of a transaction. */
extern SessionWatch *send_add(const char *channel, const WatchSpec *spec,
							  const WatchOrder *order);
extern void send_remove(SessionWatch *watch);

/* Remove the watch once its events up to a revision have been sent. */
extern void send_fade(SessionWatch *watch, int64 revision);
extern void send_remove_faded(const char *channel);

/* Send a notification that is no event. */
extern void send_notice(const char *channel, const char *payload);

#endif							/* PGQ_SESSION_SEND_H */
