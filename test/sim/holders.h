/*-------------------------------------------------------------------------
 *
 * holders.h
 *	  The promises of progress about leases.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/holders.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_HOLDERS_H
#define PGQ_SIM_HOLDERS_H

#include "sim.h"

/* In the operator: get a lease that is renewed through this server */
extern void holders_add(SimServer *server);

/* From now on the holders know no other server than their own */
extern void holders_stay(void);

/* Start the client of a server that abandons its leases */
extern void holders_start(SimServer *server);

/* Let that client renew its lease now */
extern void holders_hurry(SimServer *server);

/* Check all leases; called all the time */
extern void holders_look(void);

/* All clients stop */
extern void holders_end(void);

#endif							/* PGQ_SIM_HOLDERS_H */
