/*-------------------------------------------------------------------------
 *
 * calls.c
 *	  Requests of the gateway: many at a time, without blocking.
 *
 * The gateway owns CALL_SLOTS request slots, which follow those of the
 * backends.  It fills them as a backend fills its own.  The difference is in
 * the answer: the worker puts the answered slot into a ring in shared memory
 * and wakes the gateway once for all slots in the ring.  The cost of an answer
 * therefore does not depend on the number of calls that are waiting.
 *
 * A call either has a slot or waits in this process until one is free.
 * fair_queue.c decides which of the waiting calls is next.
 *
 * Linearizable reads share slots: a new read joins the slot of an earlier read
 * that the worker has not taken yet.  The worker's read round will begin after
 * both of them, so its result is valid for both.
 *
 * A client can have thousands of writes under way.  So that its writes do not
 * delay the reads of others, nor the renewals of their leases, some slots are
 * reserved for these, and they do not wait behind other calls.  The worker
 * takes all requests that it finds, and a read that comes later waits until it
 * has written and applied them.  So at any time, only as many commands are on
 * slots as take a few milliseconds.
 *
 * Nothing here waits for the worker.  A slot in state TAKING or FILLING cannot
 * be released; it is put on a list and tried again later.  These states last
 * microseconds.
 *
 * A new gateway process releases all slots of its predecessor before it uses
 * them.  An answer that is still on its way carries the number of the old
 * request.  Request numbers are never reused, so it is ignored.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/calls.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/ilist.h"
#include "lib/pairingheap.h"
#include "storage/ipc.h"
#include "utils/memutils.h"

#include "member/links/staleness.h"
#include "member/requests/calls.h"
#include "member/requests/fair_queue.h"
#include "member/requests/history.h"
#include "member/requests/queue.h"
#include "member/requests/quota.h"
#include "member/requests/slots.h"
#include "member/shared/wakeup.h"
#include "member/shared/shared.h"
#include "settings/settings.h"
#include "store/pbmem.h"
#include "store/store.h"
#include "compat.h"

/* Slots that only urgent calls may use */
#define URGENT_SLOTS			16

/*
 * How long the worker needs for a command is estimated in bytes.  A small
 * operation takes about as long as OPERATION_COST bytes of a long value.  Only
 * urgent calls get a slot while the commands on slots cost ON_SLOTS_MAX_COST or
 * more.  That is a few milliseconds, and enough to keep the worker busy.
 */
#define OPERATION_COST			2048
#define ON_SLOTS_MAX_COST		((Size) 512 * 1024)

/* Time after which releasing a TAKING or FILLING slot is tried again, in ms */
#define LEAVING_RETRY_MS		1

/* Where a call is at present */
typedef enum CallPlace
{
	CALL_ON_SLOT,				/* it has a request slot */
	CALL_WAITING,				/* it waits for a slot */
	/* it will be refused when the NOSPACE alarm has been raised */
	CALL_FOR_ALARM,
	/* its outcome is known; the callback is still to be called */
	CALL_REFUSED,
	/* its callback is about to be called, with others of the same slot */
	CALL_BEING_TOLD
} CallPlace;

MemberCallFailures member_call_failures;

struct MemberCall
{
	pairingheap_node timer;
	dlist_node	node;			/* in the list that belongs to place */
	FairItem	item;			/* in place of node, if CALL_WAITING */
	uint64		deadline;		/* in us of staleness_clock() */
	CallPlace	place;
	SlotKind	kind;
	QuestionKind question;
	int			slot;			/* index of the slot, if CALL_ON_SLOT */
	/* the request if CALL_WAITING; commands are packed without a number */
	char	   *bytes;
	uint32		len;
	Size		cost;			/* of a command's operations */
	bool		may_be_long;
	MemberCallOutcome outcome;	/* if CALL_REFUSED */
	MemberCallDone done;
	void	   *arg;
};

/* Private state of each of the gateway's slots */
typedef struct CallSlot
{
	/* calls that this slot answers: one, or several reads */
	dlist_head	calls;
	/* in the list "leaving" while the slot cannot be released */
	dlist_node	leaving;
	Size		cost;			/* of the command, or 0 */
} CallSlot;

