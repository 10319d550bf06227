/*-------------------------------------------------------------------------
 *
 * borrow.c
 *	  Answering questions in the place of the raft worker.
 *
 * The courier borrows a slot for a moment, in the state SLOT_FILLING.  If the
 * raft worker looks at the slot then, it takes the request for withdrawn, and
 * forgets it.  So a slot without an answer is always given back through the
 * worker's queue.  That is harmless, because a question may be asked twice.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/borrow.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/requests/borrow.h"
#include "member/requests/slots.h"
#include "member/shmem/wakeup.h"

/* Move a slot to SLOT_FILLING if it waits with a question of this kind */
static bool
borrow_slot(RequestSlot *slot, QuestionKind kind)
{
	SlotState	state;
	bool		waits;

	SpinLockAcquire(&slot->mutex);
	state = slot_state(slot);
	waits = (state == SLOT_QUEUED || state == SLOT_PROPOSED) &&
		slot->head.kind == SLOT_QUESTION && slot->head.question == kind;
	if (waits)
		gauge_set(&slot->state, SLOT_FILLING);
	SpinLockRelease(&slot->mutex);
	return waits;
}

static void
give_back(RequestSlot *slot)
{
	slot_set(slot, SLOT_QUEUED);
	queue_push(QUEUE_TO_WORKER, slot);
	wake_worker();
}

static void
wake_owner(RequestSlot *slot)
{
	int			index = slot->index;

	if (index < MaxBackends)
	{
		unpark(&member_shared->requests->groups[WAKE_GROUP(index)],
			   WAKE_BIT(index));
		return;
	}
	queue_push(QUEUE_TO_GATEWAY, slot);
	wake_procno(member_shared->caller_procno);
}

uint64
borrow_question(int index, QuestionKind kind, char *question, uint32 *len)
{
	RequestSlot *slot = slot_at(index);
	uint64		number;

	if (!borrow_slot(slot, kind))
		return 0;
	Assert(slot->request.len <= QUESTION_MAX_BYTES);
	number = slot->number;
	*len = slot->request.len;
	memcpy(question, slot_bytes(&slot->request), *len);
	give_back(slot);
	return number;
}

void
borrow_answer(uint64 number, QuestionKind kind, const char *answer, uint32 len)
{
	RequestSlot *slot = slot_at(SLOT_INDEX(number));
	char	   *room = NULL;

	if (!borrow_slot(slot, kind))
		return;
	if (slot->number == number)
		room = slot_bytes_reserve(&slot->result, len);
	if (room == NULL)
	{
		give_back(slot);
		return;
	}
	memcpy(room, answer, len);
	slot->outcome = MEMBER_CALL_DONE;
	slot_set(slot, SLOT_DONE);
	wake_owner(slot);
}
