/*-------------------------------------------------------------------------
 *
 * turns.h
 *	  Readers with a backlog take turns.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/turns.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FEED_TURNS_H
#define PGQ_FEED_TURNS_H

#include "sql/notify/feed/reader.h"

extern Size turns_shmem_size(void);
extern void turns_shmem_init(void);

/*
 * Call this before reader_read().  Returns 0, or the ms until the reader's
 * turn.
 */
extern long turns_await(const Reader *reader);

#endif							/* PGQ_FEED_TURNS_H */
