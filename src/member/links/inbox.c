/*-------------------------------------------------------------------------
 *
 * inbox.c
 *	  The ring buffer for messages from other members that backends read.
 *
 * The raft worker reads most connections itself (streams.c).  Where a backend
 * has to read the connection (serve.c), it copies each message into a ring
 * buffer in shared memory.  If the buffer is full, the backend waits and does
 * not read any more.  This is the backpressure for the sender.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/inbox.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/condition_variable.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/wait_event.h"

#include "clock.h"
#include "member/links/inbox.h"
#include "member/shared/timeouts.h"
#include "member/shared/wakeup.h"
#include "compat.h"

/* A ring buffer of bytes, with many producers and one consumer */
typedef struct InboxRing
{
	LWLock		lock;			/* held by the producer that writes */
	ConditionVariable space;	/* signalled when the worker has read a batch */
	pg_atomic_uint64 head;		/* position up to which the worker has read */
	pg_atomic_uint64 tail;		/* position up to which it has been written */
	uint64		size;
	char		bytes[FLEXIBLE_ARRAY_MEMBER];
} InboxRing;

static InboxRing *inbox;

static Size
ring_size(void)
{
	return mul_size((Size) setting_queue_size, 1024);
}

Size
inbox_shmem_size(void)
{
	return add_size(offsetof(InboxRing, bytes), ring_size());
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
inbox_shmem_init(void)
{
	bool		found;

	inbox = ShmemInitStruct("pg_quorum inbox", inbox_shmem_size(), &found);
	if (!found)
	{
		LWLockInitialize(&inbox->lock,
						 pgq_new_lock_tranche("pg_quorum inbox"));
		ConditionVariableInit(&inbox->space);
		pg_atomic_init_u64(&inbox->head, 0);
		pg_atomic_init_u64(&inbox->tail, 0);
		inbox->size = ring_size();
	}
}

/*
 * Copy bytes into the ring buffer at position pos, continuing at its beginning
 * if they reach its end.
 */
static void
ring_write(uint64 pos, const char *src, uint64 len)
{
	uint64		at = pos % inbox->size;
	uint64		first = Min(len, inbox->size - at);

	memcpy(inbox->bytes + at, src, first);
	if (first < len)
		memcpy(inbox->bytes, src + first, len - first);
}

static void
ring_read(uint64 pos, char *dst, uint64 len)
{
	uint64		at = pos % inbox->size;
	uint64		first = Min(len, inbox->size - at);

	memcpy(dst, inbox->bytes + at, first);
	if (first < len)
		memcpy(dst + first, inbox->bytes, len - first);
}

/*
 * inbox_put() -- put a message into the ring buffer.
 *
 * Raises ERROR 53000 if there was no space in time.
 */
void
inbox_put(const InboxItem *item, const char *bytes)
{
	static uint32 wait_event = 0;
	uint64		need = sizeof(*item) + (uint64) item->len;
	uint64		tail;
	ClockTime	give_up = 0;

	Assert(need <= inbox->size);
	for (;;)
	{
		LWLockAcquire(&inbox->lock, LW_EXCLUSIVE);
		tail = pg_atomic_read_u64(&inbox->tail);
		if (inbox->size - (tail - pg_atomic_read_u64(&inbox->head)) >= need)
			break;
		LWLockRelease(&inbox->lock);

		if (give_up == 0)
		{
			give_up = clock_plus_ms(clock_now(), LINK_TIMEOUT_MS);
			ConditionVariablePrepareToSleep(&inbox->space);
			continue;
		}
		if (clock_now() >= give_up)
		{
			ConditionVariableCancelSleep();
			ereport(ERROR,
					(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
					 errmsg("queue for messages from other members is full")));
		}
		(void) ConditionVariableTimedSleep(&inbox->space, RETRY_MS,
										   pgq_wait_event(&wait_event,
														  "QuorumInbox"));
	}

	ring_write(tail, (const char *) item, sizeof(*item));
	ring_write(tail + sizeof(*item), bytes, item->len);
	pg_write_barrier();
	pg_atomic_write_u64(&inbox->tail, tail + need);
	LWLockRelease(&inbox->lock);
	if (give_up != 0)
		ConditionVariableCancelSleep();
	wake_worker();
}

bool
inbox_empty(void)
{
	return pg_atomic_read_u64(&inbox->head) == pg_atomic_read_u64(&inbox->tail);
}

char *
inbox_take(InboxItem *item)
{
	uint64		head = pg_atomic_read_u64(&inbox->head);
	char	   *bytes;

	if (head == pg_atomic_read_u64(&inbox->tail))
		return NULL;
	pg_read_barrier();
	ring_read(head, (char *) item, sizeof(*item));
	bytes = palloc(item->len);
	ring_read(head + sizeof(*item), bytes, item->len);
	pg_memory_barrier();
	pg_atomic_write_u64(&inbox->head, head + sizeof(*item) + item->len);
	ConditionVariableBroadcast(&inbox->space);
	return bytes;
}
