/*-------------------------------------------------------------------------
 *
 * requests_int.h
 *	  What the files of the raft worker's side share.
 *
 * A request is in a slot of shared memory, whose owner is a backend or the
 * gateway.  Its "number" names both the slot and the request, so that a late
 * answer does not reach the next request in that slot.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/requests_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REQUESTS_INT_H
#define PGQ_MEMBER_REQUESTS_INT_H

#include "member/requests/requests.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"

/* Workers that may fail while they handle a request, before it is given up */
#define MAX_FAILURES			2

/*
 * Set in the term of a slot whose command a snapshot may include.  No term is
 * later, so only a refusal can prove that the command was not carried out.
 */
#define TERM_OVERTAKEN	(UINT64CONST(1) << 63)

typedef struct Requests
{
	ClockTime	taken_at;		/* when the queue last held anything */

	/* propose.c: the leader's commands of this turn, whose slots are TAKING */
	RequestSlot **batch;
	struct raft_entry *entries;
	int			nbatch;

	/* answers.c: who has an answer, but is not woken yet */
	bool		gateway_to_wake;
	uint64		groups_to_wake;
	uint32		backends_to_wake[WAKE_GROUPS];

	/* pending.c: is there something to try again, and after which term? */
	bool		retries;
	uint64		retry_term;
	Timer		retry_timer;

	/* pending.c: the number of the receipt that is asked for; 0: none */
	uint64		awaited_receipt;
} Requests;

/* Move a slot from PROPOSED to FILLING, if its request meets a condition */
#define slot_take_pending(slot, condition) \
	(slot_state(slot) == SLOT_PROPOSED && \
	 slot_move(slot, SLOT_PROPOSED, SLOT_FILLING) && \
	 ((condition) || (slot_set(slot, SLOT_PROPOSED), false)))

/* The same for all slots.  The body must end the state FILLING */
#define foreach_pending(slot, condition) \
	foreach_slot(slot) \
		if (slot_take_pending(slot, condition))

/*
 * These end the state SLOT_TAKING: the request is on its way, is queued again,
 * or is answered.  The last two also end SLOT_FILLING.
 */
extern void slot_sent(RequestSlot *slot, uint64 term);
extern void slot_put_back(RequestSlot *slot);
extern void slot_answer(RequestSlot *slot, MemberCallOutcome outcome);

/*
 * answers.c: move the slot to SLOT_FILLING; NULL if its owner no longer waits
 */
extern RequestSlot *slot_begin_filling(uint64 number);

/* answers.c: answer with a copy of the result, if the owner still waits */
extern void requests_complete(uint64 number, MemberCallOutcome outcome,
							  const char *result, uint32 len);

/*
 * propose.c: add a command to the leader's batch, or forward it to the leader
 */
extern void propose_slot(RequestSlot *slot, const struct raft_status *status);

/* propose.c: give that batch to the consensus core */
extern void propose_batch(uint64 term);

/* reads.c: linearizable reads.  One that is added waits for the next round. */
extern void reads_create(void);
extern void reads_add(uint64 number);

/*
 * pending.c: the first sets a timer, after which the second queues lost
 * requests again.  The third has it repeat a question that got no answer.
 */
extern void pending_retry_later(void);
extern void pending_retry(void);
extern void pending_ask_again(uint64 number);

/* way_out.c: take a call of rejoin() or new_cluster(); returns what to do */
extern WayOut way_out_take(RequestSlot *slot, const struct raft_status *status);

#endif							/* PGQ_MEMBER_REQUESTS_INT_H */
