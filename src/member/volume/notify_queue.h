/*-------------------------------------------------------------------------
 *
 * notify_queue.h
 *	  PostgreSQL's queue of notifications, as a user of the volume.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/notify_queue.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_NOTIFY_QUEUE_H
#define PGQ_MEMBER_NOTIFY_QUEUE_H

extern Size notify_queue_shmem_size(void);
extern void notify_queue_shmem_init(void);

/* This session runs LISTEN */
extern void notify_queue_note_listener(void);

/* Has that session ever done so? */
extern bool notify_queue_has_listener(int pid);

/* The size of the queue's files */
extern uint64 notify_queue_bytes(void);

/* For the flusher: where room is short, remove what all listeners have read */
extern void notify_queue_trim(void);

#endif							/* PGQ_MEMBER_NOTIFY_QUEUE_H */
