/*-------------------------------------------------------------------------
 *
 * repairs.h
 *	  Runs in which members are damaged, and repair themselves.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/repairs.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_REPAIRS_H
#define PGQ_SIM_REPAIRS_H

/* The operator's process.  It sets *done when the cluster is whole at the end. */
extern void repairs_main(void *done);

/* In a raft worker, after each turn: if it has given up its id, could it? */
extern void repairs_check_member(void);

#endif							/* PGQ_SIM_REPAIRS_H */
