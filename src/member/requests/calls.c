/*-------------------------------------------------------------------------
 *
 * calls.c
 *	  Requests of the gateway: many at a time, without blocking.
 *
 * A call has one of the gateway's slots, or waits for one, or has been refused.
 * Its timer ends it if no answer does.
 *
 * There are far fewer slots than calls, and admission sees only those on slots.
 * So calls get their slots by the rules of admission, with a wider window: the
 * worker then always has the next commands of each application before it.
 *
 * Some slots are reserved for reads and renewals of leases.  These, and the
 * gateway's own commands, go before all that wait.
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

#include "fairness/share.h"
#include "member/admission/window.h"
#include "member/requests/calls.h"
#include "member/requests/owner.h"
#include "member/state/timeouts.h"
#include "member/shmem/wakeup.h"
#include "util/compat.h"
#include "util/reason.h"

/* Slots that only urgent calls may use */
#define URGENT_SLOTS			16

/* Bytes for all calls that wait.  The minimum for each limits their number. */
#define WAITING_ROOM			((Size) 256 * 1024 * 1024)
#define LEAST_ROOM				(WAITING_ROOM / 65536)

typedef struct CallSlot
{
	Timer		timer;			/* first; set while it cannot be released */
	MemberCalls *calls;
	RequestSlot *shared;
	dlist_head	users;			/* one call, or several reads */
	Work		work;			/* that is in the window; cost 0: none */
} CallSlot;

struct MemberCall
{
	Timer		timer;			/* first */
	MemberCalls *calls;
	SlotRequest request;		/* with a copy of its bytes while it waits */
	bool		waits;
	Work		work;
	ClockTime	deadline;
	CallSlot   *slot;			/* NULL if it has none */
	dlist_node	user_node;		/* among the users of the slot */
	dlist_node	first_node;		/* in MemberCalls.first */
	MemberCallOutcome refusal;	/* MEMBER_CALL_DONE: none */
	MemberCallDone done;
	void	   *arg;
};

struct MemberCalls
{
	MemoryContext context;
	MemoryContext answer_context;	/* reset after each answer */
	Timers	   *timers;
	Window	   *window;			/* with the calls that take turns */
	dlist_head	first;			/* those that wait, but go before these */
	Size		room;			/* for both */
	Size		used_room;
	Size		room_of[MAX_APPLICATIONS];
	MemberCallCounts counts;
	bool		wake;			/* is the worker to be woken? */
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
	window_leave(calls->window, &slot->work);
	slot->work.cost = 0;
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
	calls->window = window_create(2 * WINDOW_MAX);
	dlist_init(&calls->first);
	calls->room = WAITING_ROOM;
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
	calls->room = Min(bytes, WAITING_ROOM);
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

static MemberCall *
call_of(Work *work)
{
	return (MemberCall *) ((char *) work - offsetof(MemberCall, work));
}

static bool
is_urgent(const MemberCall *call)
{
	return call->request.head.kind == SLOT_READ ||
		call->request.head.question == QUESTION_LEASE_KEEPALIVE;
}

static bool
takes_turns(const MemberCall *call)
{
	return !request_is_own(&call->request.head);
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
		if (calls->nfree <= (is_urgent(call) ? 0 : URGENT_SLOTS))
			return false;
		slot = calls->free[calls->nfree - 1];
		if (!owner_submit(slot->shared, &call->request, &calls->wake))
		{
			refuse(call, MEMBER_CALL_OVERLOADED);
			return true;
		}
		calls->nfree--;
		if (takes_turns(call))
		{
			window_enter(calls->window, &call->work);
			slot->work = call->work;
		}
		if (head->kind == SLOT_READ)
			calls->read_slot = slot;
	}
	call->slot = slot;
	dlist_push_tail(&slot->users, &call->user_node);
	return true;
}

static Size
room_for(const MemberCall *call)
{
	return Max(call->request.len, LEAST_ROOM);
}

/*
 * An application can have many connections, and all callers of an open store
 * are one.  So one short call of each connection waits beyond their share.
 */
static bool
has_room(MemberCall *call)
{
	MemberCalls *calls = call->calls;
	Size		held = calls->room_of[call->work.application];

	if (!takes_turns(call) ||
		(work_length(&call->work) == WORK_SHORT &&
		 !fair_queue_has_lane(calls->window->waiting[WORK_SHORT], &call->work)))
		held = 0;
	return calls->used_room == 0 ||
		share_has_room(held, calls->used_room, room_for(call), calls->room);
}

static void
stop_waiting(MemberCall *call)
{
	MemberCalls *calls = call->calls;

	if (!takes_turns(call))
		dlist_delete(&call->first_node);
	else if (fair_item_waits(&call->work))
		window_stop_waiting(calls->window, &call->work);
	call->waits = false;
	calls->used_room -= room_for(call);
	calls->room_of[call->work.application] -= room_for(call);
	pfree(unconstify(char *, call->request.bytes));
}

