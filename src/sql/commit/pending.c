/*-------------------------------------------------------------------------
 *
 * pending.c
 *	  Writes that are sent when the SQL transaction commits.
 *
 * The session tries the writes of a SQL transaction out on a trial
 * (src/store/trial/trial.c).  So they have their results at once, and following reads
 * see them.  Just before the commit they are sent as one etcd transaction.  If
 * that is refused or fails, the SQL transaction aborts.  Without writes, its
 * conditions are checked on this member's store after a read barrier, which
 * needs no log entry.
 *
 * The etcd transaction is executed before the local commit, because only then
 * can its failure prevent the commit.  One window is left: the cluster has
 * executed it, and then the local commit fails.  Deferred constraints and
 * triggers have been executed by then.  PostgreSQL would check for
 * serialization failures later, so that is done here before anything is sent.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/commit/pending.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"

#include "member/admission/seats.h"
#include "member/member.h"
#include "member/process/sent_write.h"
#include "member/rows/row_locks.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/commit/fences.h"
#include "sql/commit/guarded.h"
#include "sql/commit/pending.h"
#include "sql/commit/writers.h"
#include "store/auth/access.h"
#include "store/command.h"
#include "store/trial/trial.h"
#include "transaction/expiries.h"
#include "transaction/local_commit.h"
#include "transaction/lone.h"
#include "transaction/open_commits.h"
#include "transaction/sequential_calls.h"
#include "util/bytes.h"
#include "util/compat.h"
#include "util/fault.h"
#include "util/reason.h"

/*
 * The limits apply at the commit, since a transaction can shrink until then, as
 * by a rollback to a savepoint.  But one that is this far beyond them fails at
 * once, before it takes all memory.
 */
#define MAX_COLLECTED_BYTES	((size_t) 4 * SETTING_REQUEST_BYTES_MAX)

/* What a subtransaction goes back to if it aborts */
typedef struct Savepoint
{
	SubTransactionId id;
	StoreTrialMark mark;
	int			sequential_calls;
} Savepoint;

#define LIMIT_HINT \
	"Use several transactions, or SET LOCAL pg_quorum.commit_mode = immediate for writes that need not roll back."

/* All of this lives in TopTransactionContext */
static StoreTrial *trial = NULL;
static List *savepoints = NIL;	/* the innermost first */

/* The first subtransaction with a write, even one that has changed nothing */
static SubTransactionId wrote_in = InvalidSubTransactionId;

/* Of this session's last write that has changed a key; 0 before the first */
static int64 last_revision = 0;

bool
pending_exist(void)
{
	return trial != NULL;
}

int64
pending_last_revision(void)
{
	return last_revision;
}

void
pending_forget_revision(void)
{
	last_revision = 0;
}

void
pending_refuse_revision(void)
{
	if (wrote_in != InvalidSubTransactionId)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("pending_write"),
				 errmsg("the writes of this transaction have no revision yet"),
				 errhint("Commit first.  The driver may have begun the transaction by itself.")));
}

void
pending_refuse_wait(const char *function)
{
	if (wrote_in != InvalidSubTransactionId)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("pending_write"),
				 errmsg("cannot call quorum.%s() in a transaction that has written keys",
						function),
				 errdetail("Nobody sees the writes before the commit, so nobody can respond to them."),
				 errhint("Commit first.  The driver may have begun the transaction by itself.")));
}

WriteMode
sql_write_mode(const Node *writer)
{
	if (trial == NULL && !proxy_in_transaction() && is_lone(writer))
		return WRITE_LONE;
	return setting_commit_mode == COMMIT_IMMEDIATE ? WRITE_IMMEDIATE :
		WRITE_PENDING;
}

/* ----------------------------------------------------------------
 *	Collecting
 * ----------------------------------------------------------------
 */

