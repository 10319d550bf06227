/*-------------------------------------------------------------------------
 *
 * client.c
 *	  Requests of client backends: submit, wait, take the answer.
 *
 * A backend has one request slot, so it has at most one request in progress.
 * However the wait ends (answer, timeout, cancel, termination), the backend
 * first takes its slot back.  The worker therefore never writes an answer into
 * a slot that already serves another request.
 *
 * There is one exception.  A command may have an undo command, which reverts
 * effects that nobody could find later, such as a place in a lock's queue.  If
 * the client stops waiting after the command was proposed, the slot stays with
 * the worker.  When the outcome of the command is known, the worker replaces
 * it by the undo; earlier, the undo could get into the log before the command.
 * The session's next request waits until the undo has been carried out.  For
 * commands that get lost, see requests_repeat_detached().
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/client.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "clock.h"
#include "fault.h"
#include "member/requests/client.h"
#include "member/requests/queue.h"
#include "member/requests/quota.h"
#include "member/requests/slots.h"
#include "member/shared/open_store.h"
#include "member/shared/parking.h"
#include "member/shared/wakeup.h"
#include "settings/audit.h"
#include "settings/settings.h"
#include "store/pbmem.h"
#include "store/store.h"
#include "compat.h"

/* The least time that rejoin() waits, in ms */
#define JOIN_MS					30000

/* Longest sleep without a look at interrupts, in ms */
#define PARK_LOOK_MS			100

/* How long a session that ends waits for a detached command, in ms */
#define EXIT_WAIT_MS			1000

static bool exit_callback_registered = false;

/* The worker still uses the slot, for an undo or a detached command */
static bool slot_is_detached = false;

/* A packed command */
typedef struct Packed
{
	uint64		number;
	char	   *bytes;
	uint32		len;
} Packed;

static RequestSlot *
my_slot(void)
{
	return &member_slots[pgq_my_procno()];
}

/*
 * Take the slot back, whatever its state.  Returns the state that it had.
 *
 * TAKING and FILLING are waited out: they last microseconds.
 */
static SlotState
slot_reclaim(RequestSlot *slot)
{
	for (;;)
	{
		SlotState	state = pg_atomic_read_u32(&slot->state);

		switch (state)
		{
			case SLOT_FREE:
				return state;
			case SLOT_TAKING:
			case SLOT_FILLING:
				pg_usleep(50);
				break;
			case SLOT_QUEUED:
			case SLOT_PROPOSED:
			case SLOT_DONE:
				if (slot_move(slot, state, SLOT_FREE))
					return state;
				break;
		}
	}
}

/*
 * Take the slot back and free its memory in the DSA.  Returns the state that
 * the slot had.
 */
static SlotState
slot_release(RequestSlot *slot)
{
	SlotState	state = slot_reclaim(slot);

	slot_free_payloads(slot);
	if (DsaPointerIsValid(slot->undo_payload))
	{
		dsa_free(member_dsa(), slot->undo_payload);
		slot->undo_payload = InvalidDsaPointer;
	}
	pg_atomic_write_u32(&slot->undo, 0);
	slot->detached = false;
	slot_is_detached = false;
	return state;
}

/*
 * Stop waiting for a request that has an undo.  If the request may have been
 * carried out, or may still be, the slot is left to the worker, which carries
 * out the undo.
 *
 * Returns the state that the slot had.  SLOT_QUEUED means that the request was
 * not carried out and will not be.
 */
static SlotState
slot_detach(RequestSlot *slot)
{
	slot_is_detached = true;
	pg_atomic_write_u32(&slot->undo, 1);
	for (;;)
	{
		SlotState	state;

		pg_memory_barrier();
		state = pg_atomic_read_u32(&slot->state);
		switch (state)
		{
			case SLOT_FREE:
				pg_atomic_write_u32(&slot->undo, 0);
				slot_is_detached = false;
				return state;
			case SLOT_TAKING:
			case SLOT_FILLING:
				pg_usleep(50);
				break;
			case SLOT_PROPOSED:
				return state;
			case SLOT_QUEUED:
				/*
				 * If the flag is gone, the worker has already queued the undo.
				 */
				if (pg_atomic_exchange_u32(&slot->undo, 0) == 0)
					return SLOT_PROPOSED;
				if (slot_move(slot, SLOT_QUEUED, SLOT_FREE))
				{
					(void) slot_release(slot);
					return state;
				}
				pg_atomic_write_u32(&slot->undo, 1);
				break;
			case SLOT_DONE:
				if (pg_atomic_exchange_u32(&slot->undo, 0) == 1)
					slot_begin_undo(slot);
				return state;
		}
	}
}

