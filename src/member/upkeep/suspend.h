/*-------------------------------------------------------------------------
 *
 * suspend.h
 *	  Suspending a member whose disk is almost full.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/suspend.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SUSPEND_H
#define PGQ_MEMBER_SUSPEND_H

#include "peer.pb-c.h"

/* Functions for the raft worker */
extern struct Suspension *suspend_create(void);
/* Not empty: the member refuses its clients for lack of disk space */
extern const char *suspend_reason(void);
extern void suspend_start(void);	/* the consensus core was created */
extern void suspend_turn(void);
/* Take over what another member says about disks */
extern void suspend_receive(uint64 from, const Quorum__PeerBatch *batch);

#endif							/* PGQ_MEMBER_SUSPEND_H */
