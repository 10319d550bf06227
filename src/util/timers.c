/*-------------------------------------------------------------------------
 *
 * timers.c
 *	  The timers of an event loop, in a heap.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/timers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "timers.h"

/* Most timers that fire at once; the loop must also see to its sockets */
#define TIMERS_PER_TURN		10000

static int
compare_timers(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	ClockTime	at_a = pairingheap_const_container(Timer, node, a)->at;
	ClockTime	at_b = pairingheap_const_container(Timer, node, b)->at;

	/* a pairing heap returns the greatest element first */
	return (at_a < at_b) - (at_a > at_b);
}

static Timer *
first_timer(Timers *timers)
{
	return pairingheap_container(Timer, node, pairingheap_first(&timers->heap));
}

void
timer_clear(Timer *timer)
{
	if (!timer_is_set(timer))
		return;
	pairingheap_remove(&timer->timers->heap, &timer->node);
	timer->at = 0;
}

void
timers_add(Timers *timers, Timer *timer, ClockTime at,
		   void (*fire) (Timer *timer))
{
	timer_clear(timer);
	timer->timers = timers;
	timer->at = Max(at, 1);
	timer->fire = fire;
	timers->heap.ph_compare = compare_timers;
	pairingheap_add(&timers->heap, &timer->node);
}

ClockTime
timers_next(Timers *timers)
{
	return pairingheap_is_empty(&timers->heap) ? CLOCK_NEVER :
		first_timer(timers)->at;
}

void
timers_fire(Timers *timers, ClockTime now)
{
	for (int n = 0; n < TIMERS_PER_TURN && timers_next(timers) <= now; n++)
	{
		Timer	   *timer = first_timer(timers);

		timer_clear(timer);
		if (timer->fire != NULL)
			timer->fire(timer);
	}
}
