/*-------------------------------------------------------------------------
 *
 * ages.h
 *	  How old the revisions are.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/ages.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_AGES_H
#define PGQ_MEMBER_AGES_H

#include "peer.pb-c.h"

/*
 * At each tick: let the revisions age.  Returns the newest that is known to be
 * keep_ms old, or 0.  If keep_ms is 0, the member keeps no ages.
 */
extern int64 ages_tick(int64 keep_ms);

/* Tell another member the ages, and learn from it */
extern void ages_attach(Quorum__PeerBatch *batch);
extern void ages_receive(const Quorum__PeerBatch *batch);

#endif							/* PGQ_MEMBER_AGES_H */
