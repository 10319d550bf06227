/*-------------------------------------------------------------------------
 *
 * parking.h
 *	  Sleeping until a word in shared memory changes.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/lockfree/parking.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOCKFREE_PARKING_H
#define PGQ_LOCKFREE_PARKING_H

#include "port/atomics.h"

/*
 * A waiter takes a ticket, checks its condition, and parks with the ticket.
 * Whoever has made the condition true calls unpark().
 */
typedef struct Parking
{
	pg_atomic_uint32 wakeups;
} Parking;

extern void parking_init(Parking *parking);
extern uint32 parking_ticket(Parking *parking);

/*
 * Sleep until an unpark() with one of the bits in "events", a signal, or the
 * timeout; not at all if the ticket is outdated.  It may return early, so
 * check the condition and interrupts again.
 */
extern void park(Parking *parking, uint32 ticket, uint32 events,
				 long timeout_ms, uint32 wait_event);

/* Outdate all tickets, and wake those who sleep for one of these bits */
extern void unpark(Parking *parking, uint32 events);

#endif							/* PGQ_LOCKFREE_PARKING_H */