static MemoryContext calls_context = NULL;
static MemoryContext answer_context;	/* reset after each answer */
static CallSlot *call_slots;
static int *free_slots;			/* a stack */
static int	nfree;
static Size on_slots_cost;		/* of all commands on slots */
static dlist_head leaving = DLIST_STATIC_INIT(leaving);
static int	read_slot = -1;		/* slot that was last given to a read */

static pairingheap *timers;		/* deadlines of all calls that have not ended */
static int	nwaiting;
static dlist_head for_alarm = DLIST_STATIC_INIT(for_alarm);
static bool alarm_under_way;
static dlist_head refused = DLIST_STATIC_INIT(refused);
static bool worker_to_wake;		/* calls have begun since the last wake-up */

/* ---------- slots ---------- */

static RequestSlot *
shared_slot(int i)
{
	return &member_slots[MaxBackends + i];
}

static void
slot_becomes_free(int i)
{
	slot_free_payloads(shared_slot(i));
	on_slots_cost -= call_slots[i].cost;
	call_slots[i].cost = 0;
	free_slots[nfree++] = i;
}

/*
 * Release a slot now, or as soon as its state allows it.  An answer in it is
 * discarded.
 *
 * Returns the state that the slot had.  SLOT_QUEUED means that the request was
 * not carried out and will not be.
 */
static SlotState
slot_leave(int i)
{
	RequestSlot *slot = shared_slot(i);

	Assert(dlist_is_empty(&call_slots[i].calls));
	for (;;)
	{
		SlotState	state = pg_atomic_read_u32(&slot->state);

		if (state == SLOT_TAKING || state == SLOT_FILLING)
		{
			dlist_push_tail(&leaving, &call_slots[i].leaving);
			return SLOT_PROPOSED;
		}
		if (state == SLOT_FREE || slot_move(slot, state, SLOT_FREE))
		{
			slot_becomes_free(i);
			return state;
		}
	}
}

/*
 * Try again to release the slots that could not be released.
 */
static void
leave_again(void)
{
	dlist_head	again;

	if (dlist_is_empty(&leaving))
		return;
	dlist_init(&again);
	while (!dlist_is_empty(&leaving))
		dlist_push_tail(&again, dlist_pop_head_node(&leaving));
	while (!dlist_is_empty(&again))
	{
		dlist_node *node = dlist_pop_head_node(&again);

		(void) slot_leave(dlist_container(CallSlot, leaving, node) -
						  call_slots);
	}
}

static void
calls_at_exit(int code, Datum arg)
{
	int			i;

	member_shared->caller_procno = -1;
	pg_atomic_write_u32(&member_shared->history_holds, 0);
	pg_atomic_write_u64(&member_requests->calls_history, 0);
	for (i = 0; i < CALL_SLOTS; i++)
	{
		RequestSlot *slot = shared_slot(i);
		SlotState	state = pg_atomic_read_u32(&slot->state);

		/* leave a TAKING or FILLING slot to the next gateway */
		if ((state == SLOT_QUEUED || state == SLOT_PROPOSED ||
			 state == SLOT_DONE) && slot_move(slot, state, SLOT_FREE))
			slot_free_payloads(slot);
	}
}

static int
compare_deadlines(const pairingheap_node *a, const pairingheap_node *b,
				  void *arg)
{
	uint64		x = pairingheap_const_container(MemberCall, timer, a)->deadline;
	uint64		y = pairingheap_const_container(MemberCall, timer, b)->deadline;

	/* a pairing heap returns its greatest element first */
	return x < y ? 1 : x > y ? -1 : 0;
}

/*
 * member_calls_detach() -- see calls.h.
 */
void
member_calls_detach(void)
{
	calls_at_exit(0, (Datum) 0);
}

bool
member_calls_idle(void)
{
	return pairingheap_is_empty(timers);
}

/*
 * member_calls_attach() -- see calls.h.
 */