/* Remember what the current subtransaction began with */
static void
enter_subtransaction(void)
{
	SubTransactionId id = GetCurrentSubTransactionId();
	Savepoint  *savepoint;

	if (savepoints != NIL && ((Savepoint *) linitial(savepoints))->id == id)
		return;
	savepoint = palloc(sizeof(Savepoint));
	savepoint->id = id;
	savepoint->mark = store_trial_mark(trial);
	savepoint->sequential_calls = sequential_calls_count();
	savepoints = lcons(savepoint, savepoints);
}

/* Prepare to change the trial; creates it if there is none */
static void
begin_change(Relation store)
{
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

	if (trial == NULL)
		trial = store_trial_create(store);
	enter_subtransaction();
	MemoryContextSwitchTo(old);
}

/* Ends the read of the store */
static Quorum__Result *
execute_in_trial(Relation store, Quorum__Command *command, int64 snapshot,
				 bool must_hold)
{
	Quorum__Result *result;

	writers_note(store);
	begin_change(store);
	result = store_trial_execute(trial, store, sql_caller(store), command,
								 snapshot, must_hold);
	sql_end_read(store);
	return result;
}

/*
 * Try a command out.  Only what it does to the trial is sent, so the trial must
 * not begin with the state of a member that is behind.  Otherwise a deletion
 * would miss keys.
 *
 * After the first command, one that does not depend on the state needs no
 * further read barrier, unless this member may have missed its permission.  If
 * the member has missed the loss of one, the commit fails.
 */
static Quorum__Result *
collect(Quorum__Command *command, int64 snapshot, bool depends, bool must_hold)
{
	bool		is_current = depends || trial == NULL;
	Relation	store = guarded_begin_read(snapshot, !is_current, -1);
	Quorum__Result *result = execute_in_trial(store, command, snapshot,
											  must_hold);

	if (!is_current && (result->error == STORE_PERMISSION_DENIED ||
						result->error == STORE_USER_EMPTY))
		result = execute_in_trial(sql_begin_read(false), command, snapshot,
								  must_hold);
	return result;
}

static Quorum__Result *
unless_refused(Quorum__Result *result)
{
	if (unlikely(result->error != STORE_OK))
		sql_raise((StoreError) result->error, result->revision,
				  result->compacted_revision);
	return result;
}

static void
validate(const Quorum__Command *command)
{
	StoreError	error = store_validate(command, setting_max_request_bytes,
									   setting_max_txn_ops);

	if (error != STORE_OK)
		sql_raise(error, 0, 0);
}

static Quorum__Result *
try_out(Quorum__Command *command, int64 snapshot, bool depends, bool must_hold)
{
	Quorum__Result *result;

	validate(command);
	sequential_calls_check_command(command);
	result = collect(command, snapshot, depends, must_hold);
	if (result->error == STORE_TOO_MANY_OPS)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("transaction changes and reads too many keys"),
				 errdetail("The limit is %d writes and conditions, or %d conditions without writes.",
						   TRIAL_MAX_OPERATIONS, TRIAL_MAX_COLLECTED),
				 errhint(LIMIT_HINT)));
	guarded_check_read(snapshot, (StoreError) result->error, result->revision,
					   result->compacted_revision);
	return result;
}

Quorum__Result *
pending_execute(WriteMode mode, Quorum__Command *command, int64 snapshot)
{
	return try_out(command, snapshot, true, mode == WRITE_PENDING);
}

static void
check_operations(size_t tolerated)
{
	size_t		operations = store_trial_operations(trial) +
		sequential_calls_count();

	if (operations > tolerated)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("transaction changes and reads too many keys"),
				 errdetail("It has %zu writes and conditions; the limit is %d.",
						   operations, TRIAL_MAX_OPERATIONS),
				 errhint(LIMIT_HINT)));
}

static void
raise_too_large(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
			 errreason("request_too_large"),
			 errmsg("writes of this transaction are too large"),
			 errdetail("The limit is %d bytes, as set by \"pg_quorum.max_request_bytes\".",
					   setting_max_request_bytes),
			 errhint(LIMIT_HINT)));
}

/* Have the comparisons of a command kept it from doing anything? */
static bool
is_declined(const Quorum__Command *command, const Quorum__Result *result)
{
	return command->op_case == QUORUM__COMMAND__OP_TXN &&
		!result->txn->succeeded && command->txn->n_failure == 0;
}

