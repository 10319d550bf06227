/*-------------------------------------------------------------------------
 *
 * calls.c
 *	  Requests of the gateway: many at a time, without blocking.
 *
 * A call has one of the gateway's slots, or waits for one in the fair queue, or
 * has been refused.  Its timer ends it if no answer does.
 *
 * A client can have thousands of writes under way.  So that they do not delay
 * the reads of others, nor the renewals of their leases, some slots are
 * reserved for these, and they do not wait behind other calls.
 *
 * Under overload, commands that have waited long are refused; see "Overload" in
 * README.md.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/calls.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/ipc.h"
#include "utils/memutils.h"

#include "member/requests/admission.h"
#include "member/requests/calls.h"
#include "member/requests/fair_queue.h"
#include "member/requests/owner.h"
#include "member/state/timeouts.h"
#include "member/shmem/wakeup.h"
#include "util/compat.h"
#include "util/reason.h"

/* Slots that only urgent calls may use */
#define URGENT_SLOTS			16

typedef struct CallSlot
{
	Timer		timer;			/* first; set while it cannot be released */
	MemberCalls *calls;
	RequestSlot *shared;
	dlist_head	users;			/* one call, or several reads */
	int			work;			/* of its command */
} CallSlot;

struct MemberCall
{
	Timer		timer;			/* first */
	MemberCalls *calls;
	SlotRequest request;		/* with a copy of its bytes while it waits */
	FairItem	item;			/* while it waits */
	ClockTime	late_at;		/* when half of its time is over */
	bool		got_slot_late;
	CallSlot   *slot;			/* NULL if it has none */
	dlist_node	node;			/* among the users of the slot */
	MemberCallOutcome refusal;	/* MEMBER_CALL_DONE: none */
	MemberCallDone done;
	void	   *arg;
};

struct MemberCalls
{
	MemoryContext context;
	MemoryContext answer_context;	/* reset after each answer */
	Timers	   *timers;
	FairQueue  *waiting;
	MemberCallCounts counts;
	bool		wake;			/* is the worker to be woken? */
	bool		overloaded;		/* are late commands refused? */
	int			work;			/* of all commands on slots */
	CallSlot   *read_slot;		/* the one that was last given to a read */
	int			nfree;
	CallSlot   *free[CALL_SLOTS];
	CallSlot	slots[CALL_SLOTS];
};

static void release_again(Timer *timer);
static void call_expires(Timer *timer);

/* ---------- slots ---------- */

/* Returns whether the request of the slot may have been sent */
static bool
release(CallSlot *slot)
{
	MemberCalls *calls = slot->calls;
	bool		sent;

	Assert(dlist_is_empty(&slot->users) && calls->nfree < CALL_SLOTS);
	calls->work -= slot->work;
	slot->work = 0;
	if (owner_release(slot->shared, &sent))
		calls->free[calls->nfree++] = slot;
	else
		timers_add(calls->timers, &slot->timer,
				   clock_plus_ms(clock_now(), POLL_MS), release_again);
	return sent;
}

static void
release_again(Timer *timer)
{
	(void) release((CallSlot *) timer);
}

MemberCalls *
member_calls_create(Timers *timers)
{
	MemberCalls *calls = palloc0(sizeof(MemberCalls));

	if (member_shared->requests->slot_count == MaxBackends)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("misconfigured"),
				 errmsg("there is no shared memory for the gateway's requests"),
				 errhint("Set pg_quorum.listen_client_urls and restart the server.")));
	calls->context = AllocSetContextCreate(CurrentMemoryContext,
										   "pg_quorum calls",
										   ALLOCSET_DEFAULT_SIZES);
	calls->answer_context = AllocSetContextCreate(calls->context,
												  "pg_quorum answer",
												  ALLOCSET_DEFAULT_SIZES);
	calls->timers = timers;
	calls->waiting = fair_queue_create();
	calls->read_slot = calls->slots;
	for (int i = 0; i < CALL_SLOTS; i++)
	{
		calls->slots[i].calls = calls;
		calls->slots[i].shared = slot_at(MaxBackends + i);
		dlist_init(&calls->slots[i].users);
		(void) release(&calls->slots[i]);
	}
	return calls;
}

void
member_calls_limit_waiting(MemberCalls *calls, Size bytes)
{
	fair_queue_limit(calls->waiting, bytes);
}

/* A slot that the worker is just using is left to the next gateway */
void
member_calls_detach(void)
{
	bool		sent;

	member_shared->caller_procno = -1;
	gauge_set(&member_shared->history_holds, 0);
	member_calls_hold_history(0);
	for (int i = 0; i < CALL_SLOTS; i++)
		(void) owner_release(slot_at(MaxBackends + i), &sent);
}

static void
detach_at_exit(int code, Datum arg)
{
	member_calls_detach();
}

MemberCalls *
member_calls_attach(Timers *timers)
{
	MemberCalls *calls = member_calls_create(timers);

	before_shmem_exit(detach_at_exit, (Datum) 0);
	member_shared->caller_procno = pgq_my_procno();
	return calls;
}

/* ---------- the places of a call ---------- */

