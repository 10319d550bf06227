/*-------------------------------------------------------------------------
 *
 * listeners.h
 *	  The sessions that listen, and which of them have read the last batch.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/listeners.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_LISTENERS_H
#define PGQ_NOTIFY_LISTENERS_H

typedef struct ListenerCount
{
	long		all;
	long		behind;			/* have not read the last batch */
} ListenerCount;

extern Size listeners_shmem_size(void);
extern void listeners_shmem_init(void);

/* This session no longer listens to a channel; NULL: to any */
extern void listeners_remove(const char *channel);

/* For the notifier, just before it commits a batch of notifications */
extern void listeners_note_batch(void);
extern ListenerCount listeners_count(void);

#endif							/* PGQ_NOTIFY_LISTENERS_H */
