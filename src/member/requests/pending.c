/*-------------------------------------------------------------------------
 *
 * pending.c
 *	  What becomes of requests in progress when something intervenes.
 *
 * Reads, questions and detached commands can simply be repeated.  Any other
 * command is proposed again only if it is certain that it is in no log.  So a
 * change of leader or a broken connection costs the client time, but causes no
 * error, and no command is carried out twice.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/pending.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/peers.h"
#include "member/requests/generation.h"
#include "member/requests/requests_int.h"

/* Have pending_retry() look at the slots after a tick, or in the next term */
void
pending_retry_later(void)
{
	Requests   *requests = worker->requests;

	if (requests->retries)
		return;
	requests->retries = true;
	requests->retry_term = worker->meta.term;
	worker_wake_at(&requests->retry_timer,
				   clock_plus_ms(clock_now(), setting_heartbeat_interval));
}

/* A question could not be answered: go on as if the term had changed */
void
pending_ask_again(uint64 number)
{
	RequestSlot *slot = slot_begin_filling(number);

	if (slot == NULL)
		return;
	if (slot->head.kind == SLOT_QUESTION)
		slot->term = 0;
	slot_set(slot, SLOT_PROPOSED);
}

/*
 * A change of the membership closes links, and so can lose its own answer.  A
 * member that has removed itself then learns of that only by asking again.
 */
static bool
seems_lost(const RequestSlot *slot)
{
	int			after = REPEAT_REQUEST_MS;

	if (slot->head.kind == SLOT_QUESTION &&
		slot->head.question == QUESTION_MEMBER_CHANGE)
		after = Min(after, RETRY_MS);
	return slot->sent_at <= clock_plus_ms(clock_now(), -after);
}

/*
 * Can a receipt of this term show that the slot's command is lost?  Not if a
 * snapshot has overtaken it; then the slot's term equals none.
 */
static bool
depends_on_receipt(const RequestSlot *slot, uint64 term)
{
	return slot->attempt != 0 && !slot->head.detached && slot->term == term;
}

/*
 * The request keeps its number until it is answered, so that an answer counts
 * however long it takes.
 */
static void
ask_for_receipt(void)
{
	Requests   *requests = worker->requests;
	struct raft_status status;
	Peer	   *leader;

	raft_status(worker->raft, &status);
	leader = peers_find(status.leader);
	if (leader == NULL)
		return;
	if (requests->awaited_receipt == 0)
		requests->awaited_receipt = slot_new_number(QUESTION_OF_WORKER);
	peers_queue_receipt_request(leader, requests->awaited_receipt);
}

/*
 * requests_take_receipt() -- note the leader's receipt in the slots that were
 * forwarded before it was asked for.
 *
 * A slot keeps its first index, or a follower that lags might never reach it.
 */
void
requests_take_receipt(const Quorum__Receipt *receipt)
{
	if (receipt->number == 0 ||
		receipt->number != worker->requests->awaited_receipt)
		return;
	worker->requests->awaited_receipt = 0;
	foreach_pending(slot, depends_on_receipt(slot, receipt->term))
	{
		/* the numbers wrap around */
		bool		is_earlier = (int64) (slot->attempt - receipt->number) < 0;

		if (is_earlier && slot->receipt_index == 0)
			slot->receipt_index = receipt->last_index;
		slot_set(slot, SLOT_PROPOSED);
	}
}

/*
 * Make the forwarded commands QUEUED that a receipt shows to be lost, and ask
 * for a receipt if others seem so.
 */
static void
retry_forwarded(uint64 term)
{
	bool		needs_receipt = false;

	foreach_pending(slot, depends_on_receipt(slot, term))
	{
		bool		has_receipt = slot->receipt_index != 0;
		bool		lost = has_receipt &&
			slot->receipt_index <= worker->applied;

		Assert(!lost || slot->applied_index == 0);
		if (!has_receipt && seems_lost(slot))
			needs_receipt = true;
		slot_set(slot, lost ? SLOT_QUEUED : SLOT_PROPOSED);
		if (!lost)
			pending_retry_later();
	}
	if (needs_receipt && phase_takes_part())
		ask_for_receipt();
}

/*
 * Queue again the commands that the leader could not take or has not got, and
 * what may be repeated and seems lost.  A message is lost if its connection
 * breaks.
 */
