/*-------------------------------------------------------------------------
 *
 * workload.h
 *	  The kinds of simulated clients, and what each has to provide.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/workload.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_WORKLOAD_H
#define PGQ_SIM_WORKLOAD_H

#include "history.h"

/*
 * Clients are processes of a server, and end with it.  What they were promised
 * is in sim.memory, and the clients of other servers go on with it.
 */
typedef struct Workload
{
	/* For the runs with sim.administered, or for the others? */
	bool		administers;

	/* Choose its options; returns false if the run leaves it out */
	bool		(*begin) (void);

	/* A server has started: spawn its clients; may be NULL */
	void		(*start) (SimServer *server);

	/* The history has a new change; may be NULL */
	void		(*changed) (const Change *change);

	/* A member has applied all that is known to be committed; may be NULL */
	void		(*applied) (void);

	/*
	 * After the faults, when the clients come to an end: what has not
	 * happened yet?  NULL if everything has.
	 */
	const char *(*missing) (void);
} Workload;

extern const Workload key_workload;
extern const Workload bulk_workload;
extern const Workload lease_workload;
extern const Workload lock_workload;
extern const Workload poll_workload;
extern const Workload watch_workload;
extern const Workload command_workload;
extern const Workload import_workload;
extern const Workload retention_workload;
extern const Workload progress_workload;
extern const Workload stage_workload;

/* The prefix of its keys, whose revisions follow a gap */
#define STAGED_KEYS		"s"

/* A client asks for a compaction up to here (retention.c) */
extern void retention_waive(int64 revision);

/* When all clients are done: restart the members until the history must end */
extern void retention_play_nights(void);

/* One more write through this server, now (commands.c) */
extern void commands_put_once(SimServer *server);

/* The same for all workloads of the run (run.c) */
extern void workloads_start(SimServer *server);
extern void workloads_changed(const Change *change);
extern void workloads_applied(void);

#endif							/* PGQ_SIM_WORKLOAD_H */
