/*-------------------------------------------------------------------------
 *
 * leave.h
 *	  How the raft worker ends when the server is shut down.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/leave.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LEAVE_H
#define PGQ_MEMBER_LEAVE_H

#include "util/clock.h"

/* Belongs to the process, since the member may start over meanwhile */
typedef struct Leave
{
	ClockTime	told_at;		/* when SIGTERM was noticed; 0: not yet */
	ClockTime	counted_at;		/* when the clients were last counted */
	bool		server_stops;
} Leave;

/* Before each turn: may the process end?  Only if it has got SIGTERM. */
extern bool leave_is_done(Leave *leave, bool terminated);

#endif							/* PGQ_MEMBER_LEAVE_H */
