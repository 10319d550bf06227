/*-------------------------------------------------------------------------
 *
 * sending.h
 *	  Connections of links, and the batches on them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/sending.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SENDING_H
#define PGQ_MEMBER_SENDING_H

#include "member/links/link.h"

extern void sending_open(Link *link, LinkConnection *connection);

/* Close it, if there is one */
extern void sending_close(LinkConnection *connection);

/* Has it been opening for too long, given that the peer has started anew? */
extern bool sending_is_outdated(const LinkConnection *connection);

/*
 * Send a batch on a connection that is up.  These return false if it has
 * failed.  "to" is 0 if the receiver is the instance at the link's address,
 * whatever its id is.
 */
extern bool sending_put_to(Link *link, LinkConnection *connection, uint64 to,
						   Quorum__PeerBatch *batch);

/* The same for the link's peer, after the introduction if none was sent yet */
extern bool sending_put(Link *link, LinkConnection *connection,
						Quorum__PeerBatch *batch);

#endif							/* PGQ_MEMBER_SENDING_H */
