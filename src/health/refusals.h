/*-------------------------------------------------------------------------
 *
 * refusals.h
 *	  How often this server has refused SQL clients, by cause.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/refusals.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_HEALTH_REFUSALS_H
#define PGQ_HEALTH_REFUSALS_H

/* The causes are numbered from 0.  Returns NULL after the last one. */
extern const char *refusals_cause(int number);
extern uint64 refusals_count(int number);

extern Size refusals_shmem_size(void);
extern void refusals_shmem_init(void);

#endif							/* PGQ_HEALTH_REFUSALS_H */
