/*-------------------------------------------------------------------------
 *
 * queue.c
 *	  Request slots in shared memory, and the queue to the worker.
 *
 * A slot contains short requests and results itself.  Longer ones are in a
 * dynamic shared memory area (DSA).  All of its memory is allocated at server
 * start.  If it had to create further segments, an allocation could raise an
 * ERROR when /dev/shm is full.  The operating system provides the memory only
 * when it is first used.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/queue.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/memutils.h"

#include "member/requests/queue.h"
#include "member/requests/slots.h"
#include "settings/settings.h"
#include "compat.h"

/* Size of the DSA as a multiple of the queue size */
#define DSA_FACTOR				8

RequestsShared *member_requests;
RequestSlot *member_slots;

static uint32 *queue;
/* a ring of CALL_SLOTS entries, a power of two */
static uint32 *answered;
static void *dsa_place;

/*
 * The number of slots: one for each backend, and those of the gateway if one
 * is configured.
 */
static int
count_slots(void)
{
	bool		gateway = setting_listen_client_urls[0] != '\0';

	return MaxBackends + (gateway ? CALL_SLOTS : 0);
}

static Size
dsa_bytes(void)
{
	return mul_size((Size) setting_queue_size * 1024, DSA_FACTOR);
}

Size
requests_shmem_size(void)
{
	Size		size = MAXALIGN(sizeof(RequestsShared));

	size = add_size(size,
					MAXALIGN(mul_size(count_slots(), sizeof(RequestSlot))));
	size = add_size(size,
					MAXALIGN(mul_size(count_slots() + 1, sizeof(uint32))));
	size = add_size(size, MAXALIGN(mul_size(CALL_SLOTS, sizeof(uint32))));
	size = add_size(size, dsa_bytes());
	return size;
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
requests_shmem_init(void)
{
	bool		found;
	char	   *p;

	p = ShmemInitStruct("pg_quorum requests", requests_shmem_size(), &found);
	member_requests = (RequestsShared *) p;
	p += MAXALIGN(sizeof(RequestsShared));
	member_slots = (RequestSlot *) p;
	p += MAXALIGN(mul_size(count_slots(), sizeof(RequestSlot)));
	queue = (uint32 *) p;
	p += MAXALIGN(mul_size(count_slots() + 1, sizeof(uint32)));
	answered = (uint32 *) p;
	p += MAXALIGN(mul_size(CALL_SLOTS, sizeof(uint32)));
	dsa_place = p;

	if (!found)
	{
		dsa_area   *area;
		int			i;

		memset(member_requests, 0, sizeof(RequestsShared));
		SpinLockInit(&member_requests->queue_mutex);
		member_requests->slot_count = count_slots();
		member_requests->queue_size = count_slots() + 1;
		pg_atomic_init_u32(&member_requests->answered_head, 0);
		pg_atomic_init_u32(&member_requests->answered_tail, 0);
		pg_atomic_init_u64(&member_requests->calls_history, 0);
		pg_atomic_init_u32(&member_requests->reads_queued, 0);
		pg_atomic_init_u32(&member_requests->reads_wanted, 0);
		for (i = 0; i < WAKE_GROUPS; i++)
			pg_atomic_init_u32(&member_requests->wakeups[i], 0);
		for (i = 0; i < member_requests->slot_count; i++)
		{
			memset(&member_slots[i], 0, sizeof(RequestSlot));
			pg_atomic_init_u32(&member_slots[i].state, SLOT_FREE);
			pg_atomic_init_u32(&member_slots[i].queued, 0);
			pg_atomic_init_u32(&member_slots[i].announced, 0);
			pg_atomic_init_u32(&member_slots[i].undo, 0);
			pg_atomic_init_u64(&member_slots[i].history, 0);
		}

		area = dsa_create_in_place(dsa_place, dsa_bytes(),
								   pgq_new_lock_tranche("pg_quorum requests"),
								   NULL);
		dsa_pin(area);
		dsa_set_size_limit(area, dsa_bytes());	/* no further segments */
		dsa_detach(area);
	}
}

/*
 * The DSA for requests and results that do not fit in a slot.
 */
dsa_area *
member_dsa(void)
{
	static dsa_area *area = NULL;

	if (area == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		area = dsa_attach_in_place(dsa_place, NULL);
		dsa_pin_mapping(area);
		MemoryContextSwitchTo(old);
	}
	return area;
}

/*
 * Put a slot into the queue unless it is already there.  The queue has an
 * entry for each slot, so it never overflows.
 */
void
queue_push(uint32 index)
{
	if (pg_atomic_exchange_u32(&member_slots[index].queued, 1) == 1)
		return;
	SpinLockAcquire(&member_requests->queue_mutex);
	queue[member_requests->queue_tail] = index;
	member_requests->queue_tail =
		(member_requests->queue_tail + 1) % member_requests->queue_size;
	SpinLockRelease(&member_requests->queue_mutex);
}

/*
 * Take the next slot from the queue.  Returns false if it is empty.  Only the
 * worker calls this.
 */
bool
queue_pop(uint32 *index)
{
	bool		found = false;

	SpinLockAcquire(&member_requests->queue_mutex);
	if (member_requests->queue_head != member_requests->queue_tail)
	{
		*index = queue[member_requests->queue_head];
		member_requests->queue_head =
			(member_requests->queue_head + 1) % member_requests->queue_size;
		found = true;
	}
	SpinLockRelease(&member_requests->queue_mutex);
	if (found)
		pg_atomic_exchange_u32(&member_slots[*index].queued, 0);
	return found;
}

/*
 * The number of slots in the queue.  Only the worker calls this, so the queue
 * can only become longer afterwards.
 */
uint32
queue_length(void)
{
	uint32		length;

	SpinLockAcquire(&member_requests->queue_mutex);
	length = (member_requests->queue_tail + member_requests->queue_size -
			  member_requests->queue_head) % member_requests->queue_size;
	SpinLockRelease(&member_requests->queue_mutex);
	return length;
}

/*
 * Put an answered slot of the gateway into the ring, unless it is still there
 * from an earlier answer.  The ring has an entry for each slot, so it never
 * overflows.  Only the worker calls this.
 */
void
answered_push(uint32 index)
{
	uint32		tail;

	if (pg_atomic_exchange_u32(&member_slots[index].announced, 1) == 1)
		return;
	tail = pg_atomic_read_u32(&member_requests->answered_tail);
	answered[tail % CALL_SLOTS] = index;
	pg_write_barrier();
	pg_atomic_write_u32(&member_requests->answered_tail, tail + 1);
}

/*
 * Take the next answered slot from the ring.  Returns false if it is empty.
 * Only the gateway calls this.  It must check the slot's state, since the slot
 * may have been reused after it was put into the ring.
 */
bool
answered_pop(uint32 *index)
{
	uint32		head = pg_atomic_read_u32(&member_requests->answered_head);

	if (answered_is_empty())
		return false;
	pg_read_barrier();
	*index = answered[head % CALL_SLOTS];
	pg_memory_barrier();
	pg_atomic_write_u32(&member_requests->answered_head, head + 1);
	pg_atomic_exchange_u32(&member_slots[*index].announced, 0);
	return true;
}

bool
answered_is_empty(void)
{
	return pg_atomic_read_u32(&member_requests->answered_head) ==
		pg_atomic_read_u32(&member_requests->answered_tail);
}
