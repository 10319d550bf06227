/*-------------------------------------------------------------------------
 *
 * forward.h
 *	  A backend passes the notifications in its inbox on to its client.
 *
 * Only for src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/bypass/forward.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BYPASS_FORWARD_H
#define PGQ_BYPASS_FORWARD_H

/* Does the session still have the watch of this channel? */
typedef bool (*ChannelTest) (const char *channel);

/* Before each watch of the session: use the inbox, unless forward_stop() came */
extern void forward_start(ChannelTest is_watched);

/* For the rest of the session, have the queue carry new notifications */
extern void forward_stop(void);

#endif							/* PGQ_BYPASS_FORWARD_H */
