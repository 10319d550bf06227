/*-------------------------------------------------------------------------
 *
 * answers.c
 *	  The raft worker writes answers into slots, and wakes their owners.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/answers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "port/pg_bitutils.h"

#include "util/fault.h"
#include "member/requests/requests_int.h"
#include "member/shmem/wakeup.h"

/*
 * Take a slot in order to read or write it.  Returns NULL if the client has
 * stopped waiting for this request.  Until the slot has left SLOT_FILLING, the
 * caller must not do anything that can fail, since the client may wait for it.
 */
RequestSlot *
slot_begin_filling(uint64 number)
{
	int			index = SLOT_INDEX(number);
	RequestSlot *slot;

	if (index >= member_shared->requests->slot_count)
		return NULL;
	slot = slot_at(index);
	return slot_take_pending(slot, slot->number == number) ? slot : NULL;
}

/*
 * Hand a slot to its owner, who is woken later.  A backend that was woken at
 * once would take the processor from the worker, which has more to answer.
 */
void
slot_answer(RequestSlot *slot, MemberCallOutcome outcome)
{
	Requests   *requests = worker->requests;
	int			index = slot->index;

	slot->outcome = outcome;
	slot_set(slot, SLOT_DONE);
	if (index >= MaxBackends)
	{
		queue_push(QUEUE_TO_GATEWAY, slot);
		requests->gateway_to_wake = true;
		return;
	}
	requests->backends_to_wake[WAKE_GROUP(index)] |= WAKE_BIT(index);
	requests->groups_to_wake |= UINT64CONST(1) << WAKE_GROUP(index);
}

/*
 * Wake the backends and the gateway if their requests were answered.  Must be
 * called before the worker waits for anything.
 */
void
requests_wake_clients(void)
{
	Requests   *requests = worker->requests;

	while (requests->groups_to_wake != 0)
	{
		int			group = pg_rightmost_one_pos64(requests->groups_to_wake);

		unpark(&member_shared->requests->groups[group],
			   requests->backends_to_wake[group]);
		requests->backends_to_wake[group] = 0;
		requests->groups_to_wake &= requests->groups_to_wake - 1;
	}
	if (requests->gateway_to_wake)
		wake_procno(member_shared->caller_procno);
	requests->gateway_to_wake = false;
}

/*
 * Answer a request.  Does nothing if its client has stopped waiting.
 */
void
requests_complete(uint64 number, MemberCallOutcome outcome, const char *result,
				  uint32 len)
{
	RequestSlot *slot = slot_begin_filling(number);
	char	   *room;

	if (slot == NULL)
		return;
	room = slot_bytes_reserve(&slot->result, len);
	if (room != NULL && len > 0)
		memcpy(room, result, len);
	slot_answer(slot, room != NULL ? outcome : MEMBER_CALL_OVERLOADED);
}

/*
 * requests_result_wanted() -- is the result of this command to be built?
 *
 * Not if nobody waits for it, or if workers have failed while they built it.
 * The command itself must be applied in any case, since it is in the log.
 */
bool
requests_result_wanted(uint64 number)
{
	RequestSlot *slot = slot_begin_filling(number);
	bool		wanted;

	if (slot == NULL)
		return false;
	wanted = !slot->head.detached && slot->failures < MAX_FAILURES &&
		!slot_is_given_up(slot);
	slot_set(slot, SLOT_PROPOSED);
	if (wanted)
		member_shared->requests->building = number;
	return wanted;
}

/*
 * requests_note_result() -- write the result of a command into its slot.  NULL
 * if it was not wanted.  Returns its size.
 *
 * Called before the store is committed.  The client gets the result afterwards:
 * from requests_answer(), or from the next worker if this one fails before it
 * comes to that.
 */
Size
requests_note_result(uint64 number, uint64 index, const Quorum__Result *result)
{
	RequestSlot *slot;
	Size		len = 0;
	bool		stored;

	if (result != NULL)
	{
		FAULT_POINT("result");
		len = quorum__result__get_packed_size(result);
	}
	member_shared->requests->building = 0;
	slot = slot_begin_filling(number);
	if (slot == NULL)
		return 0;
	/* only a detached command can be in the log twice */
	Assert(slot->head.kind == SLOT_COMMAND && (slot->head.detached ||
											   slot->applied_index == 0 || slot->applied_index == index));
	stored = result != NULL &&
		slot_bytes_pack(&slot->result, &result->base, len);
	slot->outcome = stored ? MEMBER_CALL_DONE : MEMBER_CALL_NO_RESULT;
	slot->history = stored ? result->deferred_history : 0;
	slot->applied_index = index;
	slot_set(slot, SLOT_PROPOSED);
	return len;
}

/*
 * requests_answer() -- the store has published the effects of this command:
 * hand the noted result to its client.
 */
void
requests_answer(uint64 number)
{
	RequestSlot *slot = slot_begin_filling(number);

	if (slot == NULL)
		return;
	Assert(slot->applied_index != 0 || slot->head.detached);
	slot_answer(slot, slot->outcome);
}