/* A detached command must reach the log, although its session ends */
static void
release_at_exit(int code, Datum arg)
{
	RequestSlot *slot = my_slot();
	ClockTime	began = clock_now();

	while (slot_is_detached && pg_atomic_read_u32(&slot->state) != SLOT_DONE &&
		   !clock_exceeds(began, clock_now(), EXIT_WAIT_MS))
		pg_usleep(1000);
	(void) slot_release(slot);
}

/*
 * member_prepare_requests() -- see client.h.
 */
void
member_prepare_requests(void)
{
	if (exit_callback_registered)
		return;
	before_shmem_exit(release_at_exit, (Datum) 0);
	exit_callback_registered = true;
}

/*
 * The SQLSTATE if this member cannot carry out a request in its present state.
 * With 57P03, a proxy and other clients repeat the request on another member.
 * A change of this member's own status cannot be made there.
 */
static int
refusal_sqlstate(SlotKind kind)
{
	return kind == SLOT_REJOIN || kind == SLOT_NEW_CLUSTER ?
		ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE : ERRCODE_CANNOT_CONNECT_NOW;
}

/*
 * Raise an error at once if this member cannot serve requests and waiting
 * would not help.
 */
static void
check_role(SlotKind kind)
{
	MemberStatus status;

	if (!slot_member_refuses(&status))
		return;
	if (status.role == MEMBER_JOINING)
		ereport(ERROR,
				(errcode(refusal_sqlstate(kind)),
				 errmsg("this instance has not joined its cluster yet"),
				 errdetail("%s", status.reason)));
	if (status.role == MEMBER_SUSPENDED)
		ereport(ERROR,
				(errcode(refusal_sqlstate(kind)),
				 errmsg("this member does not take part in the cluster at present"),
				 errdetail("%s", status.reason),
				 errhint("Use another member meanwhile.")));
	if (status.cause == CAUSE_REMOVED)
		ereport(ERROR,
				(errcode(refusal_sqlstate(kind)),
				 errmsg("this member was removed from the cluster"),
				 errhint("To have it back, add it with quorum.member_add() on a member, and call quorum.rejoin() here.")));
	if (status.cause == CAUSE_NOT_REPLACED)
		ereport(ERROR,
				(errcode(refusal_sqlstate(kind)),
				 errmsg("this instance cannot replace a running member"),
				 errdetail("%s", status.reason)));
	ereport(ERROR,
			(errcode(refusal_sqlstate(kind)),
			 errmsg("member is quarantined"),
			 errdetail("%s", status.reason),
			 errhint("Call quorum.rejoin() to join again as a fresh member, or quorum.new_cluster() to found a new cluster from this data.")));
}

/*
 * member_refuse_quarantined() -- see client.h.
 */
void
member_refuse_quarantined(void)
{
	if (unlikely(member_is_quarantined()))
		check_role(SLOT_READ);
}

/*
 * Raise the error for a request that timed out.  state is the state that its
 * slot had; undone says whether the request has an undo.
 */
