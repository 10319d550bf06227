/*-------------------------------------------------------------------------
 *
 * founding.h
 *	  The first start of a cluster: when its first leader may be elected.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/founding.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_FOUNDING_H
#define PGQ_MEMBER_FOUNDING_H

#include "peer.pb-c.h"

/* The term with which all founding members begin; no member leads in it */
#define FOUNDING_TERM			1

/*
 * All functions are for the raft worker, in a turn.
 */

/* Does this founding member have no data of a founded cluster? */
extern bool founding_pending(void);

/* Instead of a tick of the core, in PHASE_FOUNDING */
extern void founding_tick(void);
/* Take a batch of a founding member; false: ignore the rest of it */
extern bool founding_take(uint64 from, const Quorum__PeerBatch *batch);

#endif							/* PGQ_MEMBER_FOUNDING_H */
