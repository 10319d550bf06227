/*-------------------------------------------------------------------------
 *
 * faults.h
 *	  The faults of servers.  Those of the network are in network_faults.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/faults.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_FAULTS_H
#define PGQ_SIM_FAULTS_H

#include "sim.h"

extern void faults_begin(void);
extern void faults_heal(void);

/* Begin a fast shutdown.  A server that is in service is started again later. */
extern void faults_shut_down(SimServer *server);

/* A client has just been promised something: the best moment for a fault */
extern void faults_after_promise(void);

/* The same for a promise that only the leader knows to be committed */
extern void faults_after_renewal(void);

#endif							/* PGQ_SIM_FAULTS_H */
