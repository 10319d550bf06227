/*-------------------------------------------------------------------------
 *
 * operator.h
 *	  The simulated operator, who changes the membership.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/operator.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_OPERATOR_H
#define PGQ_SIM_OPERATOR_H

#include "sim.h"

/* Begin a run: give the servers their settings, and start the founders */
extern void operator_begin(void);

/*
 * May this server lose its data now?  Only if the others keep a quorum, and can
 * replace it.  If so, the operator is to bring it back into the cluster.
 */
extern bool operator_allows_loss(SimServer *server);

/* Add a server to the cluster of another.  True: it has a place there now. */
extern bool operator_add(SimServer *via, SimServer *server);

/* Ask any member to make this one the leader */
extern void operator_move_leader(SimServer *server);

/* In a raft worker: no copy and no member with lost data takes part */
extern void operator_check_member(void);

/* Does this server run as a voter, and know its leader? */
extern bool operator_sees_voter(SimServer *server);

/* If the operator's next step never ends, the run fails with this complaint */
extern void operator_expect(const char *complaint);

/*
 * In the operator's process: sleep until the condition holds for all servers of
 * the set at once.  If it never does, the run fails with the complaint.
 */
extern void operator_await(ServerSet set, bool (*condition) (SimServer *server),
						   const char *complaint);

/* What the operator is waiting for, as the message of a failure */
extern const char *operator_awaited(void);

/* After the faults: is each server in service a member, and no other? */
extern bool operator_is_done(void);

#endif							/* PGQ_SIM_OPERATOR_H */
