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

/* Does a notification wake the listeners of other channels too? */
#define NOTIFY_WAKES_ALL		(PG_VERSION_NUM < 190000)

typedef struct ListenerCount
{
	long		all;
	long		behind;			/* have not read a batch that woke them */
} ListenerCount;

extern Size listeners_shmem_size(void);
extern void listeners_shmem_init(void);

/* This session listens to a channel */
extern void listeners_add(const char *channel);

/* This session no longer listens to a channel; NULL: to any */
extern void listeners_remove(const char *channel);

/* For the notifier: its next batch is also for this process; -1: for any */
extern void listeners_note_recipient(int procno);

/* For the notifier, just before it commits a batch of notifications */
extern void listeners_note_batch(void);
extern ListenerCount listeners_count(void);

#endif							/* PGQ_NOTIFY_LISTENERS_H */
