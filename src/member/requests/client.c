/*-------------------------------------------------------------------------
 *
 * client.c
 *	  Requests of client backends: submit, wait, take the answer.
 *
 * A backend has one request slot, so it has at most one request in progress.
 * However the wait ends (answer, timeout, cancel, termination), the backend
 * first takes its slot back.  Only a detached command stays in the slot, and
 * the session's next request waits for it.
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
#include "storage/ipc.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "member/process/sent_write.h"
#include "util/fault.h"
#include "member/requests/author.h"
#include "member/requests/owner.h"
#include "member/requests/space_refusal.h"
#include "member/shmem/open_store.h"
#include "member/state/quarantine.h"
#include "member/state/timeouts.h"
#include "member/shmem/wakeup.h"
#include "member/volume/sizes.h"
#include "settings/audit.h"
#include "store/read/meta.h"
#include "store/read/range.h"
#include "util/compat.h"
#include "util/reason.h"

/* The errors that need no more than the outcome to be worded */
static const struct
{
	int			sqlstate;
	const char *reason;
	const char *message;
	const char *detail;
	const char *hint;
}			errors[] = {
	[MEMBER_CALL_POISON] = {ERRCODE_CANNOT_CONNECT_NOW,
		"worker_failed",
		"the raft worker failed while it handled this request",
		"The request was not carried out.", NULL},
	[MEMBER_CALL_TOO_BIG] = {ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		"request_too_large",
		"request is too large",
		"The leader does not accept log entries of this size.", NULL},
	[MEMBER_CALL_DISKS_LOW] = {ERRCODE_DISK_FULL,
		"disks_low",
		"disks of most members are almost full",
		"They have less free space than pg_quorum.disk_reserve.",
		"Make room on the disks.  quorum.status shows on each member whether its disk is almost full."},
	[MEMBER_CALL_OVERLOADED] = {ERRCODE_INSUFFICIENT_RESOURCES,
		"overloaded",
		"shared memory for requests is used up", NULL,
		"Set pg_quorum.queue_size higher."},
	[MEMBER_CALL_BUSY] = {ERRCODE_INSUFFICIENT_RESOURCES,
		"overloaded",
		"the cluster has more writes than it can take",
		"The request has waited for its turn for half of its time, and was not carried out.",
		"Repeat it after a pause, and send fewer writes at a time."},
	[MEMBER_CALL_UNSUPPORTED] = {ERRCODE_FEATURE_NOT_SUPPORTED,
		"version_mismatch",
		"the leader does not support this request", NULL,
		"Bring all members to the same version of pg_quorum."},
	[MEMBER_CALL_REMOVED] = {ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN,
		"outcome_unknown",
		"outcome of the request is unknown",
		"This member was removed from the cluster while the request was under way.",
		NULL},
	[MEMBER_CALL_STORE_GONE] = {ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN,
		"outcome_unknown",
		"the store of this member was dropped while it handled this request",
		"Other members may have carried it out.", NULL},
	/* the outcome is known, but with this code no client simply repeats it */
	[MEMBER_CALL_NO_RESULT] = {ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN,
		"result_lost",
		"request was carried out, but its result is lost",
		"Shared memory for results is used up, or the raft worker failed while it built the result.",
		"Do not repeat the request.  If results are large, set pg_quorum.queue_size higher."}
};

static bool exit_callback_registered = false;