void
member_calls_attach(void)
{
	MemoryContext old;
	int			i;

	member_require_preload();
	if (member_requests->slot_count == MaxBackends)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("there is no shared memory for the gateway's requests"),
				 errhint("Set pg_quorum.listen_client_urls and restart the server.")));
	Assert(calls_context == NULL);
	calls_context = AllocSetContextCreate(TopMemoryContext, "pg_quorum calls",
										  ALLOCSET_DEFAULT_SIZES);
	answer_context = AllocSetContextCreate(calls_context, "pg_quorum answer",
										   ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(calls_context);
	call_slots = palloc0(CALL_SLOTS * sizeof(CallSlot));
	free_slots = palloc(CALL_SLOTS * sizeof(int));
	timers = pairingheap_allocate(compare_deadlines, NULL);
	MemoryContextSwitchTo(old);
	fair_queue_init(calls_context);

	before_shmem_exit(calls_at_exit, (Datum) 0);
	member_shared->caller_procno = pgq_my_procno();
	for (i = 0; i < CALL_SLOTS; i++)
	{
		dlist_init(&call_slots[i].calls);
		(void) slot_leave(i);
	}
}

/* ---------- beginning ---------- */

static MemberCall *
call_new(SlotKind kind, QuestionKind question, int timeout_ms,
		 MemberCallDone done, void *arg)
{
	MemberCall *call = MemoryContextAllocZero(calls_context,
											  sizeof(MemberCall));

	if (timeout_ms < 0)
		timeout_ms = setting_request_timeout;
	call->deadline = staleness_clock() + (uint64) timeout_ms * 1000;
	call->kind = kind;
	call->question = question;
	call->done = done;
	call->arg = arg;
	pairingheap_add(timers, &call->timer);
	return call;
}

/*
 * End a call with this outcome.  member_calls_run() calls its callback.
 */
static void
call_refuse(MemberCall *call, MemberCallOutcome outcome)
{
	call->place = CALL_REFUSED;
	call->outcome = outcome;
	dlist_push_tail(&refused, &call->node);
}

/* The free slot that the next call will get; there must be one */
static int
next_free_slot(void)
{
	Assert(nfree > 0);
	return free_slots[nfree - 1];
}

/*
 * Hand a call to the worker.  Its request of len bytes has already been
 * written to the next free slot.
 */
static void
call_submit(MemberCall *call, uint64 number, uint32 len)
{
	int			i = free_slots[--nfree];

	call->place = CALL_ON_SLOT;
	call->slot = i;
	call_slots[i].cost = call->kind == SLOT_COMMAND ?
		call->cost + len : 0;
	on_slots_cost += call_slots[i].cost;
	shared_slot(i)->may_be_long = call->may_be_long;
	dlist_push_tail(&call_slots[i].calls, &call->node);
	if (slot_submit(shared_slot(i), call->kind, call->question, number, len))
		worker_to_wake = true;
}

/* Reads and renewals of leases; see the top of the file */
static bool
is_urgent(const MemberCall *call)
{
	return call->kind == SLOT_READ ||
		(call->kind == SLOT_QUESTION &&
		 call->question == QUESTION_LEASE_KEEPALIVE);
}

/* Is there a slot for a call that is next? */
static bool
has_slot_for(const MemberCall *call)
{
	if (is_urgent(call))
		return nfree > 0;
	return nfree > URGENT_SLOTS && on_slots_cost < ON_SLOTS_MAX_COST;
}

/* Is there a slot for a new call? */
static bool
has_slot_for_new(const MemberCall *call)
{
	return has_slot_for(call) && (is_urgent(call) || nwaiting == 0);
}

/*
 * Can a new read share the slot of the latest one?  Only while the worker has
 * not taken that slot.
 */
static bool
read_can_join(void)
{
	return read_slot >= 0 && !dlist_is_empty(&call_slots[read_slot].calls) &&
		shared_slot(read_slot)->kind == SLOT_READ &&
		pg_atomic_read_u32(&shared_slot(read_slot)->state) == SLOT_QUEUED;
}

static void
read_join(MemberCall *call)
{
	call->place = CALL_ON_SLOT;
	call->slot = read_slot;
	dlist_push_tail(&call_slots[read_slot].calls, &call->node);
}

/*
 * Put a request of len bytes into the next free slot.  Returns false if there
 * is not enough shared memory.
 *
 * A command that waited for a slot was packed without origin and request
 * number.  They are packed here as a message of their own, in front of the
 * command's bytes: protobuf merges concatenated messages into one.
 */