/* The call of an item of the queue; NULL for NULL */
static MemberCall *
call_of(FairItem *item)
{
	return item == NULL ? NULL :
		(MemberCall *) ((char *) item - offsetof(MemberCall, item));
}

static bool
is_urgent(const MemberCall *call)
{
	return call->request.head.kind == SLOT_READ ||
		call->request.head.question == QUESTION_LEASE_KEEPALIVE;
}

/* The callback must not be called at once, so the timer does it */
static void
refuse(MemberCall *call, MemberCallOutcome outcome)
{
	call->refusal = outcome;
	timers_add(call->calls->timers, &call->timer, 0, call_expires);
}

/*
 * Give a call a slot, or refuse it.  Returns false if it has to wait.
 *
 * A read joins the latest one while the worker has not taken that.  Its round
 * will begin after both of them.
 */
static bool
place(MemberCall *call)
{
	MemberCalls *calls = call->calls;
	const RequestHead *head = &call->request.head;
	CallSlot   *slot = calls->read_slot;

	if (head->kind != SLOT_READ || dlist_is_empty(&slot->users) ||
		slot->shared->head.kind != SLOT_READ ||
		!slot_is(slot->shared, SLOT_QUEUED))
	{
		if (is_urgent(call) ? calls->nfree == 0 :
			calls->nfree <= URGENT_SLOTS || calls->work >= ADMISSION_WINDOW)
			return false;
		slot = calls->free[calls->nfree - 1];
		if (!owner_submit(slot->shared, &call->request, &calls->wake))
		{
			refuse(call, MEMBER_CALL_OVERLOADED);
			return true;
		}
		calls->nfree--;
		slot->work = head->cost.work;
		if (head->kind == SLOT_COMMAND)
			slot->work += ADMISSION_OVERHEAD;
		calls->work += slot->work;
		if (head->kind == SLOT_READ)
			calls->read_slot = slot;
	}
	call->slot = slot;
	dlist_push_tail(&slot->users, &call->node);
	return true;
}

static void
stop_waiting(MemberCall *call, int cost)
{
	fair_queue_remove(call->calls->waiting, &call->item, cost);
	pfree(unconstify(char *, call->request.bytes));
}

/*
 * Make a call wait for a slot.  If the queue is full, refuse calls of clients
 * that have more there, or else this one.
 */
static void
begin_waiting(MemberCall *call, const void *client)
{
	FairQueue  *waiting = call->calls->waiting;
	SlotRequest *request = &call->request;
	char	   *copy;

	while (!fair_queue_has_room(waiting, request->len))
	{
		MemberCall *victim =
			call_of(fair_queue_victim(waiting, client, request->len));

		refuse(victim != NULL ? victim : call, MEMBER_CALL_OVERLOADED);
		if (victim == NULL)
			return;
		stop_waiting(victim, 0);
	}
	copy = MemoryContextAlloc(call->calls->context, request->len + 1);
	if (request->command != NULL)
		quorum__command__pack(request->command, (uint8_t *) copy);
	else if (request->len > 0)
		memcpy(copy, request->bytes, request->len);
	request->command = NULL;
	request->bytes = copy;
	fair_queue_add(waiting, &call->item, client, request->len, is_urgent(call));
}

/* Give the waiting calls slots in their turns, as long as there are any */
static void
place_waiting(MemberCalls *calls)
{
	MemberCall *call;

	while ((call = call_of(fair_queue_next(calls->waiting))) != NULL)
	{
		bool		is_late = clock_now() >= call->late_at;

		if (is_late && calls->overloaded)
		{
			refuse(call, MEMBER_CALL_OVERLOADED);
			stop_waiting(call, 0);
			continue;
		}
		if (!place(call))
			return;
		call->got_slot_late = is_late;
		stop_waiting(call, Max(call->request.head.cost.work, STORE_WRITE_COST));
	}
	calls->overloaded = false;
}

/* Take a call from wherever it is.  Returns whether it may have been sent */
static bool
withdraw(MemberCall *call)
{
	CallSlot   *slot = call->slot;
	bool		was_too_late;
	bool		sent;

	if (member_call_waits(call))
		stop_waiting(call, 0);
	if (slot == NULL)
		return false;
	call->slot = NULL;
	dlist_delete(&call->node);
	if (!dlist_is_empty(&slot->users))
		return true;
	was_too_late = call->got_slot_late && !owner_has_answer(slot->shared);
	sent = release(slot);

	/* the cluster works for nobody, and would do so for the next in line too */
	if (was_too_late && sent)
		call->calls->overloaded = true;
	return sent;
}

/* ---------- beginning ---------- */

static ClockTime
halfway(ClockTime from, ClockTime to)
{
	return from + (to - from) / 2;
}

