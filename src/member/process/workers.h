/*-------------------------------------------------------------------------
 *
 * workers.h
 *	  Registering and starting background workers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/workers.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WORKERS_H
#define PGQ_MEMBER_WORKERS_H

#include "postmaster/bgworker.h"

/* The background workers: raft, flusher, notifier, gateway, watchdog */
#define MEMBER_WORKERS			5

/* What to register for a worker that runs a function of this library once */
extern BackgroundWorker worker_describe(const char *name, const char *function);

/* Only in _PG_init() of a preloaded library */
extern void member_register_worker(const char *name, const char *function);

/* Wait until the database pg_quorum.database exists, and connect to it */
extern void member_connect_worker(void);

/* Only connect; for workers that run for a single task */
extern void worker_connect(void);

/* Wait if this worker was started only a moment ago */
extern void worker_begin(void);
/* Sleep for up to ms; for workers that are still starting */
extern void worker_pause(long ms);

/* End after SIGTERM, to be started again unless the server stops */
extern void worker_exit(void);

#endif							/* PGQ_MEMBER_WORKERS_H */
