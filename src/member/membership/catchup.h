/*-------------------------------------------------------------------------
 *
 * catchup.h
 *	  Streaming a snapshot to a member that is too far behind.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/catchup.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CATCHUP_H
#define PGQ_MEMBER_CATCHUP_H

#include "member/links/peers.h"
#include "member/reports/backlog.h"

extern void catchup_create(void);

/* On the sender */
extern void catchup_start(Peer *peer, const struct raft_msg *msg);
extern void catchup_run(bool serves_clients);
extern bool catchup_active(void);
extern int64 catchup_spares(void);
extern void catchup_report(uint64 from, const Quorum__StateReport *report);
extern void catchup_peer_lost(uint64 id);
extern void catchup_keep_within(uint64 first, uint64 room);

/* A SnapshotSource, for the diagnosis */
extern SnapshotProgress catchup_progress(uint64 peer_id);

/* On the receiver */
extern bool catchup_receive(uint64 from, const Quorum__StateChunk *chunk);
extern void catchup_install(const struct raft_snap *snap);
extern void catchup_discard(void);
extern bool catchup_is_receiving(void);

#endif							/* PGQ_MEMBER_CATCHUP_H */
