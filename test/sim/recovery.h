/*-------------------------------------------------------------------------
 *
 * recovery.h
 *	  An operator who recovers clusters, rightly and wrongly.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/recovery.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_RECOVERY_H
#define PGQ_SIM_RECOVERY_H

/* The process; it sets *done when one cluster is whole after the faults */
extern void recovery_main(void *done);

#endif							/* PGQ_SIM_RECOVERY_H */
