/*-------------------------------------------------------------------------
 *
 * traffic.h
 *	  Keeps the polls of many clients from crowding out other statements.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/traffic.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_TRAFFIC_H
#define PGQ_POLL_TRAFFIC_H

#include "sql/poll/items.h"

extern Size traffic_shmem_size(void);
extern void traffic_shmem_init(void);

/* Milliseconds until the next poll of the client that gets this response */
extern uint32 traffic_wait(const Poll *poll,
						   const Quorum__PollResponse *response);

#endif							/* PGQ_POLL_TRAFFIC_H */
