/*-------------------------------------------------------------------------
 *
 * logins_worker.h
 *	  The worker that updates the roles, and when it runs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_worker.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_WORKER_H
#define PGQ_MEMBER_LOGINS_WORKER_H

#include "store/store.h"

/* When the raft worker has opened the store, before it applies anything */
extern void logins_note_start(const Quorum__StoreMeta *meta);

/* In any process: are the logins of this store still those of that time? */
extern bool logins_unchanged_since_start(const Quorum__StoreMeta *meta);

/* Start the worker if there is a reason.  In a turn. */
extern void logins_tick(void);
PGDLLEXPORT extern void member_logins_main(Datum arg);

/* Let it run again, though the logins have not changed.  Raises no error. */
extern void logins_recheck(void);

/* Has it failed so often that it is not started any more? */
extern bool logins_given_up(void);

#endif							/* PGQ_MEMBER_LOGINS_WORKER_H */
