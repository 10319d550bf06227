/*-------------------------------------------------------------------------
 *
 * logins_worker.h
 *	  The worker that updates the roles, and when it runs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/logins_worker.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_WORKER_H
#define PGQ_MEMBER_LOGINS_WORKER_H

/* Start the worker if there is a reason.  In a turn. */
extern void logins_tick(void);
PGDLLEXPORT extern void member_logins_main(Datum arg);

/* Let it run again, though the logins have not changed.  Raises no error. */
extern void logins_recheck(void);

/* Has it failed so often that it is not started any more? */
extern bool logins_given_up(void);

#endif							/* PGQ_MEMBER_LOGINS_WORKER_H */
