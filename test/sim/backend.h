/*-------------------------------------------------------------------------
 *
 * backend.h
 *	  Requests of SQL sessions, through the code that backends run.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/backend.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_BACKEND_H
#define PGQ_SIM_BACKEND_H

#include "sim.h"

/*
 * Call a function as a backend of the present server, with a request slot of
 * its own.  Returns the SQLSTATE of its ERROR, or 0.
 */
extern int	backend_call(void (*function) (void *arg), void *arg);

#endif							/* PGQ_SIM_BACKEND_H */
