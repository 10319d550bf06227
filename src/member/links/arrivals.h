/*-------------------------------------------------------------------------
 *
 * arrivals.h
 *	  What has arrived of the messages on a link.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/arrivals.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ARRIVALS_H
#define PGQ_MEMBER_ARRIVALS_H

#include "member/links/link.h"

/* ---------- the receiver of a connection ---------- */

/* Tell a peer in this batch what has arrived from it */
extern void arrivals_attach(Peer *peer, Quorum__PeerBatch *batch);

/* ---------- its sender ---------- */

/* All that was sent on a connection so far must arrive */
extern void arrivals_await(LinkConnection *connection);
extern bool arrivals_are_awaited(const LinkConnection *connection);

/* Take what a batch from an accepted sender tells */
extern void arrivals_receive(const PeerHead *head,
							 const Quorum__PeerBatch *batch);

/*
 * For how many ms is the current connection of a link known to have delivered
 * nothing of what is awaited?
 */
extern long arrivals_silence(const Link *link);

extern void arrivals_tick(Peer *peer);

#endif							/* PGQ_MEMBER_ARRIVALS_H */