static StoreTrialMark
current_mark(void)
{
	return trial != NULL ? store_trial_mark(trial) : (StoreTrialMark) {0};
}

/* The trial checks the permissions and the lease, but cannot create the key. */
static Quorum__Result *
collect_sequential(Quorum__Command *command)
{
	bool		has_lease = command->put_sequential->lease != 0;
	Quorum__Result *result = try_out(command, 0, has_lease, false);
	Relation	store = sql_begin_read(true);

	sequential_calls_add(store, command->put_sequential, pending_writes());
	sql_end_read(store);
	return result;
}

static Quorum__Result *
write_at_commit(Quorum__Command *command, bool depends)
{
	Quorum__Result *result;

	reads_note_write();
	if (command->op_case == QUORUM__COMMAND__OP_PUT_SEQUENTIAL)
		result = collect_sequential(command);
	else
		result = try_out(command, 0, depends, true);
	check_operations(TRIAL_MAX_COLLECTED);
	if (store_trial_exceeds(trial, MAX_COLLECTED_BYTES) ||
		sequential_calls_bytes() > MAX_COLLECTED_BYTES)
		raise_too_large();
	if (!is_declined(command, result) && wrote_in == InvalidSubTransactionId)
		wrote_in = GetCurrentSubTransactionId();
	return result;
}

/* write_at_commit() for a function; a statement has read the snapshot itself */
static Quorum__Result *
write_call(Quorum__Command *command, bool depends)
{
	int64		snapshot = snapshot_is_needed() ? guarded_take_snapshot() : 0;
	Quorum__Result *result = write_at_commit(command, depends);

	if (snapshot != 0)
		guarded_note_command(command, snapshot);
	return result;
}

static Quorum__Result *
write_at_once(WriteMode mode, Quorum__Command *command)
{
	Quorum__Result *result;

	reads_note_write();
	if (unlikely(trial != NULL) && store_trial_collides(trial, command))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("pending_write"),
				 errmsg("cannot immediately change a key that this transaction writes or checks at its commit"),
				 errdetail("The commit would overwrite the change, or fail because of it."),
				 errhint("Use SET LOCAL pg_quorum.commit_mode = on_commit for this write too, or commit first.")));
	serializable_check_write();
	if (mode == WRITE_LONE)
		sent_write_expect();
	result = guarded_write(command, fences_as_reads());
	if (result->changed)
		last_revision = result->revision;
	return result;
}

Quorum__Result *
sql_write(WriteMode mode, Quorum__Command *command)
{
	if (likely(mode != WRITE_PENDING))
		return unless_refused(write_at_once(mode, command));
	seats_note_write(STORE_WRITE_COST);
	return write_call(command, store_trial_depends(command));
}

static void
lock_row(ProtobufCBinaryData key)
{
	RowLock		lock = {key, ROW_WRITE};
	RowLockList rows = {.locks = &lock, .count = 1};

	(void) row_locks_acquire(&rows, ROW_LOCK_LASTING |
							 (proxy_is_client() ? ROW_LOCK_FOR_PROXY : 0));
}

/*
 * sql_write_row() -- see pending.h.
 *
 * A call that is declined keeps its lock too.  Its result is a condition of the
 * commit, and the next cas() of a loop must find the key unchanged.
 */
Quorum__Result *
sql_write_row(WriteMode mode, Quorum__Command *command, ProtobufCBinaryData key,
			  int64 lease)
{
	Quorum__Result *result;
	bool		is_own;

	if (likely(mode != WRITE_PENDING))
		return sql_write(mode, command);
	validate(command);
	is_own = trial != NULL && store_trial_has_written(trial, key);
	if (!is_own)
		lock_row(key);
	result = write_call(command, !is_own || lease != 0);
	row_locks_hold();
	return result;
}