/* ---------- errors ---------- */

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

	if (!owner_is_refused(&status))
		return;
	if (status.cause == CAUSE_DAMAGED)
		ereport(ERROR,
				(errcode(refusal_sqlstate(kind)), errreason("damaged"),
				 errmsg("this member cannot serve requests because of damaged data"),
				 errdetail("%s", status.reason),
				 errhint("Use another member.  quorum.diagnose() says what mends this one.")));
	if (status.role == MEMBER_JOINING)
		ereport(ERROR,
				(errcode(refusal_sqlstate(kind)),
				 errreason("joining"),
				 errmsg("this instance has not joined its cluster yet"),
				 errdetail("%s", status.reason)));
	if (status.role == MEMBER_SUSPENDED)
		ereport(ERROR,
				(errcode(refusal_sqlstate(kind)),
				 errreason("suspended"),
				 errmsg("this member does not take part in the cluster at present"),
				 errdetail("%s", status.reason),
				 errhint("Use another member meanwhile.")));
	if (status.cause == CAUSE_REMOVED)
		ereport(ERROR,
				(errcode(refusal_sqlstate(kind)),
				 errreason("removed"),
				 errmsg("this member was removed from the cluster"),
				 quarantine_errhint(status.cause)));
	if (status.cause == CAUSE_NOT_REPLACED)
		ereport(ERROR,
				(errcode(refusal_sqlstate(kind)),
				 errreason("member_running"),
				 errmsg("this instance cannot replace a running member"),
				 errdetail("%s", status.reason)));
	ereport(ERROR,
			(errcode(refusal_sqlstate(kind)),
			 errreason(status.cause == CAUSE_DIVERGED ?
					   "diverged" : "quarantined"),
			 errmsg("member is quarantined"),
			 errdetail("%s", status.reason),
			 quarantine_errhint(status.cause)));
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

static void
report_timeout(MemberCallOutcome outcome, SlotKind kind, int timeout_ms)
{
	MemberStatus status;

	member_get_status(&status);
	if (kind == SLOT_REJOIN)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("joining"),
				 errmsg("the member has not been taken into the cluster yet"),
				 errdetail("%s  It has asked for %d ms, and goes on asking.",
						   status.reason, timeout_ms),
				 errhint("The member keeps its data until a quorum of the others has taken it in.  If they are lost, call quorum.new_cluster().")));
	if (outcome == MEMBER_CALL_TIMEOUT)
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errreason("outcome_unknown"),
				 errmsg("outcome of the request is unknown"),
				 errdetail("It was proposed, but not known to be committed within %d ms.  It may still be carried out.",
						   timeout_ms),
				 errhint("Read the keys concerned to learn what happened.  This error rolls back changes of tables in any case.")));
	if (status.role == MEMBER_STOPPED)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("worker_not_running"),
				 errmsg("the raft worker is not running"),
				 errdetail("The request was not carried out."),
				 errhint("See the server log; max_worker_processes may be too small.")));
	settings_require_right();
	if (status.role == MEMBER_IDLE)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_active"),
				 errmsg("pg_quorum is not active in this database cluster"),
				 errdetail("%s", status.reason),
				 errhint("Run CREATE EXTENSION pg_quorum in the database that pg_quorum.database names.")));
	if (status.impaired)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("member_impaired"),
				 errmsg("the member cannot work at present"),
				 errdetail("%s  The request was not carried out.",
						   status.reason)));
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errreason(status.leader_id == 0 ? "no_leader" : "no_quorum"),
			 errmsg(status.leader_id == 0 ? "no leader is known" :
					"no quorum of members answered in time"),
			 errdetail("The request was not carried out within %d ms.%s%s",
					   timeout_ms, status.no_leader[0] != '\0' ? "  " : "",
					   status.no_leader),
			 errhint("Check quorum.members for members that cannot be reached.")));
}

