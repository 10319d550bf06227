/*-------------------------------------------------------------------------
 *
 * timers.h
 *	  The timers of an event loop, in a heap.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/timers.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TIMERS_H
#define PGQ_TIMERS_H

#include "lib/pairingheap.h"

#include "clock.h"

/* Zeroed memory is an empty heap */
typedef struct Timers
{
	pairingheap heap;
} Timers;

/*
 * A timer is embedded in the struct that needs it.  Zeroed memory is a timer
 * that is not set.  It must not be moved or freed while it is set.
 */
typedef struct Timer
{
	pairingheap_node node;
	Timers	   *timers;
	ClockTime	at;				/* 0: not set */
	void		(*fire) (struct Timer *timer);	/* may be NULL */
} Timer;

static inline bool
timer_is_set(const Timer *timer)
{
	return timer->at != 0;
}

/* Set a timer, or move it to another time */
extern void timers_add(Timers *timers, Timer *timer, ClockTime at,
					   void (*fire) (Timer *timer));
extern void timer_clear(Timer *timer);

/* Clear the timers that are due, and then call their functions */
extern void timers_fire(Timers *timers, ClockTime now);

/* When the next timer is due; CLOCK_NEVER if none is set */
extern ClockTime timers_next(Timers *timers);

#endif							/* PGQ_TIMERS_H */
