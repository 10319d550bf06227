/*-------------------------------------------------------------------------
 *
 * leader_wait.h
 *	  Limits on the time for which a poll waits for the Raft leader.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/leader_wait.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_LEADER_WAIT_H
#define PGQ_POLL_LEADER_WAIT_H

#include "sql/poll/items.h"

/* A part of a poll that needs an answer of the leader */
typedef void (*LeaderStep) (Poll *poll);

/* For the shared memory hooks */
extern Size leader_wait_shmem_size(void);
extern void leader_wait_shmem_init(void);

/* The value of poll->max_wait_ms: less if the request renews a short lock */
extern int	leader_wait_limit_ms(const Quorum__PollRequest *request);

/* After a step has timed out: has this member heard from the leader meanwhile? */
extern bool leader_was_heard(const Poll *poll);

/*
 * Both run a step in a subtransaction, with a lower request timeout.  They
 * return false if the leader has not answered within it.  They raise ERROR
 * 57P03 or 08007 if it has been silent for longer than an election takes, and
 * any other error of the step.
 */

/*
 * For a renewal or a read barrier.  A poll from a pool gives it up as soon as
 * the leader is later than usual, or does not even begin it.
 */
extern bool leader_wait_short(Poll *poll, LeaderStep step);

/* For work that may take its time, such as a write. */
extern bool leader_wait_long(Poll *poll, LeaderStep step);

#endif							/* PGQ_POLL_LEADER_WAIT_H */
