/*-------------------------------------------------------------------------
 *
 * admission.c
 *	  Whether and when a command of a client may go to the log.
 *
 * The log has one order: a write waits for those before it, and a read for all
 * that are committed.  So commands wait outside of the log, where others can
 * pass them.  README.md has the rules.
 *
 * The slot of a command that waits is QUEUED, but in no queue of shared memory.
 * Its owner can take it back at any time, which shows only when its turn comes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/admission.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "member/admission/admission.h"
#include "member/admission/in_flight.h"
#include "member/admission/neighbours.h"
#include "member/admission/space_check.h"
#include "member/requests/generation.h"
#include "member/requests/requests_int.h"
#include "member/volume/throttle.h"
#include "store/read/meta.h"
#include "util/pbmem.h"

/* The last command that a slot has brought */
typedef struct Candidate
{
	Work		work;			/* first */
	uint64		number;
	RequestHead head;			/* the slot's may be read only while TAKING */
} Candidate;

typedef struct Admission
{
	Window	   *window;
	Candidate  *candidates;		/* by the index of the slot */
	Candidate  *called;			/* admission_next() has just returned it */
	ClockTime	closed_at;		/* when requests last found the log closed */
	Timer		look_timer;		/* for late and lost commands */
	Timer		rest_timer;
} Admission;

void
admission_create(void)
{
	Admission  *admission = palloc0(sizeof(Admission));

	admission->window = window_create(WINDOW_MAX);
	admission->candidates =
		palloc0(member_shared->requests->slot_count * sizeof(Candidate));
	worker->admission = admission;
	in_flight_create(admission->window);
	neighbours_create();
	space_check_create();
}

bool
admission_has_waiting(void)
{
	return window_has_waiting(worker->admission->window);
}

/* ---------- the cost ---------- */

static int
estimate_from_store(RequestSlot *slot)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum estimate",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	Quorum__Command *command = (Quorum__Command *)
		pb_unpack(&quorum__command__descriptor, slot_bytes(&slot->request),
				  slot->request.len);
	int			cost = command == NULL ? 0 :
		store_command_estimate(worker->tree_rel,
							   store_meta(worker->store)->revision, command);

	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
	return cost;
}

/* A command that fills any window need not be decoded to learn more */
static Work
work_of_slot(RequestSlot *slot)
{
	Work		work = work_of_request(&slot->head);

	if (slot->head.cost.may_be_long && work.cost < WINDOW_MAX)
	{
		int			estimate = estimate_from_store(slot);

		work.cost = Max(work.cost, estimate);
	}
	return work;
}

/* ---------- waiting ---------- */

static RequestSlot *
slot_of(const Candidate *candidate)
{
	return slot_at(candidate - worker->admission->candidates);
}

static void
stop_waiting(Candidate *candidate)
{
	if (fair_item_waits(&candidate->work))
		window_stop_waiting(worker->admission->window, &candidate->work);
}

/* Make its slot TAKING.  Returns false if its owner has taken the command back */
static bool
take(const Candidate *candidate)
{
	RequestSlot *slot = slot_of(candidate);

	if (!slot_move(slot, SLOT_QUEUED, SLOT_TAKING))
		return false;
	if (slot->number == candidate->number)
		return true;
	slot_set(slot, SLOT_QUEUED);
	return false;
}

static bool
has_leader(const struct raft_status *status)
{
	return phase_takes_part() && status->leader != 0;
}

/* If not, load is not why commands wait, so none is refused as surplus */
static bool
log_is_open(const struct raft_status *status)
{
	return has_leader(status) && throttle_may_take();
}

static bool
is_late(const Candidate *candidate)
{
	ClockTime	closed_at = worker->admission->closed_at;

	return closed_at != requests_taken_at() &&
		requests_taken_at() >= request_late_at(&candidate->head, closed_at);
}

/*
 * Refuse the commands that are late.  If the member takes no part any more, all
 * go back to the worker's queue, where they get their answers.
 */