static void
report_outcome(MemberCallOutcome outcome, SlotKind kind)
{
	if (outcome == MEMBER_CALL_STATE)
	{
		if (kind == SLOT_REJOIN && damage_is_noted() &&
			member_shared->status.role != MEMBER_QUARANTINED)
			ereport(ERROR,
					(errcode(refusal_sqlstate(kind)), errreason("wrong_state"),
					 errmsg("this damaged member cannot take a fresh copy now"),
					 errdetail("That needs a sound leader, and a majority without this member."),
					 errhint("quorum.diagnose() says what mends it.")));
		check_role(kind);
		ereport(ERROR,
				(errcode(refusal_sqlstate(kind)),
				 errreason("wrong_state"),
				 errmsg("request is not possible in the member's present state"),
				 kind == SLOT_REJOIN ?
				 errdetail("It is neither quarantined nor damaged, so it need not join again.") : 0));
	}
	if (outcome == MEMBER_CALL_DISKS_LOW && sizes_get().member.is_alone)
		ereport(ERROR,
				(errcode(errors[outcome].sqlstate),
				 errreason(errors[outcome].reason),
				 errmsg("disk of the only voter is almost full"),
				 errdetail("It has less free space than pg_quorum.disk_reserve."),
				 errhint("Make room on the disk.")));
	Assert(errors[outcome].message != NULL);
	ereport(ERROR,
			(errcode(errors[outcome].sqlstate),
			 errreason(errors[outcome].reason),
			 errmsg("%s", errors[outcome].message),
			 errors[outcome].detail ?
			 errdetail("%s", errors[outcome].detail) : 0,
			 errors[outcome].hint ? errhint("%s", errors[outcome].hint) : 0));
}

static void
report_too_big(const SlotRequest *request)
{
	bool		command = request->head.kind == SLOT_COMMAND;

	ereport(ERROR,
			(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
			 errreason("request_too_large"),
			 errmsg("request is too large"),
			 errdetail("The request has %zu bytes, the limit is %d.",
					   request->len,
					   command ? setting_max_request_bytes :
					   QUESTION_MAX_BYTES),
			 command ?
			 errhint("The limit is set by pg_quorum.max_request_bytes.") : 0));
}

/* Take the error that has been caught off the stack, in order to change it */
static ErrorData *
take_error(void)
{
	MemoryContext old = MemoryContextSwitchTo(CurTransactionContext);
	ErrorData  *edata = CopyErrorData();

	FlushErrorState();
	MemoryContextSwitchTo(old);
	return edata;
}

/* ---------- the slot ---------- */

static RequestSlot *
my_slot(void)
{
	return slot_at(pgq_my_procno());
}

/*
 * Take the slot back, unless the worker hangs while it uses the slot.  Returns
 * whether its request may have been sent.
 */
static bool
release(RequestSlot *slot)
{
	bool		sent;

	while (!owner_release(slot, &sent) && member_turn_overdue() == 0)
		pg_usleep(50);
	return sent;
}

/* Is a detached command in progress? */
static bool
is_detached(RequestSlot *slot)
{
	return slot->head.detached && slot_state(slot) != SLOT_FREE &&
		!owner_has_answer(slot);
}

/* A detached command must reach the log, although its session ends */
static void
release_at_exit(int code, Datum arg)
{
	ClockTime	began = clock_now();
	bool		sent;

	while (is_detached(my_slot()) &&
		   !clock_exceeds(began, clock_now(), SESSION_END_MS))
		pg_usleep(1000);
	/* the next session gets the slot, so even a worker that hangs is awaited */
	while (!owner_release(my_slot(), &sent))
		pg_usleep(1000);
}

void
member_prepare_requests(void)
{
	if (!exit_callback_registered)
		before_shmem_exit(release_at_exit, (Datum) 0);
	exit_callback_registered = true;
}

/*
 * An interrupt waits for the answer to a command that decides the transaction.
 * Serve it if the command has not left this member, or if no answer can come.
 */
static bool
write_goes_on(RequestSlot *slot)
{
	if (owner_withdraw(slot))
	{
		sent_write_refused();
		return false;
	}
	return !ProcDiePending || member_shared->worker_procno >= 0;
}

