/*-------------------------------------------------------------------------
 *
 * slots.c
 *	  Functions for request slots that all owners of slots use.
 *
 * A backend owns one slot and waits for its answer (client.c).  The gateway
 * owns many slots and does not block (calls.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/requests/queue.h"
#include "member/requests/slots.h"
#include "member/shared/wakeup.h"
#include "member/shared/shared.h"

/*
 * slot_member_refuses() -- is this member in a state in which it refuses
 * requests, and waiting would not help?  *status is valid only if so.
 */
bool
slot_member_refuses(MemberStatus *status)
{
	/*
	 * A single word, read without the lock: the common case costs nothing more.
	 */
	if (member_shared->status.role != MEMBER_QUARANTINED &&
		member_shared->status.role != MEMBER_SUSPENDED &&
		member_shared->status.role != MEMBER_JOINING)
		return false;
	member_get_status(status);
	return status->role == MEMBER_QUARANTINED ||
		status->role == MEMBER_SUSPENDED ||
		(status->role == MEMBER_JOINING && status->cluster_id == 0);
}

/*
 * slot_new_number() -- a number for a request in this slot.  Never reused.
 */
uint64
slot_new_number(const RequestSlot *slot)
{
	uint64		n = pg_atomic_fetch_add_u64(&member_shared->next_number, 1);

	return (n << SLOT_INDEX_BITS) | (uint64) (slot - member_slots);
}

/*
 * slot_command_size() -- set a command's origin and request number, and return
 * its packed size.  The caller checks it against COMMAND_MAX_BYTES.
 */
size_t
slot_command_size(Quorum__Command *command, uint64 number)
{
	command->origin = member_shared->run_id;
	command->request = number;
	return quorum__command__get_packed_size(command);
}

/*
 * slot_room() -- the address to which a request of len bytes is to be written.
 *
 * The slot must be free.  Returns NULL if there is not enough shared memory.
 * slot_free_payloads() frees it.
 */
char *
slot_room(RequestSlot *slot, uint32 len)
{
	Assert(!DsaPointerIsValid(slot->payload));
	if (len <= SLOT_INLINE_BYTES)
		return slot->data;
	slot->payload = dsa_allocate_extended(member_dsa(), len, DSA_ALLOC_NO_OOM);
	return DsaPointerIsValid(slot->payload) ?
		dsa_get_address(member_dsa(), slot->payload) : NULL;
}

/*
 * slot_submit() -- hand a request to the worker.  It has already been written
 * to slot_room().  Returns whether the caller must wake the worker.
 */
bool
slot_submit(RequestSlot *slot, SlotKind kind, QuestionKind question,
			uint64 number, uint32 len)
{
	slot->number = number;
	slot->kind = kind;
	slot->question = question;
	slot->term = 0;
	slot->len = len;
	slot->outcome = OUTCOME_RESULT;
	slot->failures = 0;
	slot->cost = -1;
	pg_write_barrier();
	pg_atomic_write_u32(&slot->state, SLOT_QUEUED);
	queue_push(slot - member_slots);
	return kind != SLOT_READ ||
		pg_atomic_add_fetch_u32(&member_requests->reads_queued, 1) >=
		pg_atomic_read_u32(&member_requests->reads_wanted);
}

/*
 * slot_request() -- the request, slot->len bytes, valid while the worker keeps
 * the slot in SLOT_TAKING.
 */
const char *
slot_request(const RequestSlot *slot)
{
	return DsaPointerIsValid(slot->payload) ?
		(const char *) dsa_get_address(member_dsa(), slot->payload) :
		slot->data;
}

/*
 * slot_result() -- the result, slot->result_len bytes, valid until the slot is
 * released.
 */
const char *
slot_result(const RequestSlot *slot)
{
	return DsaPointerIsValid(slot->result) ?
		(const char *) dsa_get_address(member_dsa(), slot->result) :
		slot->result_data;
}

/*
 * slot_free_payloads() -- free the memory of a slot's request and result, and
 * what the result needs of the store.  Called by the slot's owner, after it has
 * taken the slot back.
 */
void
slot_free_payloads(RequestSlot *slot)
{
	if (unlikely(pg_atomic_read_u64(&slot->history) != 0))
		pg_atomic_write_u64(&slot->history, 0);
	if (DsaPointerIsValid(slot->payload))
		dsa_free(member_dsa(), slot->payload);
	if (DsaPointerIsValid(slot->result))
		dsa_free(member_dsa(), slot->result);
	slot->payload = slot->result = InvalidDsaPointer;
}

/*
 * slot_begin_undo() -- replace the request of a slot by its undo, and queue
 * it.  The outcome of the request must be known, or the slot must be free.
 */
void
slot_begin_undo(RequestSlot *slot)
{
	if (DsaPointerIsValid(slot->payload))
		dsa_free(member_dsa(), slot->payload);
	if (DsaPointerIsValid(slot->result))
		dsa_free(member_dsa(), slot->result);
	pg_atomic_write_u64(&slot->history, 0);
	slot->payload = slot->undo_payload;
	slot->result = InvalidDsaPointer;
	slot->undo_payload = InvalidDsaPointer;
	if (!DsaPointerIsValid(slot->payload))
		memcpy(slot->data, slot->undo_data, slot->undo_len);
	slot->number = slot->undo_number;
	slot->kind = SLOT_COMMAND;
	slot->term = 0;
	slot->len = slot->undo_len;
	slot->outcome = OUTCOME_RESULT;
	slot->failures = 0;
	slot->cost = -1;
	slot->detached = true;
	pg_write_barrier();
	pg_atomic_write_u32(&slot->state, SLOT_QUEUED);
	queue_push(slot - member_slots);
	wake_worker();
}
