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
 * The DSA keeps its blocks for small objects, wherever they lie.  After a burst
 * they can divide it for good.  A request that finds no room is only refused,
 * but the result of a write would be lost, so results can be stored in pieces.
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
#include "util/pbmem.h"

/* Size of the DSA as a multiple of the queue size */
#define DSA_FACTOR				8

typedef struct Piece
{
	dsa_pointer next;
	uint8		bytes[64 * 1024 - sizeof(dsa_pointer)];
} Piece;

#define PIECE_BYTES				sizeof(((Piece *) NULL)->bytes)

/* Fills the pieces one after the other */
typedef struct PieceWriter
{
	ProtobufCBuffer base;
	Piece	   *piece;
	Size		used;			/* of that piece */
} PieceWriter;

static int
count_slots(void)
{
	return MaxBackends + (settings_want_gateway() ? CALL_SLOTS : 0);
}

Size
slots_memory(void)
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
					count_slots() * sizeof(RequestSlot), slots_memory());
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
	gauge_init(&shared->long_bytes, 0);
	for (int i = 0; i < MAX_APPLICATIONS; i++)
		gauge_init(&shared->long_bytes_of[i], 0);
	for (int group = 0; group < WAKE_GROUPS; group++)
		parking_init(&shared->groups[group]);
	foreach_slot(slot)
	{
		slot->index = slot - shared->slots;
		SpinLockInit(&slot->mutex);
		gauge_init(&slot->state, SLOT_FREE);
	}
	world_dsa_create(slot_at(shared->slot_count), slots_memory());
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

static Piece *
piece_at(dsa_pointer pointer)
{
	return dsa_get_address(requests_dsa(), pointer);
}

static bool
reserve_pieces(SlotBytes *bytes, Size len)
{
	for (Size room = 0; room < len; room += PIECE_BYTES)
	{
		dsa_pointer first = dsa_allocate_extended(requests_dsa(), sizeof(Piece),
												  DSA_ALLOC_NO_OOM);

		if (!DsaPointerIsValid(first))
		{
			slot_bytes_free(bytes);
			return false;
		}
		piece_at(first)->next = bytes->pieces;
		bytes->pieces = first;
	}
	bytes->len = len;
	return true;
}

static void
append_to_pieces(ProtobufCBuffer *buffer, size_t len, const uint8_t *data)
{
	PieceWriter *writer = (PieceWriter *) buffer;

	while (len > 0)
	{
		Size		part;

		if (writer->used == PIECE_BYTES)
		{
			writer->piece = piece_at(writer->piece->next);
			writer->used = 0;
		}
		part = Min(len, PIECE_BYTES - writer->used);
		memcpy(writer->piece->bytes + writer->used, data, part);
		writer->used += part;
		data += part;
		len -= part;
	}
}

bool
slot_bytes_pack(SlotBytes *bytes, const ProtobufCMessage *message, Size len)
{
	char	   *room = slot_bytes_reserve(bytes, len);
	PieceWriter writer = {.base.append = append_to_pieces};

	if (room != NULL)
	{
		protobuf_c_message_pack(message, (uint8_t *) room);
		return true;
	}
	if (!reserve_pieces(bytes, len))
		return false;
	writer.piece = piece_at(bytes->pieces);
	protobuf_c_message_pack_to_buffer(message, &writer.base);
	return true;
}

ProtobufCMessage *
slot_bytes_unpack(SlotBytes *bytes, const ProtobufCMessageDescriptor *type)
{
	dsa_pointer next = bytes->pieces;
	ProtobufCMessage *message;
	char	   *whole;

	if (!DsaPointerIsValid(next))
		return pb_unpack(type, slot_bytes(bytes), bytes->len);
	whole = palloc(bytes->len);
	for (Size at = 0; at < bytes->len; at += PIECE_BYTES)
	{
		const Piece *piece = piece_at(next);

		memcpy(whole + at, piece->bytes, Min(PIECE_BYTES, bytes->len - at));
		next = piece->next;
	}
	message = pb_unpack(type, whole, bytes->len);
	pfree(whole);
	return message;
}

void
slot_bytes_free(SlotBytes *bytes)
{
	while (DsaPointerIsValid(bytes->pieces))
	{
		dsa_pointer first = bytes->pieces;

		bytes->pieces = piece_at(first)->next;
		dsa_free(requests_dsa(), first);
	}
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
