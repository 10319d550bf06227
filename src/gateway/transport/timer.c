/*-------------------------------------------------------------------------
 *
 * timer.c
 *	  Timers of the gateway's event loop.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/timer.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/clock.h"
#include "gateway/transport/timer.h"

ClockTime	gateway_now;
Timers		gateway_timers;
