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

/* In a raft worker: no copy and no member with lost data takes part */
extern void operator_check_member(void);

/* After the faults: is each server in service a member, and no other? */
extern bool operator_is_done(void);

#endif							/* PGQ_SIM_OPERATOR_H */
