/*-------------------------------------------------------------------------
 *
 * handover.h
 *	  A leader hands its leadership over.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/handover.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_HANDOVER_H
#define PGQ_MEMBER_HANDOVER_H

#include "util/clock.h"

typedef enum HandoverReason
{
	HANDOVER_NONE,

	/* the leader could go on; the numbers of the first three go to the peers */
	HANDOVER_DISK_LOW,
	HANDOVER_CERTIFICATE,
	HANDOVER_DAMAGE,
	HANDOVER_DISK_HANGS,

	/* it cannot */
	HANDOVER_DISK_FULL,
	HANDOVER_LOCKED_OUT,
	HANDOVER_SETTING,
	HANDOVER_REMOVAL,
	HANDOVER_SHUTDOWN
} HandoverReason;

/* The state for worker->handover, in the current memory context */
extern struct Handover *handover_create(void);

/*
 * Remember a trouble, so that the others do not choose this member too soon.
 * hand_over() does that for a member that takes part.
 */
extern void handover_note_trouble(HandoverReason reason, ClockTime now);

/* The member to which this leader would hand over; 0: there is none */
extern uint64 handover_successor(HandoverReason reason);

/*
 * If this member leads, begin a transfer of its leadership, unless one is under
 * way or it is too early for another.  Returns whether one is under way then.
 * Call it in each turn, in any role, with the gravest reason or HANDOVER_NONE.
 */
extern bool hand_over(HandoverReason reason);

#endif							/* PGQ_MEMBER_HANDOVER_H */
