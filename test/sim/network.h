/*-------------------------------------------------------------------------
 *
 * network.h
 *	  The simulated network between the members.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/network.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_NETWORK_H
#define PGQ_SIM_NETWORK_H

#include "sim.h"

/* Begin a run: choose the faults of the network, and schedule them */
extern void network_begin(void);

/* The faults end */
extern void network_heal(void);

/*
 * The raft worker of a server has ended or starts over.  Its connections are
 * closed, or they just fall silent if the machine has crashed.
 */
extern void network_worker_ends(SimServer *server, bool crashed);

/* Can nothing pass between a server and the others, for this time? */
extern void network_isolate(SimServer *server, ClockTime duration);

/* The same, but what it sends still arrives */
extern void network_deafen(SimServer *server, ClockTime duration);

/* The same, but the others still reach it, and get its refusals */
extern void network_mute(SimServer *server, ClockTime duration);

#endif							/* PGQ_SIM_NETWORK_H */