/* Returns false if the time is up before the slot has its answer */
static bool
await_answer(RequestSlot *slot, int timeout_ms)
{
	static uint32 wait_event = 0;
	ClockTime	deadline = clock_plus_ms(clock_now(), timeout_ms);
	Parking    *group =
		&member_shared->requests->groups[WAKE_GROUP(slot->index)];

	for (;;)
	{
		uint32		ticket = parking_ticket(group);
		long		left;

		if (owner_has_answer(slot))
			return true;
		if (unlikely(sent_write_is_interrupted()) && !write_goes_on(slot))
			return false;
		CHECK_FOR_INTERRUPTS();
		left = clock_ms_between(clock_now(), deadline);
		if (left <= 0)
			return false;
		park(group, ticket, WAKE_BIT(slot->index), Min(left, PARK_MS),
			 pgq_wait_event(&wait_event, "QuorumRequest"));
	}
}

/* A timeout is reported for the next request, which is of this kind */
static void
await_detached(RequestSlot *slot, SlotKind kind, int timeout_ms)
{
	if (is_detached(slot) && !await_answer(slot, timeout_ms))
		report_timeout(MEMBER_CALL_NO_LEADER, kind, timeout_ms);
}

static MemberCallOutcome
submit(RequestSlot *slot, const SlotRequest *request)
{
	bool		wake = false;

	(void) release(slot);		/* of a request that failed or was detached */
	if (slot_state(slot) != SLOT_FREE)
		return MEMBER_CALL_STATE;
	if (!owner_submit(slot, request, &wake))
		return MEMBER_CALL_OVERLOADED;
	if (wake)
		wake_worker();
	return MEMBER_CALL_DONE;
}

/* await_answer(), but an interrupt gives the request up */
static void
await_or_release(RequestSlot *slot, int timeout_ms)
{
	PG_TRY();
	{
		(void) await_answer(slot, timeout_ms);
	}
	PG_CATCH();
	{
		ErrorData  *edata;

		if (!release(slot) || slot->head.kind != SLOT_COMMAND)
			PG_RE_THROW();
		edata = take_error();
		if (edata->detail == NULL)
			edata->detail = pstrdup("The request was proposed before; it may still be carried out.");
		ReThrowError(edata);
	}
	PG_END_TRY();
}

static void
report_no_space(RequestSlot *slot)
{
	SpaceRefusal refusal;

	memcpy(&refusal, slot_bytes(&slot->result), sizeof(refusal));
	(void) release(slot);
	space_refusal_report(ERROR, &refusal);
}

/*
 * Submit a request and wait for its answer.  Returns the slot, which the caller
 * releases, or raises the error for any other outcome than MEMBER_CALL_DONE.
 *
 * A change of members may have removed this very member.  Then the result is
 * NULL, and membership/change.c finds out.
 */
static RequestSlot *
exchange(const SlotRequest *request, int timeout_ms)
{
	RequestSlot *slot = my_slot();
	SlotKind	kind = request->head.kind;
	MemberCallOutcome outcome = owner_check(request);

	if (outcome == MEMBER_CALL_TOO_BIG)
		report_too_big(request);
	if (outcome != MEMBER_CALL_DONE)
		report_outcome(outcome, kind);
	if (timeout_ms < 0)
		timeout_ms = setting_request_timeout;
	member_prepare_requests();
	await_detached(slot, kind, timeout_ms);
	outcome = submit(slot, request);
	if (outcome != MEMBER_CALL_DONE)
		report_outcome(outcome, kind);
	if (kind == SLOT_COMMAND)
		sent_write_begin();
	await_or_release(slot, timeout_ms);
	if (unlikely(slot_state(slot) == SLOT_FREE))
	{
		/* it was withdrawn */
		CHECK_FOR_INTERRUPTS();
		report_timeout(MEMBER_CALL_NO_LEADER, kind, timeout_ms);
	}
	if (!owner_has_answer(slot))
		report_timeout(owner_give_up(&request->head, release(slot)), kind,
					   timeout_ms);
	outcome = slot->outcome;
	if (likely(outcome == MEMBER_CALL_DONE))
		return slot;
	if (outcome == MEMBER_CALL_NO_SPACE)
		report_no_space(slot);
	(void) release(slot);
	if (outcome != MEMBER_CALL_REMOVED ||
		request->head.question != QUESTION_MEMBER_CHANGE)
		report_outcome(outcome, kind);
	return NULL;
}