static void
report_timeout(SlotState state, SlotKind kind, QuestionKind question,
			   int timeout_ms, bool undone)
{
	MemberStatus status;

	member_get_status(&status);
	if (kind == SLOT_REJOIN)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("the member has not been taken into the cluster yet"),
				 errdetail("%s  It has asked for %d ms, and goes on asking.",
						   status.reason, timeout_ms),
				 errhint("The member keeps its data until a quorum of the others has taken it in.  If they are lost, call quorum.new_cluster().")));
	if (state == SLOT_PROPOSED && kind != SLOT_READ &&
		(kind != SLOT_QUESTION || question == QUESTION_MEMBER_CHANGE))
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errmsg("outcome of the request is unknown"),
				 undone ?
				 errdetail("It was proposed, but not known to be committed within %d ms.  It will be taken back.",
						   timeout_ms) :
				 errdetail("It was proposed, but not known to be committed within %d ms.  It may still be carried out.",
						   timeout_ms),
				 undone ? 0 :
				 errhint("Read the keys concerned to learn what happened.")));
	if (status.role == MEMBER_STOPPED)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("the raft worker is not running"),
				 errdetail("The request was not carried out."),
				 errhint("See the server log; max_worker_processes may be too small.")));
	settings_require_right();
	if (status.role == MEMBER_IDLE)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("pg_quorum is not active in this database cluster"),
				 errdetail("%s", status.reason),
				 errhint("Run CREATE EXTENSION pg_quorum in the database that pg_quorum.database names.")));
	if (status.impaired)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("the member cannot work at present"),
				 errdetail("%s  The request was not carried out.",
						   status.reason)));
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errmsg(status.leader_id == 0 ? "no leader is known" :
					"no quorum of members answered in time"),
			 errdetail("The request was not carried out within %d ms.%s%s",
					   timeout_ms, status.no_leader[0] != '\0' ? "  " : "",
					   status.no_leader),
			 errhint("Check quorum.members for members that cannot be reached.")));
}

static void
report_outcome(SlotOutcome outcome, SlotKind kind)
{
	switch (outcome)
	{
		case OUTCOME_RESULT:
			break;
		case OUTCOME_TOO_BIG:
			ereport(ERROR,
					(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
					 errmsg("request is too large"),
					 errdetail("The leader does not accept log entries of this size.")));
			break;
		case OUTCOME_POISON:
			ereport(ERROR,
					(errcode(ERRCODE_CANNOT_CONNECT_NOW),
					 errmsg("the raft worker failed while it handled this request"),
					 errdetail("The request was not carried out.")));
			break;
		case OUTCOME_REMOVED:
			ereport(ERROR,
					(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
					 errmsg("outcome of the request is unknown"),
					 errdetail("This member was removed from the cluster while the request was under way.")));
			break;
		case OUTCOME_STORE_GONE:
			ereport(ERROR,
					(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
					 errmsg("the store of this member was dropped while it handled this request"),
					 errdetail("Other members may have carried it out.")));
			break;
		case OUTCOME_UNKNOWN_KIND:
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("the leader does not support this request"),
					 errhint("Bring all members to the same version of pg_quorum.")));
			break;
		case OUTCOME_STATE:
			check_role(kind);
			ereport(ERROR,
					(errcode(refusal_sqlstate(kind)),
					 errmsg("request is not possible in the member's present state")));
			break;
		case OUTCOME_NO_MEMORY:
			ereport(ERROR,
					(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
					 errmsg("shared memory for results is used up"),
					 errhint("Set pg_quorum.queue_size higher.")));
			break;
		case OUTCOME_NO_RESULT:
			/*
			 * Although the outcome is known: a client that knows this code does
			 * not simply repeat the request.
			 */
			ereport(ERROR,
					(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
					 errmsg("request was carried out, but its result is lost"),
					 errdetail("Shared memory for results is used up, or the raft worker failed while it built the result."),
					 errhint("Do not repeat the request.  If results are large, set pg_quorum.queue_size higher.")));
			break;
	}
}

/*
 * Wait until the slot is DONE or the time is up; the caller checks the state.
 */
static void
wait_for_answer(RequestSlot *slot, int timeout_ms)
{
	static uint32 wait_event = 0;
	ClockTime	deadline = clock_plus_ms(clock_now(), timeout_ms);
	uint32		index = slot - member_slots;
	pg_atomic_uint32 *wakeups = &member_requests->wakeups[WAKE_GROUP(index)];
	long		left;

	for (;;)
	{
		uint32		seen = pg_atomic_read_u32(wakeups);

		pg_read_barrier();
		if (pg_atomic_read_u32(&slot->state) == SLOT_DONE)
		{
			pg_read_barrier();
			return;
		}
		CHECK_FOR_INTERRUPTS();
		left = clock_ms_between(clock_now(), deadline);
		if (left <= 0)
			return;
		park(wakeups, seen, WAKE_BIT(index), Min(left, PARK_LOOK_MS),
			 pgq_wait_event(&wait_event, "QuorumRequest"));
	}
}