static bool
call_place(MemberCall *call, const char *bytes, uint32 len)
{
	int			i = next_free_slot();
	RequestSlot *slot = shared_slot(i);
	uint64		number = slot_new_number(slot);
	Quorum__Command head = QUORUM__COMMAND__INIT;
	uint32		head_len = call->kind == SLOT_COMMAND ?
		slot_command_size(&head, number) : 0;
	char	   *room = slot_room(slot, head_len + len);

	if (room == NULL)
		return false;
	if (head_len > 0)
		quorum__command__pack(&head, (uint8_t *) room);
	if (len > 0)
		memcpy(room + head_len, bytes, len);
	if (call->kind == SLOT_READ)
		read_slot = i;
	call_submit(call, number, head_len + len);
	return true;
}

/* The call that an item of the queue belongs to; NULL for NULL */
static MemberCall *
call_of_item(FairItem *item)
{
	return item == NULL ? NULL :
		(MemberCall *) ((char *) item - offsetof(MemberCall, item));
}

/*
 * Make a call wait for a slot.  It takes ownership of bytes.
 */
static void
call_wait(MemberCall *call, const void *client, char *bytes, uint32 len)
{
	call->place = CALL_WAITING;
	call->bytes = bytes;
	call->len = len;
	fair_queue_add(&call->item, client, len, is_urgent(call));
	nwaiting++;
}

/* Take a call out of the queue, and charge its client with cost */
static void
stop_waiting(MemberCall *call, Size cost)
{
	fair_queue_remove(&call->item, cost);
	nwaiting--;
}

static void
forget_bytes(MemberCall *call)
{
	if (call->bytes != NULL)
		pfree(call->bytes);
	call->bytes = NULL;
}

/*
 * Make room in the queue for a request of len bytes, by refusing calls of
 * clients that have more there.  Returns false if that is not possible.
 */
static bool
make_room(const void *client, size_t len)
{
	while (!fair_queue_has_room(len))
	{
		MemberCall *victim = call_of_item(fair_queue_victim(client, len));

		if (victim == NULL)
			return false;
		stop_waiting(victim, 0);
		forget_bytes(victim);
		call_refuse(victim, MEMBER_CALL_OVERLOADED);
	}
	return true;
}

/*
 * Give free slots to waiting calls, urgent ones first.
 */
static void
place_waiting(void)
{
	while (nwaiting > 0)
	{
		MemberCall *call = call_of_item(fair_queue_next());
		bool		joins = call->kind == SLOT_READ && read_can_join();

		if (!joins && !has_slot_for(call))
			return;
		stop_waiting(call, Max(call->cost, OPERATION_COST) + call->len);
		if (joins)
			read_join(call);
		else if (!call_place(call, call->bytes, call->len))
			call_refuse(call, MEMBER_CALL_OVERLOADED);
		forget_bytes(call);
	}
}

/*
 * Does this member refuse all requests at present?
 */
static bool
member_refuses(void)
{
	MemberStatus status;

	return slot_member_refuses(&status);
}

/*
 * member_call_ask_leader() -- see calls.h.
 */
MemberCall *
member_call_ask_leader(const void *client, QuestionKind kind,
					   const char *question, uint32 len, int timeout_ms,
					   MemberCallDone done, void *arg)
{
	MemberCall *call = call_new(SLOT_QUESTION, kind, timeout_ms, done, arg);

	if (member_refuses())
		call_refuse(call, MEMBER_CALL_STATE);
	else if (len > QUESTION_MAX_BYTES)
		call_refuse(call, MEMBER_CALL_TOO_BIG);
	else if (has_slot_for_new(call))
	{
		if (!call_place(call, question, len))
			call_refuse(call, MEMBER_CALL_OVERLOADED);
	}
	else if (make_room(client, len))
		call_wait(call, client,
				  memcpy(MemoryContextAlloc(calls_context, len + 1),
						 question, len), len);
	else
		call_refuse(call, MEMBER_CALL_OVERLOADED);
	return call;
}

/*
 * member_call_read() -- see calls.h.
 */
MemberCall *
member_call_read(int timeout_ms, MemberCallDone done, void *arg)
{
	MemberCall *call = call_new(SLOT_READ, 0, timeout_ms, done, arg);

	if (member_refuses())
		call_refuse(call, MEMBER_CALL_STATE);
	else if (read_can_join())
		read_join(call);
	else if (has_slot_for_new(call))
		/* cannot fail: a read needs no shared memory */
		(void) call_place(call, NULL, 0);
	else if (make_room(NULL, 0))
		call_wait(call, NULL, NULL, 0);
	else
		call_refuse(call, MEMBER_CALL_OVERLOADED);
	return call;
}