/*
 * The result of a transaction of which the worker has left some ranges to this
 * process.  An error here comes after the command was carried out, so it must
 * not look like one after which the request can be repeated.  A cancellation
 * stays one.
 */
static Quorum__Result *
complete_result(RequestSlot *slot)
{
	Quorum__Result *volatile result = NULL;

	PG_TRY();
	{
		uint32		generation;
		Relation	store;
		bool		replaced;

		result = owner_result(slot);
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
		ErrorData  *edata;

		(void) release(slot);
		edata = take_error();
		if (edata->sqlerrcode == ERRCODE_QUERY_CANCELED)
		{
			edata->detail = pstrdup("The request was carried out, but its result could not be read.");
			ReThrowError(edata);
		}
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errreason("result_lost"),
				 errmsg("request was carried out, but its result is lost"),
				 errdetail("The result could not be read: %s", edata->message),
				 errhint("Do not repeat the request.")));
	}
	PG_END_TRY();
	return result;
}

/* ---------- the requests; see client.h ---------- */

Quorum__Result *
member_execute(Quorum__Command *command)
{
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
	return member_execute_permitted(command);
}

/* A command that names its role anyway need not have that name twice */
static SlotRequest
signed_command(Quorum__Command *command)
{
	if (command->author[0] == '\0' && strcmp(session_author(), command->role) != 0)
		command->author = session_author();
	return owner_command(command);
}

static SlotRequest
session_command(Quorum__Command *command)
{
	SlotRequest request = signed_command(command);

	request.head.application = usage_of_session();
	request.head.connection = my_slot()->index + 1;
	request.head.began = clock_now();
	request.head.deadline = clock_plus_ms(request.head.began,
										  setting_request_timeout);
	return request;
}

Quorum__Result *
member_execute_permitted(Quorum__Command *command)
{
	SlotRequest request = session_command(command);
	RequestSlot *slot = exchange(&request, -1);
	Quorum__Result *result = likely(slot->history == 0) ?
		owner_result(slot) : complete_result(slot);

	(void) release(slot);
	if (!result->changed)
		sent_write_refused();
	return result;
}

static bool
submit_detached(SlotRequest request)
{
	request.head.detached = true;
	return !(is_detached(my_slot()) && my_slot()->head.kind == SLOT_COMMAND) &&
		submit(my_slot(), &request) == MEMBER_CALL_DONE;
}

bool
member_execute_detached(Quorum__Command *command)
{
	return submit_detached(signed_command(command));
}

void
member_tell_leader(QuestionKind kind, const char *question, uint32 len)
{
	SlotRequest request = {.head.kind = SLOT_QUESTION, .head.question = kind,
		.bytes = question, .len = len};

	(void) submit_detached(request);
}

void
member_await_detached(void)
{
	await_detached(my_slot(), SLOT_COMMAND, setting_request_timeout);
}

bool
member_try_await_detached(int timeout_ms)
{
	return !is_detached(my_slot()) || await_answer(my_slot(), timeout_ms);
}

void
member_read_barrier(int timeout_ms)
{
	static const SlotRequest request = {.head.kind = SLOT_READ};

	member_require_preload();
	if (RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("standby"),
				 errmsg("linearizable reads are not possible during recovery"),
				 errhint("Use serializable => true to read this server's own state.")));
	(void) release(exchange(&request, timeout_ms));
}

