/*-------------------------------------------------------------------------
 *
 * notify.h
 *	  Shared memory, worker and hooks of the watches in SQL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/notify.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_H
#define PGQ_NOTIFY_H

/* Called from the library's shared memory hooks and from _PG_init() */
extern Size notify_shmem_size(void);
extern void notify_shmem_init(void);
extern void notify_register_worker(void);

/* At LISTEN: this session is to get the channel's notifications */
extern void notify_listen(const char *channel);

/* After UNLISTEN: end the session's watches on a channel; NULL: on all */
extern void notify_unlisten(const char *channel);

#endif							/* PGQ_NOTIFY_H */
