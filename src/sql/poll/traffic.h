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

/*
 * May a poll begin?  Most may not while the leader does not answer.  Here and
 * below, ERROR 57P03 if that has lasted longer than an election should.
 */
extern bool traffic_admits(void);

/* Take a step that asks the leader.  Returns false if it took too long. */
extern bool traffic_ask_leader(Poll *poll, void (*step) (Poll *), bool writes);

/* The leader has done all that a poll needs, so there is no stall */
extern void traffic_note_answer(void);

/* Milliseconds until the next poll of the client that gets this response */
extern uint32 traffic_wait(const Poll *poll,
						   const Quorum__PollResponse *response);

#endif							/* PGQ_POLL_TRAFFIC_H */
