/*-------------------------------------------------------------------------
 *
 * keywait.h
 *	  Waiting for one's turn in a queue of keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/keywait.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_KEYWAIT_H
#define PGQ_MEMBER_KEYWAIT_H

/*
 * The keys under a prefix that ends in a slash form a queue, ordered by create
 * revision.  Locks, elections and semaphores use it.
 *
 * A backend repeatedly calls member_queue_join(), reads the store, and calls
 * member_queue_wait(); finally member_queue_leave(), also after an error and at
 * its exit.  It can be in one queue at a time.
 */

/*
 * Join the queue of this prefix, which is the first prefix_len bytes of key.
 * key is this backend's own key in the queue.
 */
extern void member_queue_join(const char *key, uint32 key_len,
							  uint32 prefix_len, int64 create_revision);

/*
 * Wait until that many keys ahead of the own key were deleted since
 * member_queue_join(), or the own key was deleted, or the store was replaced.
 * Returns true if the caller should read the store again, false after
 * timeout_ms.  May return true too early, but never misses a deletion.
 */
extern bool member_queue_wait(uint32 departures, int timeout_ms);
extern void member_queue_leave(void);

extern Size keywait_shmem_size(void);
extern void keywait_shmem_init(void);

/* Functions for the raft worker */
extern struct GoneKeys *keywait_create(void);
extern void keywait_start(void);	/* the store has been opened */
extern void keywait_signal(void);	/* after a batch has been published */
extern bool keywait_anybody(void);

#endif							/* PGQ_MEMBER_KEYWAIT_H */
