/*-------------------------------------------------------------------------
 *
 * annex.h
 *	  Shared memory for subscriptions that are too long for a mailbox.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/annex.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_WAKE_ANNEX_H
#define PGQ_WAKE_ANNEX_H

extern Size annex_shmem_size(void);
extern void annex_shmem_init(void);

/*
 * A session can have one piece, which has the same address in all processes.
 * Returns NULL if there is no room.
 */
extern char *annex_allocate(Size len);
extern void annex_free(void);

#endif							/* PGQ_WAKE_ANNEX_H */