Quorum__Result *
sql_try_write(WriteMode mode, Quorum__Command *command)
{
	StoreTrialMark before = current_mark();
	Quorum__Result *result;

	if (mode != WRITE_PENDING)
		result = write_at_once(mode, command);
	else
	{
		result = write_at_commit(command, true);

		/* at the commit, it is too late to repeat the statement */
		if (reads_only_of_statement() && !guarded_reads_hold())
			result->error = STORE_GUARD_FAILED;
		if (result->error != STORE_OK || !result->txn->succeeded)
			store_trial_rewind(trial, before);
	}
	if (result->error == STORE_GUARD_FAILED ||
		result->error == STORE_CONDITION_FAILED)
		return result;
	return unless_refused(result);
}

Quorum__Result *
sql_try_lone_write(Quorum__Command *command)
{
	Quorum__Result *result;

	sent_write_expect();
	result = sql_try_execute(command);
	if (result->changed)
		last_revision = result->revision;
	return result;
}

void
pending_require(ProtobufCBinaryData key, int64 token)
{
	Relation	store = sql_begin_read(true);

	begin_change(store);
	sql_end_read(store);
	fences_add(key, token);
}

/* ----------------------------------------------------------------
 *	Reading
 * ----------------------------------------------------------------
 */

/* Remembers the last key of a read with a limit */
typedef struct LastKey
{
	StoreKvVisit visit;
	void	   *arg;
	ProtobufCBinaryData key;
} LastKey;

static bool
keep_last_key(const Mvccpb__KeyValue *kv, void *arg)
{
	LastKey    *last = arg;

	memcpy(last->key.data, kv->key.data, kv->key.len);
	last->key.len = kv->key.len;
	return last->visit(kv, last->arg);
}

/* The keys beyond the limit do not matter */
static void
note_range(const Etcdserverpb__RangeRequest *request, ProtobufCBinaryData last,
		   const StoreRangeInfo *info)
{
	if (last.len == 0 || !info->more)
		reads_note(request->key, request->range_end, info->revision);
	else if (request->sort_order ==
			 ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND)
		reads_note(last, request->range_end, info->revision);
	else
		reads_note(request->key, bytes_concat(last, "", 1), info->revision);
}

StoreError
pending_range(Relation store, const StoreCaller *caller,
			  const Etcdserverpb__RangeRequest *request, int64 snapshot,
			  bool need_count, StoreKvVisit visit, void *arg,
			  StoreRangeInfo *info)
{
	Etcdserverpb__RangeRequest at = *request;
	bool		counts = request->revision <= 0 && reads_count();
	LastKey		last = {visit, arg, {0}};
	StoreError	error;

	if (counts && request->limit > 0 && visit != NULL &&
		request->sort_target == ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY)
	{
		last.key.data = palloc(STORE_MAX_KEY_BYTES);
		visit = keep_last_key;
		arg = &last;
	}
	if (likely(trial == NULL) || request->revision > 0)
	{
		if (snapshot != 0)
			at.revision = snapshot;
		error = store_range(store, caller, &at, need_count, visit, arg, info);
		if (snapshot != 0)
			info->revision = snapshot;
	}
	else
	{
		sequential_calls_check_range(request->key, request->range_end,
									 pending_writes());
		error = store_trial_range(trial, store, caller, request, snapshot,
								  need_count, visit, arg, info);
	}
	if (error == STORE_OK && counts)
	{
		snapshot_keep(info->revision);
		note_range(request, last.key, info);
	}
	return error;
}

int64
pending_writes(void)
{
	return trial == NULL ? 0 : store_trial_writes(trial);
}

StoreError
pending_range_at(Relation store, const Etcdserverpb__RangeRequest *request,
				 int64 writes, StoreKvVisit visit, void *arg,
				 StoreRangeInfo *info)
{
	Assert(writes > 0 && writes <= pending_writes());
	sequential_calls_check_range(request->key, request->range_end, writes);
	return store_trial_range_at(trial, store, request, writes, visit, arg,
								info);
}

