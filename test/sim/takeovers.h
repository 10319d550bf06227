/*-------------------------------------------------------------------------
 *
 * takeovers.h
 *	  Runs that begin by taking etcd over.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/takeovers.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_TAKEOVERS_H
#define PGQ_SIM_TAKEOVERS_H

#include "sim.h"

/* The operator's process.  It starts the founders, and sets *done when all serve. */
extern void takeovers_main(void *done);

/* A server has started: start its workloads as soon as it admits clients */
extern void takeovers_start_server(SimServer *server);

/* In a raft worker, after each turn: does it continue etcd's ids and term? */
extern void takeovers_check_member(void);

#endif							/* PGQ_SIM_TAKEOVERS_H */
