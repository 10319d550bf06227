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

/* The conditions for what one server sends to another one */
typedef struct Route
{
	ClockTime	cut_until;
	ClockTime	small_until;	/* large messages are cut off until then */
	ClockTime	slow_until;
	ClockTime	refused_until;	/* a firewall refuses new connections */
	ClockTime	nameless_until; /* the name of the other server is unknown */
	ClockTime	astray_until;	/* attempts that begin now get no answer */
	ClockTime	narrow_until;
	int64		bandwidth;		/* until then, in bytes a second */
	ClockTime	latency;		/* in a slow run, after the faults */
} Route;

/* ---------- network.c ---------- */

extern void network_begin(void);
extern Route *network_route(const SimServer *from, const SimServer *to);

/* The bytes that a route has carried */
extern uint64 network_bytes(const SimServer *from, const SimServer *to);

/* Has a member its connections to another, and do they all deliver? */
extern bool network_works(const SimServer *from, const SimServer *to);

/* Reset each connection of a route, with a chance of one in so many */
extern void network_reset(const SimServer *from, const SimServer *to,
						  int one_in);

/* Reset all of them.  What is under way and not lost arrives so much later. */
extern void network_strand(const SimServer *from, const SimServer *to,
						   ClockTime lateness);

/* Reset one of them, or silently drop all its packets from now on */
extern void network_break_one(const SimServer *from, const SimServer *to,
							  bool silently);

/*
 * From now on a proxy acknowledges all on each connection of a route, with a
 * chance of one in so many, and passes nothing on: not even its end.
 */
extern void network_swallow(const SimServer *from, const SimServer *to,
							int one_in);

/* These proxies end their connections */
extern void network_end_proxies(const SimServer *from, const SimServer *to);

/* Does a server keep a connection whose sender has closed it behind a proxy? */
extern bool network_has_orphan(const SimServer *server);

/*
 * The raft worker of a server has ended or starts over.  Its connections are
 * closed, or they just fall silent if the machine has crashed.
 */
extern void network_worker_ends(SimServer *server, bool crashed);

/* ---------- network_faults.c ---------- */

/* Begin a run: choose the faults of the network, and schedule them */
extern void network_faults_begin(void);

/* The faults end */
extern void network_heal(void);

/* Can nothing pass between a server and the others, for this time? */
extern void network_isolate(SimServer *server, ClockTime duration);

/* The same, but what it sends still arrives */
extern void network_deafen(SimServer *server, ClockTime duration);

/* The same, but the others still reach it, and get its refusals */
extern void network_mute(SimServer *server, ClockTime duration);

/*
 * A firewall stands between a server and some others.  It resets and refuses
 * their connections, or drops their packets.
 */
extern void network_firewall(SimServer *server, ServerSet others, bool refuses,
							 ClockTime duration);

/* Until network_heal(), all routes from and to a server are narrow, */
extern void network_narrow(SimServer *server, int64 bandwidth);

/* or have this round trip */
extern void network_delay(SimServer *server, ClockTime round_trip);

#endif							/* PGQ_SIM_NETWORK_H */