/* StoreKvVisit: copy the key and value */
static bool
keep_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	Mvccpb__KeyValue *copy = palloc(sizeof(*copy));

	*copy = *kv;
	copy->key = bytes_copy(kv->key.data, kv->key.len);
	copy->value = bytes_copy(kv->value.data, kv->value.len);
	*(Mvccpb__KeyValue **) arg = copy;
	return false;
}

StoreError
pending_get(Relation store, ProtobufCBinaryData key, int64 revision,
			int64 snapshot, Mvccpb__KeyValue **kv, StoreRangeInfo *info)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;

	if (likely(trial == NULL && snapshot == 0 && !reads_count()) ||
		revision > 0)
		return store_get(store, sql_caller(store), (const char *) key.data,
						 (uint32) key.len, revision, kv, info);
	*kv = NULL;
	request.key = key;
	return pending_range(store, sql_caller(store), &request, snapshot, false,
						 keep_kv, kv, info);
}

/* ----------------------------------------------------------------
 *	The end of the transaction
 * ----------------------------------------------------------------
 */

/* Programs rely on the reason "keys_changed" for a lost lock too */
static void
report_failed_conditions(void)
{
	int64		lost = fences_find_lost();

	if (lost != 0)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errreason("keys_changed"),
				 errmsg("could not commit, because keys that this transaction relied on have changed"),
				 errdetail("The lock with token %lld was lost after the transaction had asserted it.",
						   (long long) lost),
				 errhint("Get the lock again, and run the transaction with its new token.")));
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errreason("keys_changed"),
			 errmsg("could not commit, because keys that this transaction relied on have changed"),
			 errdetail("A key that it has read was changed."),
			 errhint("Run the transaction again.")));
}

/* ERROR unless the etcd transaction was executed and its conditions held */
static void
require_success(const Quorum__Result *result)
{
	if (result->error != STORE_OK)
		sql_raise((StoreError) result->error, result->revision,
				  result->compacted_revision);
	if (!result->txn->succeeded)
		report_failed_conditions();
}

/*
 * Check the conditions of a transaction that writes nothing.  Whoever made them
 * had the permission to read the keys.
 */
static void
check_conditions(const Etcdserverpb__TxnRequest *txn)
{
	Relation	store = sql_begin_read(false);
	Quorum__Result *result;

	(void) store_read_txn(store, NULL, txn, &result);
	sql_end_read(store);
	require_success(result);
}

/* Each sequential key has a revision, and the other writes share the last */
static void
note_commit(int64 revision, size_t n_sequential)
{
	int64		after = revision - (int64) Max(n_sequential, 1);

	last_revision = revision;
	open_commit_applied(after, revision);
	if (proxy_is_client())
		reads_report_commit(after, revision);
}

/*
 * Let the command pass the changes of users and roles that take nothing from
 * its writers.  Returns whether there were any, and all were such.
 */
static bool
accept_harmless_auth_change(Quorum__Command *command)
{
	Relation	store = sql_begin_read(true);
	uint64		revision;
	bool		enabled = store_auth_enabled(store, &revision);
	bool		accepts = (revision != command->auth_revision ||
						   enabled != command->auth_enabled) &&
		writers_keep_permissions(store);

	if (accepts)
	{
		command->auth_revision = revision;
		command->auth_enabled = enabled;
	}
	sql_end_read(store);
	return accepts;
}

/*
 * Send the writes.  The permissions of whoever made them have been checked; by
 * now the role may be another one.  If they have lost permissions since, the
 * store refuses the writes.
 *
 * The transaction may also have become read-only.  As for a table, that does
 * not affect its earlier writes.
 */
