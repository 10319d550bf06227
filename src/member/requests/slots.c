/*-------------------------------------------------------------------------
 *
 * slots.c
 *	  Request slots in shared memory, and their queues.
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
 *	  src/member/requests/slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "utils/memutils.h"

#include "member/requests/slots.h"
#include "member/shared/world.h"
#include "settings/settings.h"

/* Size of the DSA as a multiple of the queue size */
#define DSA_FACTOR				8

static int
count_slots(void)
{
	return MaxBackends + (settings_want_gateway() ? CALL_SLOTS : 0);
}

static Size
dsa_bytes(void)
{
	return mul_size((Size) setting_queue_size * 1024, DSA_FACTOR);
}

static dsa_area *
requests_dsa(void)
{
	return world_dsa(slot_at(member_shared->requests->slot_count));
}

void
slots_attach(void)
{
	(void) requests_dsa();
}

Size
requests_shmem_size(void)
{
	return add_size(offsetof(RequestsShared, slots) +
					count_slots() * sizeof(RequestSlot), dsa_bytes());
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
requests_shmem_init(void)
{
	bool		found;
	RequestsShared *shared = ShmemInitStruct("pg_quorum requests",
											 requests_shmem_size(), &found);

	if (found)
		return;
	member_shared->requests = shared;
	memset(shared, 0, (char *) slot_at(count_slots()) - (char *) shared);
	shared->slot_count = count_slots();
	for (int queue = 0; queue < SLOT_QUEUES; queue++)
		pg_atomic_init_u32(&shared->pushed[queue], 0);
	pg_atomic_init_u32(&shared->reads_queued, 0);
	pg_atomic_init_u32(&shared->reads_wanted, 0);
	for (int group = 0; group < WAKE_GROUPS; group++)
		pg_atomic_init_u32(&shared->wakeups[group], 0);
	pg_atomic_init_u64(&shared->calls_history, 0);
	foreach_slot(slot)
	{
		slot->index = slot - shared->slots;
		pg_atomic_init_u32(&slot->state, SLOT_FREE);
		for (int queue = 0; queue < SLOT_QUEUES; queue++)
			pg_atomic_init_u32(&slot->queued[queue], 0);
		pg_atomic_init_u64(&slot->history, 0);
	}
	world_dsa_create(slot_at(shared->slot_count), dsa_bytes());
}

void
queue_push(SlotQueue queue, RequestSlot *slot)
{
	pg_atomic_uint32 *pushed = &member_shared->requests->pushed[queue];
	uint32		first;

	if (pg_atomic_exchange_u32(&slot->queued[queue], 1) == 1)
		return;
	first = pg_atomic_read_u32(pushed);
	do
		slot->next[queue] = first;
	while (!pg_atomic_compare_exchange_u32(pushed, &first, slot->index + 1));
}

/* The list is in shared memory, so a reader that fails loses no slot */
void
queue_collect(SlotQueue queue)
{
	RequestsShared *shared = member_shared->requests;
	uint32		next = pg_atomic_exchange_u32(&shared->pushed[queue], 0);

	while (next != 0)
	{
		RequestSlot *slot = slot_at(next - 1);

		next = slot->next[queue];
		slot->next[queue] = shared->collected[queue];
		shared->collected[queue] = slot->index + 1;
	}
}

RequestSlot *
queue_pop(SlotQueue queue)
{
	uint32	   *first = &member_shared->requests->collected[queue];
	RequestSlot *slot;

	if (*first == 0)
		return NULL;
	slot = slot_at(*first - 1);
	*first = slot->next[queue];
	(void) pg_atomic_exchange_u32(&slot->queued[queue], 0);
	return slot;
}

char *
slot_bytes_reserve(SlotBytes *bytes, Size len)
{
	slot_bytes_free(bytes);
	if (len > SLOT_INLINE_BYTES)
	{
		if (AllocSizeIsValid(len))
			bytes->outside = dsa_allocate_extended(requests_dsa(), len,
												   DSA_ALLOC_NO_OOM);
		if (!DsaPointerIsValid(bytes->outside))
			return NULL;
	}
	bytes->len = len;
	return slot_bytes(bytes);
}

char *
slot_bytes(SlotBytes *bytes)
{
	return DsaPointerIsValid(bytes->outside) ?
		dsa_get_address(requests_dsa(), bytes->outside) : bytes->inside;
}

void
slot_bytes_free(SlotBytes *bytes)
{
	if (!DsaPointerIsValid(bytes->outside))
		return;
	dsa_free(requests_dsa(), bytes->outside);
	bytes->outside = InvalidDsaPointer;
}

uint64
slot_new_number(uint32 index)
{
	uint64		n = pg_atomic_fetch_add_u64(&member_shared->next_number, 1);

	return (n << SLOT_INDEX_BITS) | index;
}

/*
 * The gateway publishes what it holds before it releases a slot.  So whoever
 * looks at the slots first cannot miss a revision that moves to the gateway.
 */
int64
history_needed(void)
{
	uint64		lowest = PG_INT64_MAX;
	uint64		revision;

	foreach_slot(slot)
		if ((revision = pg_atomic_read_u64(&slot->history)) != 0)
			lowest = Min(lowest, revision);
	pg_memory_barrier();
	revision = pg_atomic_read_u64(&member_shared->requests->calls_history);
	return (int64) (revision != 0 ? Min(lowest, revision) : lowest);
}
