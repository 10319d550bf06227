/*-------------------------------------------------------------------------
 *
 * turn.h
 *	  What a member that takes part does in a turn.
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

extern void turn_tick(ClockTime now);
extern void turn_take_part(ClockTime began);

/* Connect to the members of a changed configuration */
extern void turn_upkeep(void);
extern void turn_update_peers(void);

#endif							/* PGQ_MEMBER_TURN_H */