/* Without a leader, load is not why the call waits */
static void
call_is_late(Timer *timer)
{
	MemberCall *call = (MemberCall *) timer;
	ClockTime	now = clock_now();
	ClockTime	next = request_late_at(&call->request.head, now);
	MemberStatus status;

	member_get_status(&status);
	if (status.leader_id != 0)
	{
		stop_waiting(call);
		refuse(call, MEMBER_CALL_BUSY);
	}
	else if (next > clock_plus_ms(now, POLL_MS))
		timers_add(call->calls->timers, timer, next, call_is_late);
	else
		timers_add(call->calls->timers, timer, call->deadline, call_expires);
}

/* Make a call wait for a slot, or refuse it */
static void
begin_waiting(MemberCall *call)
{
	MemberCalls *calls = call->calls;
	SlotRequest *request = &call->request;
	char	   *copy;

	if (!has_room(call))
	{
		refuse(call, MEMBER_CALL_OVERLOADED);
		return;
	}
	copy = MemoryContextAlloc(calls->context, request->len + 1);
	if (request->command != NULL)
		quorum__command__pack(request->command, (uint8_t *) copy);
	else if (request->len > 0)
		memcpy(copy, request->bytes, request->len);
	request->command = NULL;
	request->bytes = copy;
	call->waits = true;
	calls->used_room += room_for(call);
	calls->room_of[call->work.application] += room_for(call);
	if (is_urgent(call))
		dlist_push_head(&calls->first, &call->first_node);
	else if (!takes_turns(call))
		dlist_push_tail(&calls->first, &call->first_node);
	else
	{
		window_wait(calls->window, &call->work);
		timers_add(calls->timers, &call->timer,
				   request_late_at(&request->head, 0), call_is_late);
	}
}

/* NULL if no call that waits may have a slot */
static MemberCall *
next_call(MemberCalls *calls)
{
	Work	   *work;

	if (!dlist_is_empty(&calls->first))
		return dlist_head_element(MemberCall, first_node, &calls->first);
	work = window_next(calls->window, WORK_SHORT);
	if (work == NULL)
		work = window_next(calls->window, WORK_LONG);
	return work != NULL ? call_of(work) : NULL;
}

/* Give the waiting calls slots in their turns, as long as there are any */
static void
place_waiting(MemberCalls *calls)
{
	MemberCall *call;

	while ((call = next_call(calls)) != NULL && place(call))
	{
		stop_waiting(call);
		if (call->slot != NULL)
			timers_add(calls->timers, &call->timer, call->deadline,
					   call_expires);
	}
}

/* Take a call from wherever it is.  Returns whether it may have been sent */
static bool
withdraw(MemberCall *call)
{
	CallSlot   *slot = call->slot;

	if (call->waits)
		stop_waiting(call);
	if (slot == NULL)
		return false;
	call->slot = NULL;
	dlist_delete(&call->user_node);
	return !dlist_is_empty(&slot->users) || release(slot);
}

/* ---------- beginning ---------- */

static bool
may_pass(MemberCall *call)
{
	MemberCalls *calls = call->calls;

	return is_urgent(call) ||
		(dlist_is_empty(&calls->first) &&
		 (!takes_turns(call) || window_lets_pass(calls->window, &call->work)));
}

static MemberCall *
call_begin(MemberCalls *calls, const MemberClient *client, SlotRequest request,
		   int timeout_ms, MemberCallDone done, void *arg)
{
	MemberCall *call = MemoryContextAlloc(calls->context, sizeof(MemberCall));
	MemberCallOutcome outcome = owner_check(&request);
	ClockTime	now = clock_now();
	ClockTime	deadline = clock_plus_ms(now, timeout_ms < 0 ?
										 setting_request_timeout : timeout_ms);

	if (client != NULL)
	{
		request.head.application = client->application;
		request.head.connection = (uintptr_t) client->connection;
		request.head.began = now;
		request.head.deadline = client->deadline == 0 ? deadline :
			Min(client->deadline, deadline);
	}
	*call = (MemberCall) {.calls = calls, .request = request, .done = done,
		.arg = arg, .deadline = deadline,
		.work = work_of_request(&request.head)};
	Assert(!is_urgent(call) || !takes_turns(call));
	calls->counts.under_way++;
	timers_add(calls->timers, &call->timer, deadline, call_expires);
	if (outcome != MEMBER_CALL_DONE)
		refuse(call, outcome);
	else if (!may_pass(call) || !place(call))
		begin_waiting(call);
	return call;
}

MemberCall *
member_call_execute(MemberCalls *calls, const MemberClient *client,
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
member_call_ask_leader(MemberCalls *calls, const MemberClient *client,
					   QuestionKind kind, const char *question, uint32 len,
					   int timeout_ms, MemberCallDone done, void *arg)
{
	SlotRequest request = {.head.kind = SLOT_QUESTION, .head.question = kind,
		.bytes = question, .len = len};

	return call_begin(calls, client, request, timeout_ms, done, arg);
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
	return call->waits;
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
			call_end(dlist_head_element(MemberCall, user_node, &slot->users),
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
