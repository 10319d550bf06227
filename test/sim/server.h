/*-------------------------------------------------------------------------
 *
 * server.h
 *	  What the parts of a simulated server call of each other.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/server.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_SERVER_H
#define PGQ_SIM_SERVER_H

#include "sim.h"

/* ---------- server.c ---------- */

extern void servers_begin(void);

/* The one whose worker leads in the highest term; NULL if there is none */
extern SimServer *server_leader(void);

/* How many snapshots it has installed since its start */
extern uint64 server_snapshots(SimServer *server);

/* A number by which wake_procno() wakes this process */
extern int	server_procno(SimProcess *process);

/* sim_wait() until a time of clock_now() */
extern bool server_wait_until(ClockTime time);

/* ---------- raft_worker.c ---------- */

extern void raft_worker_begin(void);
extern void raft_worker_start(SimServer *server);

/* End it as an ERROR would; it is started again soon.  In an event. */
extern void raft_worker_fail(SimServer *server);

/* SIGTERM: the same, when it has handed over */
extern void raft_worker_terminate(SimServer *server);

/* A member sends a message, or wakes a process */
extern void raft_worker_note_output(void);

/* ---------- detour.c ---------- */

extern void detour_start_courier(SimServer *server);

/* ---------- world.c ---------- */

extern void flusher_start(SimServer *server);

#endif							/* PGQ_SIM_SERVER_H */
