/*-------------------------------------------------------------------------
 *
 * overflow.h
 *	  Shared memory for subscriptions that are too long for a mailbox.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/overflow.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_WAKE_OVERFLOW_H
#define PGQ_WAKE_OVERFLOW_H

/* For the shared memory hooks */
extern Size overflow_shmem_size(void);
extern void overflow_shmem_init(void);

/*
 * Allocate this session's chunk, which has the same address in all processes.
 * A session has at most one.  Returns NULL if there is no room.
 */
extern char *overflow_allocate(Size len);

/* Free this session's chunk, if it has one. */
extern void overflow_free(void);

#endif							/* PGQ_WAKE_OVERFLOW_H */
