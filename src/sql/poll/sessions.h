/*-------------------------------------------------------------------------
 *
 * sessions.h
 *	  Whether a client may stay connected between its polls.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/sessions.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_SESSIONS_H
#define PGQ_POLL_SESSIONS_H

#include "sql/poll/items.h"

/* For the shared memory hooks */
extern Size poll_sessions_shmem_size(void);
extern void poll_sessions_shmem_init(void);

/* Set poll->direct and poll->own_session from the request's pid. */
extern void poll_recognize_session(Poll *poll);

/* The field hang_up, for a poll whose items have been served */
extern bool poll_must_hang_up(const Poll *poll);

#endif							/* PGQ_POLL_SESSIONS_H */
