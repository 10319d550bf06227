/*-------------------------------------------------------------------------
 *
 * service.h
 *	  The oracle for what a member says of its service.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/service.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_SERVICE_H
#define PGQ_SIM_SERVICE_H

#include "progress.h"

/* Does this member say that it serves? */
extern bool service_is_claimed(SimServer *server);

/* Check each member, at each look of progress.c */
extern void service_look(const Demands *demands, ClockTime steady_since);

#endif							/* PGQ_SIM_SERVICE_H */
