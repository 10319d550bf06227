/*-------------------------------------------------------------------------
 *
 * timer.h
 *	  Timers of the gateway's event loop.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/timer.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_TIMER_H
#define PGQ_GATEWAY_TIMER_H

#include "util/timers.h"

/*
 * The time at the start of this event loop iteration; cheaper than clock_now().
 */
extern ClockTime gateway_now;

extern Timers gateway_timers;

/*
 * fire() is called from the event loop, outside of transactions, when the timer
 * is no longer set.  It must not raise an ERROR.
 */
static inline void
timer_set(Timer *timer, ClockTime at, void (*fire) (Timer *timer))
{
	timers_add(&gateway_timers, timer, at, fire);
}

#endif							/* PGQ_GATEWAY_TIMER_H */
