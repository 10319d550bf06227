/*-------------------------------------------------------------------------
 *
 * requests.c
 *	  The raft worker takes the requests in its queue.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/requests.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/fault.h"
#include "member/admission/admission.h"
#include "member/requests/generation.h"
#include "member/requests/requests_int.h"

/*
 * requests_create() -- make the state of all files of this folder.  types is
 * an array indexed by QuestionKind.
 */
void
requests_create(const QuestionType *types)
{
	int			slots = member_shared->requests->slot_count;

	Assert(CurrentMemoryContext == worker->context);
	worker->requests = palloc0(sizeof(Requests));
	worker->requests->batch = palloc(slots * sizeof(RequestSlot *));
	worker->requests->entries = palloc(slots * sizeof(struct raft_entry));
	admission_create();
	generation_create();
	questions_create(types);
	reads_create();
	rounds_create();
}

/* From now on, the owner may release the slot and use it for another request */
void
slot_sent(RequestSlot *slot, uint64 term)
{
	slot->term = term;
	slot->sent_at = worker->requests->taken_at;
	if (slot->head.detached || slot->head.kind == SLOT_QUESTION ||
		slot->attempt != 0)
		pending_retry_later();
	slot_set(slot, SLOT_PROPOSED);
}

/* Look at the request again in the next turn */
void
slot_put_back(RequestSlot *slot)
{
	slot_set(slot, SLOT_QUEUED);
	queue_push(QUEUE_TO_WORKER, slot);
}

static void
take_question(RequestSlot *slot, const struct raft_status *status)
{
	uint64		number = slot->number;
	QuestionKind kind = slot->head.question;
	uint32		len = slot->request.len;
	char	   *copy = memcpy(palloc(len + 1), slot_bytes(&slot->request), len);

	/* first, since the answer may come at once */
	slot_sent(slot, status->term);
	if (!questions_ask(number, kind, copy, len, status))
		pending_ask_again(number);
}

static WayOut
take_slot(RequestSlot *slot, const struct raft_status *status)
{
	SlotKind	kind = slot->head.kind;

	slot->applied_index = 0;
	slot->attempt = 0;
	slot->receipt_index = 0;
	FAULT_POINT("taking");
	if (slot_is_given_up(slot))
		slot_answer(slot, MEMBER_CALL_TIMEOUT);
	else if (kind == SLOT_REJOIN || kind == SLOT_NEW_CLUSTER)
		return way_out_take(slot, status);
	else if (slot->head.question == QUESTION_MEMBER_CHANGE &&
			 worker->cause == CAUSE_REMOVED)
		slot_answer(slot, MEMBER_CALL_REMOVED); /* maybe by that very change */
	else if (worker->phase == PHASE_QUARANTINED ||
			 worker->phase == PHASE_SUSPENDED ||
			 worker->handicap >= HANDICAP_NO_APPLY)
		slot_answer(slot, MEMBER_CALL_STATE);
	else if (!phase_takes_part() || worker_awaits_jump() ||
			 store_meta(worker->store)->format < CLUSTER_VERSION_SERVED)
		slot_put_back(slot);
	else if (kind == SLOT_READ)
	{
		reads_add(slot->number);
		slot_sent(slot, 0);
	}
	else if (kind == SLOT_QUESTION)
		take_question(slot, status);
	else if (admission_admits(slot, status))
		propose_slot(slot, status);
	return WAY_OUT_NONE;
}

static WayOut
take_queue(void)
{
	WayOut		first = WAY_OUT_NONE;
	struct raft_status status = {0};

	worker->requests->taken_at = clock_now();
	if (worker->raft != NULL)
		raft_status(worker->raft, &status);
	admission_begin(&status);
	for (int n = queue_collect(QUEUE_TO_WORKER); n > 0; n--)
	{
		RequestSlot *slot = queue_pop(QUEUE_TO_WORKER);
		WayOut		way_out = slot_move(slot, SLOT_QUEUED, SLOT_TAKING) ?
			take_slot(slot, &status) : WAY_OUT_NONE;

		if (first == WAY_OUT_NONE)
			first = way_out;
	}
	for (RequestSlot *slot; (slot = admission_next(&status)) != NULL;)
		(void) take_slot(slot, &status);
	propose_batch(status.term);
	FAULT_POINT("proposed");
	return first;
}

/*
 * requests_take() -- take the requests in the queue.  In a turn.
 *
 * Returns what an operator has requested for this member; the caller carries it
 * out.  If there are several such requests the first one counts.
 */
WayOut
requests_take(void)
{
	WayOut		way_out = WAY_OUT_NONE;

	pending_retry();
	if (!queue_is_empty(QUEUE_TO_WORKER) || admission_has_waiting())
		way_out = take_queue();
	if (phase_takes_part())
		reads_start_round();
	return way_out;
}

/* When the worker last found requests that waited */
ClockTime
requests_taken_at(void)
{
	return worker->requests->taken_at;
}