/*
 * Pack a command directly into the next free slot.
 */
static void
command_place(MemberCall *call, Quorum__Command *command)
{
	RequestSlot *slot = shared_slot(next_free_slot());
	uint64		number = slot_new_number(slot);
	size_t		size = slot_command_size(command, number);
	char	   *room;

	if (size > COMMAND_MAX_BYTES)
		call_refuse(call, MEMBER_CALL_TOO_BIG);
	else if ((room = slot_room(slot, size)) == NULL)
		call_refuse(call, MEMBER_CALL_OVERLOADED);
	else
	{
		quorum__command__pack(command, (uint8_t *) room);
		call_submit(call, number, size);
	}
}

/*
 * Pack a command without its number, to wait for a slot.
 */
static void
command_wait(MemberCall *call, const void *client, Quorum__Command *command)
{
	size_t		size;
	char	   *bytes;

	command->origin = command->request = 0;
	size = quorum__command__get_packed_size(command);
	if (size > COMMAND_MAX_BYTES)
		call_refuse(call, MEMBER_CALL_TOO_BIG);
	else if (!make_room(client, size))
		call_refuse(call, MEMBER_CALL_OVERLOADED);
	else
	{
		bytes = MemoryContextAlloc(calls_context, size + 1);
		quorum__command__pack(command, (uint8_t *) bytes);
		call_wait(call, client, bytes, size);
	}
}

/*
 * Callback of the command that raises the NOSPACE alarm.  Whether it succeeded
 * or not, refuse the commands that caused it.
 */
static void
alarm_done(MemberCallOutcome outcome, Quorum__Result *result,
		   const char *answer, uint32 answer_len, void *arg)
{
	alarm_under_way = false;
	while (!dlist_is_empty(&for_alarm))
		call_refuse(dlist_container(MemberCall, node,
									dlist_pop_head_node(&for_alarm)),
					MEMBER_CALL_NO_SPACE);
}

/*
 * Refuse a command because the store has reached its quota.  As in etcd, the
 * NOSPACE alarm is raised before the client is told.
 */
static void
refuse_for_space(MemberCall *call)
{
	if (!alarm_under_way)
	{
		Quorum__Command command;
		Etcdserverpb__AlarmRequest request;

		if (!quota_alarm_is_due())
		{
			call_refuse(call, MEMBER_CALL_NO_SPACE);
			return;
		}
		alarm_under_way = true;
		quota_fill_alarm(&command, &request);
		(void) member_call_execute(NULL, &command, -1, alarm_done, NULL);
	}
	call->place = CALL_FOR_ALARM;
	dlist_push_tail(&for_alarm, &call->node);
}

