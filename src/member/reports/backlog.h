/*-------------------------------------------------------------------------
 *
 * backlog.h
 *	  On the leader: what each follower still lacks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/backlog.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_BACKLOG_H
#define PGQ_MEMBER_BACKLOG_H

#include "member/links/peers.h"

/* How far the snapshot for a peer has got */
typedef struct SnapshotProgress
{
	uint64		index;			/* 0: there is none */
	uint64		bytes_sent;
	bool		all_sent;
} SnapshotProgress;

typedef SnapshotProgress (*SnapshotSource) (uint64 peer_id);

/* At the end of each turn, in any role */
extern void backlog_note_turn(ClockTime now, SnapshotSource snapshot_for);

/* How a peer catches up; zeroes unless it does, and this member leads */
extern CatchUpReport backlog_report(const Peer *peer);

/* Is the peer behind, and has it taken something in the last seconds? */
extern bool backlog_is_moving(const Peer *peer);

#endif							/* PGQ_MEMBER_BACKLOG_H */
