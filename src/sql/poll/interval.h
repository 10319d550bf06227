/*-------------------------------------------------------------------------
 *
 * interval.h
 *	  The time after which a client is told to poll again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/interval.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_INTERVAL_H
#define PGQ_POLL_INTERVAL_H

#include "sql/poll/items.h"

/* For the shared memory hooks */
extern Size poll_interval_shmem_size(void);
extern void poll_interval_shmem_init(void);

/*
 * The field wait_ms for a response that is otherwise complete.  A client that
 * will not be notified is added to this member's estimate of its load.
 */
extern uint32 poll_interval_ms(const Poll *poll,
							   const Quorum__PollResponse *response);

#endif							/* PGQ_POLL_INTERVAL_H */
