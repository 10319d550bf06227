/*-------------------------------------------------------------------------
 *
 * queue.h
 *	  Requests in shared memory: the slots, and the queue to the worker.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/queue.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_QUEUE_H
#define PGQ_MEMBER_QUEUE_H

#include "port/atomics.h"
#include "storage/spin.h"
#include "utils/dsa.h"

/*
 * Backends that wait for an answer sleep in groups of 32, each for its own bit
 * (parking.c).  If there are more backends than bits, some share a bit and are
 * sometimes woken in vain.
 */
#define WAKE_GROUPS				64
#define WAKE_GROUP(index)		((index) / 32 % WAKE_GROUPS)
#define WAKE_BIT(index)			((uint32) 1 << (index) % 32)

typedef struct RequestsShared
{
	/* one for each backend, followed by those of the gateway */
	int			slot_count;

	/* ring of the slots that the worker is to take */
	slock_t		queue_mutex;
	uint32		queue_head;
	uint32		queue_tail;
	uint32		queue_size;

	/*
	 * Ring of the gateway's answered slots.  The worker advances the tail, the
	 * gateway the head.
	 */
	pg_atomic_uint32 answered_head;
	pg_atomic_uint32 answered_tail;

	/* how often the worker has woken backends of each group */
	pg_atomic_uint32 wakeups[WAKE_GROUPS];

	/* the lowest revision that the gateway holds, or 0 (history.c) */
	pg_atomic_uint64 calls_history;

	/*
	 * Linearizable reads share rounds (requests.c).  A reader wakes the worker
	 * only if at least reads_wanted reads were queued since the worker last
	 * looked.
	 */
	pg_atomic_uint32 reads_queued;
	pg_atomic_uint32 reads_wanted;

	/*
	 * The command whose result the worker is building, or 0.  Tells which
	 * request is the cause if the worker fails.
	 */
	uint64		building;
} RequestsShared;

extern RequestsShared *member_requests;

extern Size requests_shmem_size(void);
extern void requests_shmem_init(void);
extern dsa_area *member_dsa(void);	/* attaches on first use */

/* The queue of slots for the worker, and the ring of answered slots */
extern void queue_push(uint32 index);
extern bool queue_pop(uint32 *index);
extern uint32 queue_length(void);
extern void answered_push(uint32 index);
extern bool answered_pop(uint32 *index);
extern bool answered_is_empty(void);

/* Is the queue empty?  Without a lock, so the result may be out of date */
static inline bool
queue_is_empty(void)
{
	return member_requests->queue_head == member_requests->queue_tail;
}

#endif							/* PGQ_MEMBER_QUEUE_H */
