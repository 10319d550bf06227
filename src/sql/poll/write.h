/*-------------------------------------------------------------------------
 *
 * write.h
 *	  The call "write" of a poll: a transaction with a lock or a TTL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/write.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_WRITE_H
#define PGQ_POLL_WRITE_H

#include "poll.pb-c.h"

/* Execute the write on a member, and set the response's txn or lock_lost. */
extern void poll_serve_write(Quorum__PollWrite *write,
							 Quorum__PollResponse *response);

#endif							/* PGQ_POLL_WRITE_H */