static MemberCall *
call_begin(MemberCalls *calls, const void *client, SlotRequest request,
		   int timeout_ms, MemberCallDone done, void *arg)
{
	MemberCall *call = MemoryContextAlloc(calls->context, sizeof(MemberCall));
	MemberCallOutcome outcome = owner_check(&request);
	ClockTime	now = clock_now();
	ClockTime	deadline = clock_plus_ms(now, timeout_ms < 0 ?
										 setting_request_timeout : timeout_ms);

	*call = (MemberCall) {.calls = calls, .request = request, .done = done,
		.arg = arg, .late_at = CLOCK_NEVER};
	if (client != NULL && request.head.kind == SLOT_COMMAND)
		call->late_at = halfway(now, deadline);
	calls->counts.under_way++;
	timers_add(calls->timers, &call->timer, deadline, call_expires);
	if (outcome != MEMBER_CALL_DONE)
		refuse(call, outcome);
	else if ((!is_urgent(call) && fair_queue_next(calls->waiting) != NULL) ||
			 !place(call))
		begin_waiting(call, client);
	return call;
}

MemberCall *
member_call_execute(MemberCalls *calls, const void *client,
					Quorum__Command *command, int timeout_ms,
					MemberCallDone done, void *arg)
{
	return call_begin(calls, client, owner_command(command), timeout_ms, done,
					  arg);
}

MemberCall *
member_call_read(MemberCalls *calls, int timeout_ms, MemberCallDone done,
				 void *arg)
{
	SlotRequest request = {.head.kind = SLOT_READ};

	return call_begin(calls, NULL, request, timeout_ms, done, arg);
}

MemberCall *
member_call_ask_leader(MemberCalls *calls, const void *client,
					   QuestionKind kind, const char *question, uint32 len,
					   int timeout_ms, MemberCallDone done, void *arg)
{
	SlotRequest request = {.head.kind = SLOT_QUESTION, .head.question = kind,
		.bytes = question, .len = len};

	return call_begin(calls, client, request, timeout_ms, done, arg);
}

void
member_call_note_deadline(MemberCall *call, ClockTime deadline)
{
	ClockTime	late_at;

	if (!member_call_waits(call))
		return;
	late_at = halfway(clock_now(), deadline);
	call->late_at = Min(call->late_at, late_at);
}

bool
member_calls_send(MemberCalls *calls)
{
	place_waiting(calls);
	if (calls->wake)
		wake_worker();
	calls->wake = false;
	return !queue_is_empty(QUEUE_TO_GATEWAY);
}

/* ---------- ending ---------- */

bool
member_call_waits(const MemberCall *call)
{
	return call->item.lane != NULL;
}

void
member_call_abandon(MemberCall *call)
{
	(void) withdraw(call);
	timer_clear(&call->timer);
	call->calls->counts.under_way--;
	pfree(call);
}

/*
 * End a call.  slot has its answer, or is NULL.
 */
static void
call_end(MemberCall *call, MemberCallOutcome outcome, RequestSlot *slot)
{
	MemberCalls *calls = call->calls;
	MemoryContext old = MemoryContextSwitchTo(calls->answer_context);
	SlotKind	kind = call->request.head.kind;

	if (outcome == MEMBER_CALL_NO_LEADER || member_call_is_unknown(outcome))
	{
		calls->counts.failed_commands += kind == SLOT_COMMAND;
		calls->counts.failed_reads += kind == SLOT_READ;
	}
	Assert(slot != NULL || outcome != MEMBER_CALL_DONE);
	if (outcome != MEMBER_CALL_DONE || slot == NULL || kind == SLOT_READ)
		call->done(outcome, NULL, NULL, 0, call->arg);
	else if (kind == SLOT_COMMAND)
		call->done(outcome, owner_result(slot), NULL, 0, call->arg);
	else
		call->done(outcome, NULL, slot_bytes(&slot->result), slot->result.len,
				   call->arg);
	member_call_abandon(call);
	MemoryContextSwitchTo(old);
	MemoryContextReset(calls->answer_context);
}

static void
call_expires(Timer *timer)
{
	MemberCall *call = (MemberCall *) timer;

	if (call->refusal != MEMBER_CALL_DONE)
		call_end(call, call->refusal, NULL);
	else if (call->slot != NULL && owner_has_answer(call->slot->shared))
		call_end(call, call->slot->shared->outcome, call->slot->shared);
	else
		call_end(call, owner_give_up(&call->request.head, withdraw(call)),
				 NULL);
}

/* A slot in the queue may have been abandoned or reused since its answer */
void
member_calls_run(MemberCalls *calls)
{
	for (int n = queue_collect(QUEUE_TO_GATEWAY); n > 0; n--)
	{
		RequestSlot *shared = queue_pop(QUEUE_TO_GATEWAY);
		CallSlot   *slot = &calls->slots[shared->index - MaxBackends];

		while (!dlist_is_empty(&slot->users) && owner_has_answer(shared))
			call_end(dlist_head_element(MemberCall, node, &slot->users),
					 shared->outcome, shared);
	}
	(void) member_calls_send(calls);
}

void
member_calls_hold_history(int64 revision)
{
	SpinLockAcquire(&member_shared->requests->mutex);
	member_shared->requests->calls_history = revision;
	SpinLockRelease(&member_shared->requests->mutex);
}

MemberCallCounts
member_calls_count(const MemberCalls *calls)
{
	return calls->counts;
}
