/*-------------------------------------------------------------------------
 *
 * patience.h
 *	  For how long a poll waits for the leader.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/patience.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_PATIENCE_H
#define PGQ_POLL_PATIENCE_H

#include "sql/poll/items.h"

extern Size patience_shmem_size(void);
extern void patience_shmem_init(void);

/*
 * Both take a step that needs the leader, and return false if that was silent.
 * ERROR 57P03 or 08007 if it has been so for longer than an election takes.
 *
 * The first is for a question, which a pooled poll gives up when the leader is
 * late.  The second is for work that may take its time, such as a write.
 */
extern bool patience_ask(Poll *poll, void (*step) (Poll *));
extern bool patience_finish(Poll *poll, void (*step) (Poll *));

#endif							/* PGQ_POLL_PATIENCE_H */