static void
look_at_waiting(void)
{
	for (int i = 0; i < member_shared->requests->slot_count; i++)
	{
		Candidate  *candidate = &worker->admission->candidates[i];

		if (!fair_item_waits(&candidate->work) ||
			(phase_takes_part() && !is_late(candidate)))
			continue;
		stop_waiting(candidate);
		if (!take(candidate))
			continue;
		if (phase_takes_part())
			slot_answer(slot_of(candidate), MEMBER_CALL_BUSY);
		else
			slot_put_back(slot_of(candidate));
	}
}

void
admission_begin(const struct raft_status *status)
{
	if (!log_is_open(status))
		worker->admission->closed_at = requests_taken_at();
	in_flight_drop_lost();
	if (admission_has_waiting() && !timer_is_set(&worker->admission->look_timer))
		look_at_waiting();
}

/* Must this work leave the log to others for a while?  A timer ends the rest. */
static bool
rests(const Work *work, const struct raft_status *status)
{
	ClockTime	ends = work_length(work) == WORK_LONG ?
		in_flight_rest_ends(work, status->last) : 0;

	if (ends != 0)
		worker_wake_at(&worker->admission->rest_timer, ends);
	return ends != 0;
}

/* NULL if nothing may go */
static Candidate *
first_in_turn(const struct raft_status *status)
{
	Window	   *window = worker->admission->window;
	Work	   *work = window_next(window, WORK_SHORT);

	if (work == NULL)
		work = window_next(window, WORK_LONG);
	return work != NULL && log_is_open(status) && !rests(work, status) ?
		(Candidate *) work : NULL;
}

RequestSlot *
admission_next(const struct raft_status *status)
{
	Admission  *admission = worker->admission;

	/* the worker has answered it, or put it back */
	if (admission->called != NULL)
		stop_waiting(admission->called);
	while ((admission->called = first_in_turn(status)) != NULL)
	{
		if (take(admission->called))
			return slot_of(admission->called);
		stop_waiting(admission->called);
	}
	if (!admission_has_waiting())
		timer_clear(&admission->look_timer);
	else if (!timer_is_set(&admission->look_timer))
		worker_wake_at(&admission->look_timer,
					   clock_plus_ms(requests_taken_at(), POLL_MS));
	return NULL;
}

/* ---------- the decision ---------- */

static void
enter(Candidate *candidate, const RequestSlot *slot)
{
	window_enter(worker->admission->window, &candidate->work);
	in_flight_add(slot->number, &candidate->work);
	throttle_took(slot->request.len);
	if (!request_is_own(&slot->head))
		neighbours_note_admitted(slot->number, slot->head.application);
}

/* Has the command its turn?  If not, it waits for that. */
static bool
has_turn(Candidate *candidate, RequestSlot *slot,
		 const struct raft_status *status)
{
	Window	   *window = worker->admission->window;

	if (candidate == worker->admission->called)
		return true;

	/* pending_retry() queues all slots again that are QUEUED */
	if (fair_item_waits(&candidate->work) && candidate->number == slot->number)
		return false;
	stop_waiting(candidate);
	if (candidate->number != slot->number)
		*candidate = (Candidate) {.work = work_of_slot(slot), .number = slot->number};
	if (request_is_own(&slot->head) ||
		(window_lets_pass(window, &candidate->work) && throttle_may_take() &&
		 !rests(&candidate->work, status)))
		return true;
	candidate->head = slot->head;
	window_wait(window, &candidate->work);
	return false;
}

bool
admission_admits(RequestSlot *slot, const struct raft_status *status)
{
	Candidate  *candidate = &worker->admission->candidates[slot->index];

	if (generation_refuses(slot))
		slot_answer(slot, MEMBER_CALL_STATE);
	else if (!space_check_passes(slot))
		return false;
	else if (!has_leader(status) || generation_must_wait(slot, status->term) ||
			 (request_is_own(&slot->head) && !throttle_may_take()))
		slot_put_back(slot);
	else if (!has_turn(candidate, slot, status))
		slot_set(slot, SLOT_QUEUED);
	else
	{
		enter(candidate, slot);
		return true;
	}
	return false;
}
