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
#include "member/world/world.h"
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
	SpinLockInit(&shared->mutex);
	for (int group = 0; group < WAKE_GROUPS; group++)
		parking_init(&shared->groups[group]);
	foreach_slot(slot)
	{
		slot->index = slot - shared->slots;
		SpinLockInit(&slot->mutex);
		gauge_init(&slot->state, SLOT_FREE);
	}
	world_dsa_create(slot_at(shared->slot_count), dsa_bytes());
}

bool
slot_move(RequestSlot *slot, SlotState from, SlotState to)
{
	bool		moves;

	SpinLockAcquire(&slot->mutex);
	moves = slot_state(slot) == from;
	if (moves)
		gauge_set(&slot->state, to);
	SpinLockRelease(&slot->mutex);
	return moves;
}

void
slot_set(RequestSlot *slot, SlotState to)
{
	Assert(slot_state(slot) == SLOT_FREE || slot_state(slot) == SLOT_TAKING ||
		   slot_state(slot) == SLOT_FILLING);
	SpinLockAcquire(&slot->mutex);
	gauge_set(&slot->state, to);
	SpinLockRelease(&slot->mutex);
}

bool
slot_is(RequestSlot *slot, SlotState state)
{
	return slot_move(slot, state, state);
}

bool
slot_is_given_up(RequestSlot *slot)
{
	bool		given_up;

	SpinLockAcquire(&slot->mutex);
	given_up = slot->given_up;
	SpinLockRelease(&slot->mutex);
	return given_up;
}

/* The caller holds the mutex */
static void
append(SlotQueue queue, RequestSlot *slot)
{
	SlotList   *list = &member_shared->requests->queues[queue];

	if (slot->queued[queue])
		return;
	slot->queued[queue] = true;
	if (list->length++ == 0)
		list->first = slot;
	else
		list->last->next[queue] = slot;
	list->last = slot;
}

void
queue_push(SlotQueue queue, RequestSlot *slot)
{
	SpinLockAcquire(&member_shared->requests->mutex);
	append(queue, slot);
	SpinLockRelease(&member_shared->requests->mutex);
}

bool
queue_push_read(RequestSlot *slot)
{
	RequestsShared *shared = member_shared->requests;
	bool		enough;

	SpinLockAcquire(&shared->mutex);
	append(QUEUE_TO_WORKER, slot);
	enough = ++shared->reads_queued >= shared->reads_wanted;
	SpinLockRelease(&shared->mutex);
	return enough;
}

bool
queue_want_reads(int wanted)
{
	RequestsShared *shared = member_shared->requests;
	bool		enough;

	SpinLockAcquire(&shared->mutex);
	shared->reads_wanted = wanted;
	enough = shared->queues[QUEUE_TO_WORKER].length > 0 &&
		shared->reads_queued >= wanted;
	SpinLockRelease(&shared->mutex);
	return enough;
}

bool
queue_is_empty(SlotQueue queue)
{
	RequestsShared *shared = member_shared->requests;
	bool		empty;

	SpinLockAcquire(&shared->mutex);
	empty = shared->queues[queue].length == 0;
	SpinLockRelease(&shared->mutex);
	return empty;
}

/* The slots stay in the queue, so a reader that fails loses none */
int
queue_collect(SlotQueue queue)
{
	RequestsShared *shared = member_shared->requests;
	int			length;

	SpinLockAcquire(&shared->mutex);
	length = shared->queues[queue].length;
	if (queue == QUEUE_TO_WORKER)
		shared->reads_queued = 0;
	SpinLockRelease(&shared->mutex);
	return length;
}

RequestSlot *
queue_pop(SlotQueue queue)
{
	RequestsShared *shared = member_shared->requests;
	SlotList   *list = &shared->queues[queue];
	RequestSlot *slot;

	SpinLockAcquire(&shared->mutex);
	Assert(list->length > 0);
	slot = list->first;
	list->first = slot->next[queue];
	list->length--;
	slot->queued[queue] = false;
	SpinLockRelease(&shared->mutex);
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
	uint64		n = gauge_add(&member_shared->next_number, 1);

	return (n << SLOT_INDEX_BITS) | index;
}

/*
 * The gateway publishes what it holds before it releases a slot.  So whoever
 * looks at the slots first cannot miss a revision that moves to the gateway.
 */
int64
history_needed(void)
{
	RequestsShared *shared = member_shared->requests;
	int64		lowest = PG_INT64_MAX;

	foreach_slot(slot)
	{
		SpinLockAcquire(&slot->mutex);
		if (slot->history != 0 && !slot->given_up)
			lowest = Min(lowest, slot->history);
		SpinLockRelease(&slot->mutex);
	}
	SpinLockAcquire(&shared->mutex);
	if (shared->calls_history != 0)
		lowest = Min(lowest, shared->calls_history);
	SpinLockRelease(&shared->mutex);
	return lowest;
}
