/*-------------------------------------------------------------------------
 *
 * watchdog.h
 *	  The watchdog, which replaces workers that make no progress.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/watchdog.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WATCHDOG_H
#define PGQ_MEMBER_WATCHDOG_H

/* In _PG_init(), after the workers that need a place more urgently */
extern void watchdog_register(void);

/* Watch the watchdog; one other worker calls this in each turn */
extern void watchdog_watch(void);

/* Would it restart the server for a worker that does not end? */
extern bool watchdog_may_restart(void);

/* Has the raft worker made no progress for too long, and without an excuse? */
extern bool watchdog_raft_worker_is_overdue(void);

PGDLLEXPORT extern void watchdog_main(Datum arg);

#endif							/* PGQ_MEMBER_WATCHDOG_H */