/*
 * Wait until the worker has finished the undo or detached command in this
 * slot.  kind is that of the new request, which a timeout is reported for.
 */
static void
await_detached(RequestSlot *slot, SlotKind kind, int timeout_ms)
{
	if (!slot_is_detached)
		return;
	wait_for_answer(slot, timeout_ms);
	if (pg_atomic_read_u32(&slot->state) != SLOT_DONE)
		/* the new request was never queued */
		report_timeout(SLOT_QUEUED, kind, 0, timeout_ms, false);
}

static void
report_no_memory(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
			 errmsg("shared memory for requests is used up"),
			 errhint("Set pg_quorum.queue_size higher.")));
}

/*
 * Copy an undo to the slot.  Returns false if there is not enough shared
 * memory.
 */
static bool
slot_store_undo(RequestSlot *slot, const Packed *undo)
{
	char	   *place = slot->undo_data;

	if (undo->len > SLOT_UNDO_BYTES)
	{
		slot->undo_payload = dsa_allocate_extended(member_dsa(), undo->len,
												   DSA_ALLOC_NO_OOM);
		if (!DsaPointerIsValid(slot->undo_payload))
			return false;
		place = dsa_get_address(member_dsa(), slot->undo_payload);
	}
	memcpy(place, undo->bytes, undo->len);
	slot->undo_number = undo->number;
	slot->undo_len = undo->len;
	return true;
}

/*
 * Throw the current error again, with this detail if it has none.
 */
static void
rethrow_with_detail(const char *detail)
{
	MemoryContext old = MemoryContextSwitchTo(CurTransactionContext);
	ErrorData  *edata = CopyErrorData();

	FlushErrorState();
	MemoryContextSwitchTo(old);
	if (edata->detail == NULL)
		edata->detail = unconstify(char *, detail);
	ReThrowError(edata);
}

/*
 * Submit a request and wait for its answer.
 *
 * *result is the packed answer, palloc'd, or NULL for a kind of request that
 * has none.  undo, if not NULL, reverts the request if the wait ends without
 * an answer.
 */
static void
do_request(SlotKind kind, QuestionKind question, uint64 number,
		   const char *request, uint32 len,
		   int timeout_ms, const Packed *undo, char **result,
		   uint32 *result_len)
{
	RequestSlot *slot = my_slot();
	SlotState	left_as;
	char	   *place;

	member_prepare_requests();
	await_detached(slot, kind, timeout_ms);
	(void) slot_release(slot);	/* left over from a request that failed */

	place = slot_room(slot, len);
	if (place == NULL || (undo != NULL && !slot_store_undo(slot, undo)))
		report_no_memory();
	if (len > 0)
		memcpy(place, request, len);
	if (slot_submit(slot, kind, question, number, len))
		wake_worker();

	PG_TRY();
	{
		wait_for_answer(slot, timeout_ms);
	}
	PG_CATCH();
	{
		left_as = undo != NULL ? slot_detach(slot) : slot_release(slot);
		if (left_as == SLOT_PROPOSED && kind == SLOT_COMMAND && undo == NULL)
			rethrow_with_detail("The request was proposed before; it may still be carried out.");
		PG_RE_THROW();
	}
	PG_END_TRY();

	if (pg_atomic_read_u32(&slot->state) != SLOT_DONE)
	{
		left_as = undo != NULL ? slot_detach(slot) : slot_release(slot);
		if (left_as != SLOT_DONE)
			report_timeout(left_as, kind, question, timeout_ms, undo != NULL);
		/*
		 * The answer arrived after the timeout and was discarded with the slot.
		 * A command may have been carried out; reads and most questions have no
		 * effect.
		 */
		report_timeout(kind == SLOT_READ ||
					   (kind == SLOT_QUESTION &&
						question != QUESTION_MEMBER_CHANGE) ?
					   SLOT_QUEUED : SLOT_PROPOSED, kind, question, timeout_ms,
					   undo != NULL);
	}

	if (slot->outcome == OUTCOME_RESULT && result != NULL)
	{
		*result_len = slot->result_len;
		*result = palloc(slot->result_len + 1);
		memcpy(*result, slot_result(slot), slot->result_len);
		/* if something is still to be read, complete_result() releases it */
		if (likely(pg_atomic_read_u64(&slot->history) == 0))
			(void) slot_release(slot);
	}
	else
	{
		SlotOutcome outcome = slot->outcome;

		if (undo != NULL && outcome == OUTCOME_NO_RESULT)
			(void) slot_detach(slot);
		else
			(void) slot_release(slot);
		if (outcome == OUTCOME_REMOVED && question == QUESTION_MEMBER_CHANGE)

			/*
			 * The change may have removed this very member; membership/change.c
			 * finds out.
			 */
			return;
		report_outcome(outcome, kind);
	}
}