bool
member_try_read_barrier(int timeout_ms)
{
	static const SlotRequest request = {.head.kind = SLOT_READ};
	RequestSlot *slot = my_slot();
	bool		passed;

	if (owner_check(&request) != MEMBER_CALL_DONE)
		return false;
	member_prepare_requests();
	if (!member_try_await_detached(timeout_ms))
		return false;
	if (submit(slot, &request) != MEMBER_CALL_DONE)
		return false;
	await_or_release(slot, timeout_ms);
	passed = owner_has_answer(slot) && slot->outcome == MEMBER_CALL_DONE;
	(void) release(slot);
	return passed;
}

char *
member_ask_leader(QuestionKind kind, const char *question, uint32 len,
				  int timeout_ms, uint32 *answer_len)
{
	SlotRequest request = {.head.kind = SLOT_QUESTION, .head.question = kind,
		.bytes = question, .len = len};
	RequestSlot *slot;
	char	   *answer;

	member_require_preload();
	if (RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("standby"),
				 errmsg("the leader cannot be asked during recovery"),
				 errhint("A standby is not a member; send the call to one.")));
	slot = exchange(&request, timeout_ms);
	if (slot == NULL)
		return NULL;
	*answer_len = slot->result.len;
	answer = memcpy(palloc(*answer_len + 1), slot_bytes(&slot->result),
					*answer_len);
	(void) release(slot);
	return answer;
}

bool
member_answer_was_barrier(void)
{
	return my_slot()->is_barrier;
}

bool
member_try_leader(QuestionKind kind, int timeout_ms, char **answer,
				  uint32 *answer_len)
{
	SlotRequest request = {.head.kind = SLOT_QUESTION, .head.question = kind,
	.bytes = ""};
	RequestSlot *slot = my_slot();
	bool		in_time;

	*answer = NULL;
	*answer_len = 0;
	if (owner_check(&request) != MEMBER_CALL_DONE)
		return true;
	member_prepare_requests();
	if (!member_try_await_detached(timeout_ms))
		return false;
	if (submit(slot, &request) != MEMBER_CALL_DONE)
		return true;
	await_or_release(slot, timeout_ms);
	in_time = owner_has_answer(slot);
	if (in_time && slot->outcome == MEMBER_CALL_DONE)
	{
		*answer_len = slot->result.len;
		*answer = palloc(*answer_len);
		memcpy(*answer, slot_bytes(&slot->result), *answer_len);
	}
	(void) release(slot);
	return in_time;
}

bool
member_has_requests(void)
{
	foreach_slot(slot)
		if (slot_state(slot) != SLOT_FREE && slot_state(slot) != SLOT_DONE)
			return true;
	return false;
}

static bool
has_pending_command(RequestSlot *slot)
{
	return slot->head.kind == SLOT_COMMAND && slot_state(slot) != SLOT_FREE &&
		slot_state(slot) != SLOT_DONE;
}

int
member_pending_commands(void)
{
	int			n = 0;

	foreach_slot(slot)
		n += has_pending_command(slot);
	return n;
}

bool
member_session_writes(int procno)
{
	return has_pending_command(slot_at(procno));
}

/* Submit a request that changes this member's own status, not the store */
static void
administer(RequestHead head, const char *text, int timeout_ms)
{
	SlotRequest request = {.head = head, .bytes = text, .len = strlen(text)};

	member_require_preload();
	if (RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				 errmsg("cannot change the member during recovery")));
	(void) release(exchange(&request, timeout_ms));
}

void
member_rejoin(bool any_cluster)
{
	RequestHead head = {.kind = SLOT_REJOIN, .any_cluster = any_cluster};

	administer(head, "", Max(setting_request_timeout, REJOIN_MS));
}

void
member_join_cluster(const char *address)
{
	RequestHead head = {.kind = SLOT_REJOIN, .any_cluster = true};

	administer(head, address, Max(setting_request_timeout, REJOIN_MS));
}

void
member_new_cluster(int64 skip_revisions)
{
	RequestHead head = {.kind = SLOT_NEW_CLUSTER,
						.skip_revisions = skip_revisions};

	administer(head, "", -1);
}
