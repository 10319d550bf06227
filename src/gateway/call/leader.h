/*-------------------------------------------------------------------------
 *
 * leader.h
 *	  Ends calls that require a leader (metadata "hasleader: true").
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/leader.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_LEADER_H
#define PGQ_GATEWAY_LEADER_H

#include "lib/ilist.h"

#include "gateway/call/call.h"

/* Is a leader known now? */
extern bool leader_is_known(void);

/*
 * Have renewals had no way to a leader for longer than an election takes?  None
 * has been answered since that time.
 */
extern bool leader_is_out_of_reach(ClockTime unanswered_since);

/*
 * If the courier would renew a lease for a client that this member has failed
 * meanwhile, end the call and return false.  Called for each renewal.
 */
extern bool leader_check_renewal(Call *call);

/*
 * Does a call require a leader, and may one still be found?  Then its first
 * message waits.
 */
extern bool leader_is_awaited(const Call *call);

/*
 * If a call requires a leader and the member cannot serve it, end it and return
 * false.  Called before the first message of each call.
 */
extern bool leader_check(Call *call);

/*
 * From the beginning of a call to its end.  A streaming call that requires a
 * leader ends when the member's service lapses.  A call that waits for changes
 * ends then too if the courier reaches a leader, and when the member is
 * quarantined.  The struct is zeroed at first.
 */
typedef struct LeaderNeed
{
	dlist_node	link;
	Call	   *call;			/* NULL: not in the list */
} LeaderNeed;

extern void leader_need_begin(LeaderNeed *need, Call *call);
extern void leader_need_end(LeaderNeed *need);

#endif							/* PGQ_GATEWAY_LEADER_H */
