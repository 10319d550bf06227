/*-------------------------------------------------------------------------
 *
 * wakeup.h
 *	  Waking the raft worker.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/wakeup.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WAKEUP_H
#define PGQ_MEMBER_WAKEUP_H

/* Called in the postmaster, before it starts any process */
extern void wakeup_preload(void);

/* Wake the raft worker to look for work; may be called by any process */
extern void wake_worker(void);

/* Set the latch of the process with this number; does nothing for -1 */
extern void wake_procno(int procno);

/* The rest is for the raft worker */
extern int	wakeup_descriptor(void);
extern bool wakeup_begin_sleep(void);
extern bool wakeup_end_sleep(void);
extern void wakeup_consume(void);

#endif							/* PGQ_MEMBER_WAKEUP_H */