/*
 * Give a command its number and pack it, into stack if it fits there.  Raises
 * 54000 if it is too large.
 */
static void
pack_command(Quorum__Command *command, Packed *packed, char *stack,
			 size_t stack_size)
{
	uint64		number = slot_new_number(my_slot());
	size_t		size = slot_command_size(command, number);

	if (size > COMMAND_MAX_BYTES)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("request is too large"),
				 errdetail("The request has %zu bytes, the limit is %d.",
						   size, setting_max_request_bytes),
				 errhint("The limit is set by pg_quorum.max_request_bytes.")));
	packed->number = number;
	packed->bytes = size > stack_size ? palloc(size) : stack;
	packed->len = size;
	quorum__command__pack(command, (uint8_t *) packed->bytes);
	if (FAULT_WANTED("garble"))
		packed->bytes[0] = 0;
}

/* Unpack and free the answer to a command */
static Quorum__Result *
unpack_result(char *answer, uint32 len)
{
	Quorum__Result *result =
		(Quorum__Result *) pb_unpack(&quorum__result__descriptor, answer, len);

	if (result == NULL)
		elog(ERROR, "could not decode the result of a command");
	pfree(answer);
	return result;
}

/*
 * The error that has been caught came after the command was carried out, so it
 * must not look like one after which the request can be repeated.  A
 * cancellation stays one.
 */
static void
rethrow_as_carried_out(void)
{
	MemoryContext old = MemoryContextSwitchTo(CurTransactionContext);
	ErrorData  *edata = CopyErrorData();

	FlushErrorState();
	MemoryContextSwitchTo(old);
	if (edata->sqlerrcode == ERRCODE_QUERY_CANCELED)
	{
		edata->detail = pstrdup("The request was carried out, but its result could not be read.");
		ReThrowError(edata);
	}
	ereport(ERROR,
			(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
			 errmsg("request was carried out, but its result is lost"),
			 errdetail("The result could not be read: %s", edata->message),
			 errhint("Do not repeat the request.")));
}

/*
 * The same for a transaction of which the worker has left some ranges to this
 * process: read them, and release the slot.  If that fails, a command that has
 * an undo is reverted.
 */
static Quorum__Result *
complete_result(char *answer, uint32 len, bool has_undo)
{
	Quorum__Result *volatile result = NULL;

	PG_TRY();
	{
		uint32		generation;
		Relation	store;
		bool		replaced;

		result = unpack_result(answer, len);
		generation = result->deferred_generation;
		FAULT_POINT("deferred");
		store = member_open_store();
		store_read_deferred(store, result);
		replaced = store_generation(store) != generation;
		relation_close(store, AccessShareLock);
		if (replaced)
			elog(ERROR, "the store of this member was replaced meanwhile");
	}
	PG_CATCH();
	{
		if (has_undo)
			(void) slot_detach(my_slot());
		else
			(void) slot_release(my_slot());
		rethrow_as_carried_out();
	}
	PG_END_TRY();
	(void) slot_release(my_slot());
	return result;
}

/*
 * member_execute() -- see client.h.
 */
Quorum__Result *
member_execute(Quorum__Command *command)
{
	return member_execute_or_undo(command, NULL);
}

/*
 * member_execute_or_undo() -- see client.h.
 */