static void
send_writes(Etcdserverpb__TxnRequest *txn)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__Result *result;

	command.txn = txn;
	command.op_case = QUORUM__COMMAND__OP_TXN;
	sequential_calls_attach(&command);
	store_trial_name_auth(trial, &command);
	(void) accept_harmless_auth_change(&command);
	check_operations(TRIAL_MAX_OPERATIONS);
	if (quorum__command__get_packed_size(&command) >
		(size_t) setting_max_request_bytes)
		raise_too_large();

	expiries_attach(txn);
	local_commit_begin();
	sent_write_expect();
	do
		result = guarded_commit(&command);
	while (result->error == STORE_AUTH_OLD_REVISION &&
		   accept_harmless_auth_change(&command));
	if (result->error != STORE_OK || !result->txn->succeeded)
		expiries_revoke();
	if (result->error == STORE_AUTH_OLD_REVISION)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errreason("auth_old_revision"),
				 errmsg("could not commit, because users or roles of the store have changed"),
				 errhint("Run the transaction again.")));
	require_success(result);
	if (result->changed)
		note_commit(result->revision, command.n_sequential);
	else
		open_commit_applied(0, 0);
}

/*
 * Does the commit do anything that the conditions protect?  Otherwise a
 * transaction that has only read would fail.  A proxy decides for itself.
 */
static bool
needs_conditions(void)
{
	return wrote_in != InvalidSubTransactionId || fences_exist() ||
		TransactionIdIsValid(GetTopTransactionIdIfAny()) || proxy_is_client();
}

/* Make sure that the local commit may follow, or raise an ERROR */
static void
settle(void *unused)
{
	Etcdserverpb__TxnRequest *txn;

	fences_require_in(trial);
	txn = store_trial_request(trial);
	if (txn != NULL)
		timed_call_note_request(&txn->base);
	if (sequential_calls_count() > 0 || (txn != NULL && txn->n_success > 0))
	{
		Etcdserverpb__TxnRequest empty = ETCDSERVERPB__TXN_REQUEST__INIT;

		send_writes(txn != NULL ? txn : &empty);
		return;
	}
	if (txn != NULL && needs_conditions())
		check_conditions(txn);
	reads_check_locks_at_commit(wrote_in != InvalidSubTransactionId);
	if (wrote_in != InvalidSubTransactionId || reads_decide_commit())
		guarded_check();
}

void
pending_end_transaction(XactEvent event)
{
	if (trial == NULL)
		return;
	switch (event)
	{
		case XACT_EVENT_PRE_COMMIT:
			local_commit_check();
			timed_call_run("COMMIT", settle, NULL);
			FAULT_POINT("keys_committed");
			break;
		case XACT_EVENT_PRE_PREPARE:
			ereport(ERROR,
					(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					 errmsg("cannot PREPARE a transaction that has written to pg_quorum or relies on its keys"),
					 errdetail("The writes are sent and the keys are checked at the commit."),
					 errhint("For writes that need not roll back, use SET LOCAL pg_quorum.commit_mode = immediate.")));
			break;
		case XACT_EVENT_COMMIT:
		case XACT_EVENT_ABORT:
			/* the memory goes with the transaction */
			trial = NULL;
			savepoints = NIL;
			sequential_calls_truncate(0);
			fences_forget();
			expiries_forget();
			writers_forget();
			wrote_in = InvalidSubTransactionId;
			break;
		default:
			break;
	}
}

static void
forget_savepoint(void)
{
	pfree(linitial(savepoints));
	savepoints = list_delete_first(savepoints);
}

void
pending_end_subtransaction(SubXactEvent event, SubTransactionId id,
						   SubTransactionId parent)
{
	Savepoint  *savepoint;

	if (likely(savepoints == NIL))
		return;
	savepoint = linitial(savepoints);
	if (savepoint->id != id)
		return;
	if (event == SUBXACT_EVENT_ABORT_SUB)
	{
		store_trial_rewind(trial, savepoint->mark);
		sequential_calls_truncate(savepoint->sequential_calls);
		expiries_abort_subtransaction(id);
		if (wrote_in >= id)
			wrote_in = InvalidSubTransactionId;
		forget_savepoint();
	}
	else if (event == SUBXACT_EVENT_COMMIT_SUB)
	{
		/* the parent goes back to its own savepoint, or to this one */
		if (list_length(savepoints) > 1 &&
			((Savepoint *) lsecond(savepoints))->id == parent)
			forget_savepoint();
		else
			savepoint->id = parent;
	}
}
