/*-------------------------------------------------------------------------
 *
 * in_flight.h
 *	  The commands that were admitted, and are not applied yet.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/in_flight.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_IN_FLIGHT_H
#define PGQ_MEMBER_IN_FLIGHT_H

#include "member/admission/window.h"
#include "util/clock.h"

/* It sets the size of this window, and takes the commands out of it */
extern void in_flight_create(Window *window);

/* The command of this request has entered the window */
extern void in_flight_add(uint64 number, const Work *work);

/* A batch of so many entries is applied, with these requests of this member */
extern void in_flight_applied(const uint64 *numbers, int n, int nentries);

/* Forget the oldest commands if no apply will show them */
extern void in_flight_drop_lost(void);

/*
 * Until when this long work must leave the log to others; 0 if it need not.
 * last_index is that of the log.
 */
extern ClockTime in_flight_rest_ends(const Work *work, uint64 last_index);

#endif							/* PGQ_MEMBER_IN_FLIGHT_H */
