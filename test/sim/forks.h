/*-------------------------------------------------------------------------
 *
 * forks.h
 *	  An operator who copies the disks, and mixes the copies up.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/forks.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_FORKS_H
#define PGQ_SIM_FORKS_H

/* The operator's process.  It sets *done when the cluster is whole at the end. */
extern void forks_main(void *done);

/* In a process: sleep for as long as the faults of this run should last */
extern void forks_await_end_of_faults(void);

/* In a raft worker, after each turn: has it done what its disk permits? */
extern void forks_check_member(void);

#endif							/* PGQ_SIM_FORKS_H */
