/*-------------------------------------------------------------------------
 *
 * ready.h
 *	  Carrying out what the consensus core asks for.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/ready.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_READY_H
#define PGQ_MEMBER_READY_H

#include "member/membership/handover.h"
#include "raft.h"

extern enum raft_rc ready_check_core(enum raft_rc rc);
extern void ready_require(enum raft_rc rc);
extern void ready_run(void);	/* process all output of the core */
/* hand leadership over, even if the relations are not open */
extern void ready_hand_over(HandoverReason reason);

#endif							/* PGQ_MEMBER_READY_H */
