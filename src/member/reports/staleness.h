/*-------------------------------------------------------------------------
 *
 * staleness.h
 *	  An upper limit for the age of this member's state.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/staleness.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STALENESS_H
#define PGQ_MEMBER_STALENESS_H

#include "util/clock.h"
#include "peer.pb-c.h"

/*
 * How old this member's state can be, in us: everything that was committed
 * earlier than that, on any member, is in it.  Only reads shared memory and
 * sends no message.  PG_INT64_MAX: not known.  See "Bounded staleness" in the
 * README.
 */
extern int64 member_staleness(void);

/* For the raft worker */
struct Peer;

extern struct Staleness *staleness_create(void);
extern void staleness_tick(void);
extern void staleness_turn(void);
extern void staleness_note(uint64 index, uint64 since);
extern void staleness_attach(struct Peer *peer, Quorum__PeerBatch *batch);
extern void staleness_receive(uint64 from, const Quorum__PeerBatch *batch);

#endif							/* PGQ_MEMBER_STALENESS_H */
