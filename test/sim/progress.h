/*-------------------------------------------------------------------------
 *
 * progress.h
 *	  The promises of progress about writes and leaders.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/progress.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_PROGRESS_H
#define PGQ_SIM_PROGRESS_H

#include "settings/settings.h"
#include "sim.h"

#define ELECTION_TIMEOUT	(setting_election_timeout * MS)

/* What a story demands of the cluster under its conditions */
typedef struct Demands
{
	ServerSet	serving;		/* writes through these succeed, */
	ClockTime	pace;			/* within this time under one leader */
	ServerSet	unable;			/* while one of these leads, nobody does */
	ServerSet	laggard;		/* one of these may delay all while it leads */
	ClockTime	election;		/* the longest time without a leader */
	int			new_leaders;	/* at most so many */
} Demands;

/* The demands on fast members that have no fault */
extern Demands progress_default_demands(void);

/* Let each server write, and check these demands from now on */
extern void progress_demand(Demands demands);
extern void progress_end(void);

/* The server that leads and has applied an entry of its term, or NULL */
extern SimServer *progress_leader(void);

/* Has the raft worker of a server that is up missed a tick? */
extern bool progress_stands_still(SimServer *server);

/* The sum of the times without a leader, or with one that stands still */
extern ClockTime progress_leaderless(void);

/* The longest that a write may take under the present leader */
extern ClockTime progress_pace(void);

/* Does the writer of this server wait for an answer? */
extern bool progress_is_writing(const SimServer *server);

/* And has no snapshot come since, which may hide the outcome from it? */
extern bool progress_expects_answer(SimServer *server);

/* Since when it waits */
extern ClockTime progress_writing_since(const SimServer *server);

/* In a client: put a value of 8 bytes or more.  Returns whether it was done. */
extern bool progress_put(const char *key, int64 bytes);

#endif							/* PGQ_SIM_PROGRESS_H */
