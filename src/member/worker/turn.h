/*-------------------------------------------------------------------------
 *
 * turn.h
 *	  What a member that takes part does in a turn.
 *
 * A turn is one iteration of the raft worker's event loop.  A member takes
 * part if it runs Raft with the others: see phase_takes_part().
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/turn.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_TURN_H
#define PGQ_MEMBER_TURN_H

#include "util/clock.h"

/* Do the periodic work, if a heartbeat interval has passed */
extern void turn_tick(ClockTime now);
extern void turn_notice_crash(void);

/* The rest of the turn: run the consensus core, and send what is due */
extern void turn_take_part(ClockTime began);

/* A part of each task that frees space.  A suspended member does it too. */
extern void turn_upkeep(void);

/* Connect to the members of a changed configuration */
extern void turn_update_peers(void);

#endif							/* PGQ_MEMBER_TURN_H */
