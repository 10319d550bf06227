/*-------------------------------------------------------------------------
 *
 * heartbeats.h
 *	  The leader sends a read round only to as many members as it needs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/heartbeats.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_HEARTBEATS_H
#define PGQ_MEMBER_HEARTBEATS_H

#include "member/links/peers.h"

/* Send a heartbeat of the core, now or if it turns out to be needed */
extern void heartbeats_send(Peer *peer, const struct raft_msg *msg);

/* An answer to a heartbeat has arrived.  Before the core gets it. */
extern void heartbeats_answered(const struct raft_msg *msg);

/* In each turn, after the core's output has been processed */
extern void heartbeats_turn(void);

#endif							/* PGQ_MEMBER_HEARTBEATS_H */
