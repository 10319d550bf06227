/*-------------------------------------------------------------------------
 *
 * membership.h
 *	  Applying membership changes, joining, and promoting learners.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/membership.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_MEMBERSHIP_H
#define PGQ_MEMBER_MEMBERSHIP_H

#include "member/links/peer_head.h"
#include "member/links/peers.h"
#include "peer.pb-c.h"

extern void membership_create(void);
/* Update the list of peers; in a turn */
extern void membership_set_peers(void);

/* Was this member added as a learner, and has not been promoted? */
extern bool membership_stays_learner(void);

extern void membership_apply(uint64 index, uint64 term,
							 const Quorum__Command *command);
extern void membership_tick(void);
extern void membership_take_join(Quorum__JoinRequest *join,
								 const PeerHead *head);
extern void membership_take_members(const Quorum__PeerBatch *batch);

#endif							/* PGQ_MEMBER_MEMBERSHIP_H */