void
pending_retry(void)
{
	Requests   *requests = worker->requests;
	uint64		term = worker->meta.term;

	if (!requests->retries ||
		(timer_is_set(&requests->retry_timer) && requests->retry_term == term))
		return;
	requests->retries = false;
	timer_clear(&requests->retry_timer);
	foreach_pending(slot,
					slot->head.kind == SLOT_QUESTION || slot->head.detached)
	{
		bool		lost = phase_takes_part() &&
			(seems_lost(slot) ||
			 (slot->head.kind == SLOT_QUESTION && slot->term < Max(term, 1)));

		slot_set(slot, lost ? SLOT_QUEUED : SLOT_PROPOSED);
		if (!lost)
			pending_retry_later();
	}
	retry_forwarded(term);
	foreach_slot(slot)
		if (slot_state(slot) == SLOT_QUEUED)
			queue_push(QUEUE_TO_WORKER, slot);
}

/*
 * requests_lost_before() -- an entry of this term was applied.
 *
 * Terms never decrease along the log.  So commands that were proposed in an
 * earlier term and have not been applied never will be: propose them again.
 */
void
requests_lost_before(uint64 term)
{
	foreach_pending(slot, slot->head.kind == SLOT_COMMAND && slot->term < term)
	{
		Assert(slot->applied_index == 0 || slot->head.detached ||
			   slot->applied_index > worker->applied);
		slot_put_back(slot);
		worker_again();
	}
}

/*
 * requests_adopt() -- take over the requests of an earlier worker of this
 * server run.
 *
 * applied and applied_term are those of the store.  Commands that the earlier
 * worker applied are answered now, with the result that it noted.  Others that
 * it had proposed are answered when they are applied, or are proposed again if
 * they can no longer be in the log.  Reads and questions start again.
 */
void
requests_adopt(uint64 applied, uint64 applied_term)
{
	slots_attach();
	member_shared->requests->building = 0;
	(void) queue_want_reads(0);
	foreach_pending(slot, slot->head.kind == SLOT_READ ||
					slot->head.kind == SLOT_QUESTION)
		slot_put_back(slot);
	foreach_pending(slot, slot->applied_index != 0 &&
					slot->applied_index <= applied)
		slot_answer(slot, slot->outcome);
	requests_lost_before(applied_term);
	worker->requests->retries = true;
	pending_retry();
}

/*
 * requests_worker_leaves() -- resolve the request that this worker was handling
 * when it failed.  Called when the worker exits; cannot fail.
 *
 * The request may be the cause of the failure, so it is not tried for ever.  If
 * the worker was taking it, it is neither in the log nor on its way to the
 * leader.  It is put back into the queue, and refused after some failures.  If
 * the worker was building its result, it has to be applied again.  After some
 * failures it is applied without a result.
 */
void
requests_worker_leaves(void)
{
	foreach_slot(slot)
	{
		if (slot_state(slot) != SLOT_TAKING)
			continue;
		if (++slot->failures < MAX_FAILURES)
			slot_put_back(slot);
		else
			slot_answer(slot, MEMBER_CALL_POISON);
	}
	foreach_pending(slot, slot->number == member_shared->requests->building)
	{
		slot->failures++;
		slot_set(slot, SLOT_PROPOSED);
	}
	requests_wake_clients();
}

/*
 * The store is replaced by a snapshot.  It is unknown whether the snapshot
 * includes the commands that are still unanswered.  They must not be proposed
 * again, so their clients get "outcome unknown" at the timeout, unless the
 * leader's refusal is still on its way.
 */
void
requests_overtaken(void)
{
	generation_skipped_log();
	foreach_pending(slot, slot->head.kind == SLOT_COMMAND)
	{
		slot->term |= TERM_OVERTAKEN;
		if (slot->head.detached)
			slot_put_back(slot);
		else
			slot_set(slot, SLOT_PROPOSED);
	}
}

/*
 * This member was removed from the cluster, so it will never learn the outcome
 * of the requests in progress.
 */
void
requests_abandon(void)
{
	foreach_pending(slot, true)
		slot_answer(slot, MEMBER_CALL_REMOVED);
}

/*
 * This member is suspended: refuse the reads and questions in progress.  The
 * outcome of commands is unknown until the member continues.
 */
void
requests_suspended(void)
{
	foreach_pending(slot, !request_has_effect(&slot->head))
		slot_answer(slot, MEMBER_CALL_STATE);
}

/*
 * The store was dropped.  Other members may have carried out the commands that
 * were proposed, but this one will not learn it.  Reads and questions wait for
 * the next store.
 */
void
requests_store_gone(void)
{
	foreach_pending(slot, slot->head.kind == SLOT_COMMAND)
		slot_answer(slot, MEMBER_CALL_STORE_GONE);
}

/* Is any request in progress that a client waits for? */
bool
requests_under_way(void)
{
	foreach_slot(slot)
		if (slot_state(slot) == SLOT_PROPOSED)
			return true;
	return false;
}
