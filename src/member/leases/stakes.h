/*-------------------------------------------------------------------------
 *
 * stakes.h
 *	  What a session would lose if it were ended.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/stakes.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STAKES_H
#define PGQ_MEMBER_STAKES_H

typedef enum Stake
{
	STAKE_LOCKS = 0x01,			/* also leaderships and permits */
	STAKE_LEASE = 0x02,			/* its client has the id, to attach keys */
	STAKE_ROWS = 0x04			/* row locks */
} Stake;

/* The session has gained or lost one.  Raises no error. */
extern void session_set_stake(Stake stake, bool has_it);

/* Has the session with this process number any? */
extern bool session_has_stakes(int procno);

#endif							/* PGQ_MEMBER_STAKES_H */
