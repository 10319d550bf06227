/*-------------------------------------------------------------------------
 *
 * publish.h
 *	  Publishes this member's client URLs to the cluster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/publish.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_PUBLISH_H
#define PGQ_GATEWAY_PUBLISH_H

/*
 * Compares the published URLs with the settings, and asks the leader to
 * correct them if they differ.  Called once a turn, inside the turn's
 * transaction.  Returns after how many milliseconds it wants to be called
 * again.
 */
extern long publish_turn(void);

/* Did the last comparison find the URLs published? */
extern bool publish_is_done(void);

/*
 * Should calls wait for this member's first URLs to be published?  As with
 * etcd, a client that it has served then finds it in the list of members.
 * Without a leader, or if that takes long, the calls go on.
 */
extern bool publish_is_awaited(void);

/* Makes the next publish_turn() compare again; called after a reload */
extern void publish_reload(void);

#endif							/* PGQ_GATEWAY_PUBLISH_H */