/* The number of operations and compares, with those of nested transactions */
static Size
count_operations(const Etcdserverpb__TxnRequest *txn)
{
	Size		n = txn->n_compare + txn->n_success + txn->n_failure;
	size_t		i;

	for (i = 0; i < txn->n_success; i++)
		if (txn->success[i]->request_case ==
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
			n += count_operations(txn->success[i]->request_txn);
	for (i = 0; i < txn->n_failure; i++)
		if (txn->failure[i]->request_case ==
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
			n += count_operations(txn->failure[i]->request_txn);
	return n;
}

/*
 * member_call_execute() -- see calls.h.
 */
MemberCall *
member_call_execute(const void *client, Quorum__Command *command,
					int timeout_ms, MemberCallDone done, void *arg)
{
	MemberCall *call = call_new(SLOT_COMMAND, 0, timeout_ms, done, arg);
	QuotaVerdict verdict;

	call->cost = OPERATION_COST *
		(command->op_case == QUORUM__COMMAND__OP_TXN ?
		 Max(count_operations(command->txn), 1) : 1);
	call->may_be_long = store_command_may_be_long(command);
	if (member_refuses())
		call_refuse(call, MEMBER_CALL_STATE);
	else if ((verdict = quota_verdict(command)) == QUOTA_DISKS_LOW)
		call_refuse(call, MEMBER_CALL_NO_SPACE);
	else if (verdict == QUOTA_REACHED)
		refuse_for_space(call);
	else if (has_slot_for_new(call))
		command_place(call, command);
	else
		command_wait(call, client, command);
	return call;
}

/*
 * member_calls_send() -- see calls.h.
 */
void
member_calls_send(void)
{
	if (!worker_to_wake)
		return;
	worker_to_wake = false;
	wake_worker();
}

/* ---------- answers ---------- */

/*
 * End a call: free it and call its callback.  It must have been removed from
 * the list of its place.
 */
static void
call_tell(MemberCall *call, MemberCallOutcome outcome, Quorum__Result *result,
		  const char *answer, uint32 answer_len)
{
	MemberCallDone done = call->done;
	void	   *arg = call->arg;

	if (outcome == MEMBER_CALL_NO_LEADER || outcome == MEMBER_CALL_UNKNOWN)
	{
		member_call_failures.commands += call->kind == SLOT_COMMAND;
		member_call_failures.reads += call->kind == SLOT_READ;
	}
	pairingheap_remove(timers, &call->timer);
	forget_bytes(call);
	pfree(call);
	done(outcome, result, answer, answer_len, arg);
}

static MemberCallOutcome
outcome_of(const RequestSlot *slot)
{
	switch (slot->outcome)
	{
		case OUTCOME_RESULT:
			return MEMBER_CALL_DONE;
		case OUTCOME_TOO_BIG:
			return MEMBER_CALL_TOO_BIG;
		case OUTCOME_UNKNOWN_KIND:
			return MEMBER_CALL_UNSUPPORTED;
		case OUTCOME_STATE:
		case OUTCOME_POISON:
			return MEMBER_CALL_STATE;
		case OUTCOME_NO_MEMORY:
			return MEMBER_CALL_OVERLOADED;
		case OUTCOME_NO_RESULT:
		case OUTCOME_REMOVED:
		case OUTCOME_STORE_GONE:
			break;
	}
	return MEMBER_CALL_UNKNOWN;
}

/*
 * The request of a slot was answered: copy the answer, release the slot, and
 * call the callbacks of all calls that share it.
 */
static void
slot_tell(int i)
{
	RequestSlot *slot = shared_slot(i);
	MemoryContext old = MemoryContextSwitchTo(answer_context);
	MemberCallOutcome outcome;
	Quorum__Result *result = NULL;
	char	   *answer = NULL;
	uint32		answer_len = 0;
	HistoryHold hold = {0};
	dlist_head	calls;
	dlist_iter	iter;

	pg_read_barrier();
	outcome = outcome_of(slot);
	if (outcome == MEMBER_CALL_DONE && slot->kind == SLOT_COMMAND)
	{
		result = (Quorum__Result *) pb_unpack(&quorum__result__descriptor,
											  slot_result(slot),
											  slot->result_len);
		if (result == NULL)
			outcome = MEMBER_CALL_UNKNOWN;
		else if (result->n_deferred > 0)
			history_hold(&hold, result->deferred_history);
	}
	else if (outcome == MEMBER_CALL_DONE && slot->kind == SLOT_QUESTION)
	{
		answer_len = slot->result_len;
		answer = memcpy(palloc(answer_len + 1), slot_result(slot), answer_len);
	}

	dlist_init(&calls);
	while (!dlist_is_empty(&call_slots[i].calls))
		dlist_push_tail(&calls, dlist_pop_head_node(&call_slots[i].calls));
	pg_atomic_write_u32(&slot->state, SLOT_FREE);
	slot_becomes_free(i);

	/* a callback may abandon one of the others */
	dlist_foreach(iter, &calls)
		dlist_container(MemberCall, node, iter.cur)->place = CALL_BEING_TOLD;
	while (!dlist_is_empty(&calls))
		call_tell(dlist_container(MemberCall, node,
								  dlist_pop_head_node(&calls)),
				  outcome, result, answer, answer_len);
	history_release(&hold);
	MemoryContextSwitchTo(old);
	MemoryContextReset(answer_context);
}

/*
 * End a call that has no answer.
 */
static void
tell_outcome(MemberCall *call, MemberCallOutcome outcome)
{
	MemoryContext old = MemoryContextSwitchTo(answer_context);

	call_tell(call, outcome, NULL, NULL, 0);
	MemoryContextSwitchTo(old);
	MemoryContextReset(answer_context);
}

/*
 * The outcome of a call that timed out.  left is the state that its slot had
 * when it was released.
 */
static MemberCallOutcome
outcome_at_timeout(const MemberCall *call, SlotState left)
{
	MemberStatus status;

	if (left != SLOT_QUEUED &&
		(call->kind == SLOT_COMMAND ||
		 (call->kind == SLOT_QUESTION &&
		  call->question == QUESTION_MEMBER_CHANGE)))
		return MEMBER_CALL_UNKNOWN;
	member_get_status(&status);
	if (status.role == MEMBER_STOPPED || status.role == MEMBER_IDLE ||
		status.impaired)
		return MEMBER_CALL_STATE;
	return MEMBER_CALL_NO_LEADER;
}

/*
 * End a call whose deadline has passed.  If its answer has arrived meanwhile,
 * that is used.
 */
static void
call_expire(MemberCall *call)
{
	SlotState	left = SLOT_QUEUED;

	switch (call->place)
	{
		case CALL_ON_SLOT:
			if (pg_atomic_read_u32(&shared_slot(call->slot)->state) ==
				SLOT_DONE)
			{
				slot_tell(call->slot);
				return;
			}
			dlist_delete(&call->node);
			if (dlist_is_empty(&call_slots[call->slot].calls))
				left = slot_leave(call->slot);
			break;
		case CALL_WAITING:
			stop_waiting(call, 0);
			break;
		case CALL_FOR_ALARM:
			dlist_delete(&call->node);
			tell_outcome(call, MEMBER_CALL_NO_SPACE);
			return;
		case CALL_REFUSED:
			dlist_delete(&call->node);
			tell_outcome(call, call->outcome);
			return;
		case CALL_BEING_TOLD:
			Assert(false);
			return;
	}
	tell_outcome(call, outcome_at_timeout(call, left));
}

/*
 * member_call_waits() -- see calls.h.
 */
bool
member_call_waits(const MemberCall *call)
{
	return call->place == CALL_WAITING;
}

/*
 * member_call_abandon() -- see calls.h.
 */
void
member_call_abandon(MemberCall *call)
{
	pairingheap_remove(timers, &call->timer);
	if (call->place == CALL_WAITING)
		stop_waiting(call, 0);
	else
		dlist_delete(&call->node);
	if (call->place == CALL_ON_SLOT &&
		dlist_is_empty(&call_slots[call->slot].calls))
		(void) slot_leave(call->slot);
	forget_bytes(call);
	pfree(call);
}

/* The call with the earliest deadline, or NULL */
static MemberCall *
first_to_expire(void)
{
	return pairingheap_is_empty(timers) ? NULL :
		pairingheap_container(MemberCall, timer, pairingheap_first(timers));
}

/*
 * member_calls_run() -- see calls.h.
 */
void
member_calls_run(void)
{
	MemberCall *call;
	uint32		index;
	uint64		now;

	leave_again();
	while (answered_pop(&index))
	{
		int			i = index - MaxBackends;

		/*
		 * The slot may have been abandoned or reused since it was put into the
		 * ring.
		 */
		if (!dlist_is_empty(&call_slots[i].calls) &&
			pg_atomic_read_u32(&shared_slot(i)->state) == SLOT_DONE)
			slot_tell(i);
	}
	place_waiting();
	while (!dlist_is_empty(&refused))
	{
		call = dlist_container(MemberCall, node, dlist_pop_head_node(&refused));
		tell_outcome(call, call->outcome);
	}
	now = staleness_clock();
	while ((call = first_to_expire()) != NULL && call->deadline <= now)
		call_expire(call);
	place_waiting();
	member_calls_send();
}

/*
 * member_calls_wait() -- see calls.h.
 */
long
member_calls_wait(void)
{
	MemberCall *call = first_to_expire();
	long		wait = -1;

	member_calls_send();
	if (!dlist_is_empty(&refused) || !answered_is_empty() ||
		(nwaiting > 0 && has_slot_for(call_of_item(fair_queue_next()))))
		return 0;
	if (call != NULL)
	{
		uint64		now = staleness_clock();

		wait = call->deadline <= now ? 0 :
			(long) ((call->deadline - now) / 1000) + 1;
	}
	if (!dlist_is_empty(&leaving))
		wait = wait < 0 ? LEAVING_RETRY_MS : Min(wait, LEAVING_RETRY_MS);
	return wait;
}