Quorum__Result *
member_execute_or_undo(Quorum__Command *command, Quorum__Command *undo)
{
	char		stack[SLOT_INLINE_BYTES];
	char		undo_stack[SLOT_UNDO_BYTES];
	Packed		packed;
	Packed		packed_undo;
	char	   *answer = NULL;
	uint32		answer_len = 0;

	member_require_preload();
	if (RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				 errmsg("cannot write to the cluster during recovery"),
				 errhint("A standby is not a member; send the call to one.")));
	if (XactReadOnly)
		ereport(ERROR,
				(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				 errmsg("cannot write to the cluster in a read-only transaction")));
	check_role(SLOT_COMMAND);
	quota_admit(command);

	pack_command(command, &packed, stack, sizeof(stack));
	if (undo != NULL)
		pack_command(undo, &packed_undo, undo_stack, sizeof(undo_stack));
	my_slot()->may_be_long = store_command_may_be_long(command);
	do_request(SLOT_COMMAND, 0, packed.number, packed.bytes, packed.len,
			   setting_request_timeout,
			   undo != NULL ? &packed_undo : NULL, &answer, &answer_len);
	if (packed.bytes != stack)
		pfree(packed.bytes);
	if (undo != NULL && packed_undo.bytes != undo_stack)
		pfree(packed_undo.bytes);

	if (unlikely(pg_atomic_read_u64(&my_slot()->history) != 0))
		return complete_result(answer, answer_len, undo != NULL);
	return unpack_result(answer, answer_len);
}

/*
 * member_execute_detached() -- see client.h.
 */
bool
member_execute_detached(Quorum__Command *command)
{
	RequestSlot *slot = my_slot();
	Packed		packed;
	char		stack[SLOT_UNDO_BYTES];

	if (slot_is_detached)
		return false;
	(void) slot_release(slot);
	pack_command(command, &packed, stack, sizeof(stack));
	if (!slot_store_undo(slot, &packed))
		return false;
	slot_is_detached = true;
	slot_begin_undo(slot);
	return true;
}

/*
 * member_await_detached() -- see client.h.
 */
void
member_await_detached(void)
{
	await_detached(my_slot(), SLOT_COMMAND, setting_request_timeout);
}

/*
 * member_read_barrier() -- see client.h.
 */
void
member_read_barrier(int timeout_ms)
{
	member_require_preload();
	if (RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("linearizable reads are not possible during recovery"),
				 errhint("Use serializable => true to read this server's own state.")));
	check_role(SLOT_READ);
	do_request(SLOT_READ, 0, slot_new_number(my_slot()), NULL, 0,
			   timeout_ms < 0 ? setting_request_timeout : timeout_ms, NULL,
			   NULL, NULL);
}

/*
 * member_ask_leader() -- see client.h.
 */
char *
member_ask_leader(QuestionKind kind, const char *question, uint32 len,
				  int timeout_ms, uint32 *answer_len)
{
	char	   *answer = NULL;

	member_require_preload();
	if (RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the leader cannot be asked during recovery"),
				 errhint("A standby is not a member; send the call to one.")));
	if (len > QUESTION_MAX_BYTES)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("request is too large"),
				 errdetail("The request has %u bytes, the limit is %d.", len,
						   QUESTION_MAX_BYTES)));
	check_role(SLOT_QUESTION);
	do_request(SLOT_QUESTION, kind, slot_new_number(my_slot()), question, len,
			   timeout_ms < 0 ? setting_request_timeout : timeout_ms, NULL,
			   &answer, answer_len);
	return answer;
}

/*
 * member_pending_commands() -- see client.h.
 */
int
member_pending_commands(void)
{
	int			n = 0;
	uint32		i;

	for (i = 0; i < (uint32) member_requests->slot_count; i++)
	{
		SlotState	state = pg_atomic_read_u32(&member_slots[i].state);

		n += member_slots[i].kind == SLOT_COMMAND && state != SLOT_FREE &&
			state != SLOT_DONE;
	}
	return n;
}

/*
 * Submit a request that changes this member's own status, not the store.
 */
static void
do_administration(SlotKind kind, int timeout_ms)
{
	member_require_preload();
	if (RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				 errmsg("cannot change the member during recovery")));
	do_request(kind, 0, slot_new_number(my_slot()), NULL, 0, timeout_ms, NULL,
			   NULL, NULL);
}

void
member_rejoin(void)
{
	/* the member has joined when it has received the state of the cluster */
	do_administration(SLOT_REJOIN, Max(setting_request_timeout, JOIN_MS));
}

void
member_new_cluster(void)
{
	do_administration(SLOT_NEW_CLUSTER, setting_request_timeout);
}

