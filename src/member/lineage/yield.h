/*-------------------------------------------------------------------------
 *
 * yield.h
 *	  Stopping one of two related clusters that both work.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/yield.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LINEAGE_YIELD_H
#define PGQ_MEMBER_LINEAGE_YIELD_H

#include "member/lineage/targets.h"

/*
 * All functions are for the raft worker, in a turn.
 */

/*
 * Let this cluster yield if it must.  target->found is from this answer, and
 * target->sent_at from its inquiry.
 */
extern void yield_weigh(Target *target, const Quorum__InquiryAnswer *answer);

/* For this member's report: the cluster to which its own yields, or NULL */
extern Quorum__Relative *yield_encode(void);

/* Take that from the report of a peer */
extern void yield_receive(const Quorum__Relative *message);

/* At each tick: ask for this member's quarantine once it has told its peers */
extern void yield_tick(void);

#endif							/* PGQ_MEMBER_LINEAGE_YIELD_H */
