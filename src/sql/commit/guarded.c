/*-------------------------------------------------------------------------
 *
 * guarded.c
 *	  Writes that depend on the reads of their transaction, and its snapshot.
 *
 * The session checks the reads against all changes that its member has applied.
 * The command's guard covers only the moment from then until it is applied.  So
 * the raft worker has little to do, and the guard may include more keys than
 * were read: if it fails, the session checks again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/commit/guarded.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "member/member.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "sql/commit/guarded.h"
#include "store/auth/access.h"
#include "store/command.h"
#include "store/read/meta.h"
#include "util/reason.h"

#define MAX_GUARD_BYTES		(256 * 1024)
#define MAX_ATTEMPTS		20

/* From so many reads on, one span around all of them is tried first */
#define HULL_READS			16

/* To look a key up costs as much as to read the changes of so many revisions */
#define LOOKUP_REVISIONS	32

/* Beyond so many changed keys, neighbors are merged into wider spans */
#define MAX_CHANGED_KEYS	1000

typedef struct Check
{
	Relation	store;
	List	   *reads;
} Check;

static bool
may_read(Relation store, Oid role, ProtobufCBinaryData key)
{
	return store_check_access(store, sql_caller_of_role(store, role),
							  STORE_READ, (const char *) key.data, key.len,
							  NULL, 0) == STORE_OK;
}

/* GuardFilter.  A scan has skipped the keys that its role may not read. */
static bool
conflicts(ProtobufCBinaryData key, int64 revision, void *arg)
{
	const Check *check = arg;

	if (reads_is_own(revision))
		return false;
	for (int i = 0; i < list_length(check->reads); i++)
	{
		const Read *read = list_nth(check->reads, i);

		if (revision > read->revision && span_contains(&read->span, key) &&
			may_read(check->store, read->role, key))
			return true;
	}
	return false;
}

/* A key that exists tells its last change itself, even after a compaction */
static void
advance_by_lookup(Relation store, Read *read)
{
	Mvccpb__KeyValue *kv = NULL;
	ProtobufCBinaryData key = read->span.start;
	StoreRangeInfo info;

	if (store_get(store, sql_caller_of_role(store, read->role),
				  (const char *) key.data, key.len, 0, &kv,
				  &info) == STORE_OK &&
		kv != NULL && kv->mod_revision <= read->revision)
		read->revision = info.revision;
}

static void
advance_old_keys(const Check *check)
{
	const Quorum__StoreMeta *meta = store_read_meta(check->store);
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum guard lookup",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	int64		recent = Max(meta->revision - LOOKUP_REVISIONS,
							 meta->compacted_revision);

	for (int i = 0; i < list_length(check->reads); i++)
	{
		Read	   *read = list_nth(check->reads, i);

		CHECK_FOR_INTERRUPTS();
		if (read->revision < recent && span_is_single(&read->span))
			advance_by_lookup(check->store, read);
		MemoryContextReset(context);
	}
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
}

static void
raise_compacted(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errreason("compacted"),
			 errmsg("a compaction has removed the revision that this transaction has read"),
			 errhint("Run the transaction again.")));
}

/*
 * In a loop of immediate writes, each would sort all earlier reads, and put them
 * into the log.  But usually nobody has changed any key between them.
 */
static bool
hull_is_promising(const List *reads)
{
	return list_length(reads) >= HULL_READS && read_set.nguarded > 0 &&
		!read_set.hull_failed;
}

/* The revision of this member's state if the reads hold there, otherwise 0 */
static int64
check_reads(List *reads, bool serializable)
{
	Check		check = {sql_begin_read(serializable), reads};
	StoreError	error = STORE_GUARD_FAILED;
	int64		until;

	advance_old_keys(&check);
	if (hull_is_promising(reads))
		error = store_check_guard(check.store, spans_hull(reads), NULL, NULL,
								  &until);
	if (error == STORE_GUARD_FAILED)
		error = store_check_guard(check.store, spans_guard(reads, SIZE_MAX),
								  conflicts, &check, &until);
	sql_end_read(check.store);
	if (error == STORE_COMPACTED)
		raise_compacted();
	if (error == STORE_GUARD_FAILED)
		return 0;
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
	for (int i = 0; i < list_length(reads); i++)
	{
		Read	   *read = list_nth(reads, i);

		read->revision = Max(read->revision, until);
	}
	return until;
}

void
guarded_check(void)
{
	if (reads_current()->reads != NIL &&
		check_reads(read_set.reads, false) == 0)
		sql_raise(STORE_GUARD_FAILED, 0, 0);
}

bool
guarded_reads_hold(void)
{
	return reads_current()->reads == NIL ||
		check_reads(read_set.reads, true) > 0;
}

static Quorum__Result *
failed_guard(void)
{
	Quorum__Result *result = palloc(sizeof(*result));

	quorum__result__init(result);
	result->error = STORE_GUARD_FAILED;
	return result;
}

/*
 * Execute a command only if the reads still hold.  They are checked here up to
 * some revision, and the guard has the state machine check the rest.  A guard
 * can be wider than the reads, so after its failure they are checked again.
 */
static Quorum__Result *
execute_guarded(Quorum__Command *command, List *reads,
				Quorum__Result *(*execute) (Quorum__Command *command))
{
	int64		room;

	if (reads == NIL)
		return execute(command);
	room = setting_max_request_bytes -
		(int64) quorum__command__get_packed_size(command);
	room = Min(Max(room / 2, 0), MAX_GUARD_BYTES);
	for (int attempt = 1;; attempt++)
	{
		bool		tries_hull = hull_is_promising(reads);
		Quorum__Result *result;

		command->guard = tries_hull ? spans_hull(reads) :
			spans_guard(reads, room);
		command->guard->revision = check_reads(reads, true);
		if (command->guard->revision == 0)
			return failed_guard();
		result = execute(command);
		if (result->error != STORE_GUARD_FAILED || attempt == MAX_ATTEMPTS)
			return result;
		read_set.hull_failed |= tries_hull;
	}
}

Quorum__Result *
guarded_commit(Quorum__Command *command)
{
	return execute_guarded(command, reads_current()->reads,
						   member_execute_permitted);
}

/* Does this comparison fail once its key is written, or made anew? */
static bool
notices_writes(const Etcdserverpb__Compare *compare)
{
	return compare->result == ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL &&
		compare->range_end.len == 0 &&
		compare->target != ETCDSERVERPB__COMPARE__COMPARE_TARGET__LEASE &&
		(compare->target != ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE ||
		 compare->create_revision == 0) &&
		(compare->target != ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION ||
		 compare->version == 0);
}

/* Does a failed comparison keep this command from writing? */
static bool
is_conditional(const Quorum__Command *command)
{
	Etcdserverpb__TxnRequest otherwise;

	if (command->op_case != QUORUM__COMMAND__OP_TXN)
		return false;
	otherwise = *command->txn;
	otherwise.n_success = 0;
	return store_txn_is_read_only(&otherwise);
}

/*
 * Does a conditional command check this read itself, by a comparison that held
 * at this revision?  Then its own answer counts: false from cas(), and 23505
 * from an INSERT at READ COMMITTED.
 */
static bool
is_compared(const Quorum__Command *command, const Read *read, int64 revision)
{
	if (!span_is_single(&read->span) ||
		(reads_in_statement() && read->scope != READ_FOR_STATEMENT))
		return false;
	CHECK_FOR_INTERRUPTS();
	for (size_t i = 0; i < command->txn->n_compare; i++)
	{
		const Etcdserverpb__Compare *compare = command->txn->compare[i];

		if (bytes_same(compare->key, read->span.start) &&
			notices_writes(compare))
		{
			Relation	store = sql_begin_read(true);
			bool		held = may_read(store, read->role, compare->key) &&
				store_compare_held(store, compare, revision);

			sql_end_read(store);
			return held;
		}
	}
	return false;
}

Quorum__Result *
guarded_write(Quorum__Command *command, List *further_reads)
{
	List	   *compared = NIL;
	List	   *others = further_reads;
	bool		conditional;
	Quorum__Result *result;

	if (likely(reads_current()->reads == NIL))
		return execute_guarded(command, further_reads, sql_try_execute);
	conditional = is_conditional(command);
	for (int i = 0; i < list_length(read_set.reads); i++)
	{
		Read	   *read = list_nth(read_set.reads, i);

		if (conditional && is_compared(command, read, read->revision))
			compared = lappend(compared, read_copy(CurrentMemoryContext, read));
		else
			others = lappend(others, read);
	}
	result = execute_guarded(command, others, sql_try_execute);
	if (result->error != STORE_OK)
		return result;
	for (int i = 0; i < list_length(compared) && !result->txn->succeeded; i++)
	{
		/* the program learns of this conflict, and can read the key again */
		if (!is_compared(command, list_nth(compared, i), result->revision))
			reads_forget(list_nth(compared, i));
	}
	reads_held_until(result->revision);
	return result;
}

/* ----------------------------------------------------------------
 *	The snapshot
 * ----------------------------------------------------------------
 */

/* A proxy may have its snapshot from a member that was further ahead */
Relation
guarded_begin_read(int64 snapshot, bool serializable, int64 max_staleness)
{
	Relation	store;
	int64		revision;
	int64		compacted;

	if (likely(snapshot == 0))
		return sql_begin_bounded_read(serializable, max_staleness);
	store = sql_begin_read(true);
	store_read_revisions(store, &revision, &compacted);
	if (revision >= snapshot)
		return store;
	sql_end_read(store);
	return sql_begin_read(false);
}

void
guarded_check_read(int64 snapshot, StoreError error, int64 revision,
				   int64 compacted)
{
	if (error == STORE_COMPACTED && snapshot != 0 && snapshot < compacted)
		raise_compacted();
	if (error != STORE_OK)
		sql_raise(error, revision, compacted);
	snapshot_verify();
}

int64
guarded_take_snapshot(void)
{
	int64		snapshot = snapshot_revision();
	Relation	store = guarded_begin_read(snapshot, false, -1);
	int64		compacted;

	if (snapshot == 0)
		store_read_revisions(store, &snapshot, &compacted);
	sql_end_read(store);
	snapshot_keep(snapshot);
	return snapshot;
}

static List *
add_range(List *reads, ProtobufCBinaryData key, ProtobufCBinaryData range_end)
{
	Read	   *read = palloc0(sizeof(Read));

	read->span = span_of_range(key, range_end);
	return span_contains(&read->span, key) ? lappend(reads, read) : reads;
}

static List *add_ranges_of_txn(List *reads,
							   const Etcdserverpb__TxnRequest *txn);

static List *
add_ranges_of_op(List *reads, const Etcdserverpb__RequestOp *op)
{
	switch (op->request_case)
	{
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
			return op->request_range->revision > 0 ? reads :
				add_range(reads, op->request_range->key,
						  op->request_range->range_end);
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
			return add_range(reads, op->request_put->key, bytes_of("", 0));
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
			return add_range(reads, op->request_delete_range->key,
							 op->request_delete_range->range_end);
		case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
			return add_ranges_of_txn(reads, op->request_txn);
		default:
			return reads;
	}
}

/* Both branches count.  The depth has been checked by validation. */
static List *
add_ranges_of_txn(List *reads, const Etcdserverpb__TxnRequest *txn)
{
	for (size_t i = 0; i < txn->n_compare; i++)
		reads = add_range(reads, txn->compare[i]->key,
						  txn->compare[i]->range_end);
	for (size_t i = 0; i < txn->n_success; i++)
		reads = add_ranges_of_op(reads, txn->success[i]);
	for (size_t i = 0; i < txn->n_failure; i++)
		reads = add_ranges_of_op(reads, txn->failure[i]);
	return reads;
}

/* A list of Reads that have only their spans */
static List *
ranges_of_command(const Quorum__Command *command)
{
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_TXN:
			return add_ranges_of_txn(NIL, command->txn);
		case QUORUM__COMMAND__OP_INCREMENT:
			return add_range(NIL, command->increment->key, bytes_of("", 0));
		case QUORUM__COMMAND__OP_PUT:
			return add_range(NIL, command->put->key, bytes_of("", 0));
		case QUORUM__COMMAND__OP_DELETE_RANGE:
			return add_range(NIL, command->delete_range->key,
							 command->delete_range->range_end);
		default:
			return NIL;			/* a sequential key is new */
	}
}

void
guarded_note_command(const Quorum__Command *command, int64 snapshot)
{
	List	   *reads = ranges_of_command(command);

	for (int i = 0; i < list_length(reads); i++)
	{
		Read	   *read = list_nth(reads, i);

		read->revision = snapshot;
		read->role = GetUserId();
	}
	if (reads != NIL && check_reads(reads, true) == 0)
		sql_raise(STORE_GUARD_FAILED, 0, 0);
	for (int i = 0; i < list_length(reads); i++)
		reads_note_span(((Read *) list_nth(reads, i))->span, snapshot);
	snapshot_verify();
}

typedef struct Changes
{
	Relation	store;
	int64		until;
	List	   *keys;			/* Read */
} Changes;

/* GuardFilter, which ends the scan after changes->until */
static bool
add_changed_key(ProtobufCBinaryData key, int64 revision, void *arg)
{
	Changes    *changes = arg;
	Read		read = {.revision = revision};
	MemoryContext old;

	if (revision > changes->until)
		return true;
	if (reads_is_own(revision) ||
		(read_set.of_proxy && !may_read(changes->store, GetUserId(), key)))
		return false;
	read.span = span_of_range(key, bytes_of("", 0));
	old = MemoryContextSwitchTo(read_set.context);
	changes->keys = lappend(changes->keys, read_copy(read_set.context, &read));
	if (list_length(changes->keys) > 2 * MAX_CHANGED_KEYS)
		changes->keys = spans_shorten(changes->keys, MAX_CHANGED_KEYS);
	MemoryContextSwitchTo(old);
	pfree(read.span.end.data);
	return false;
}

static void
find_changes_in(Changes *changes, const Quorum__Revisions *revisions)
{
	Quorum__Span all = span_of_range(bytes_of("", 1), bytes_of("", 1));
	Quorum__Span *spans = &all;
	Quorum__Guard guard = QUORUM__GUARD__INIT;
	StoreError	error;
	int64		revision;
	int64		compacted;

	CHECK_FOR_INTERRUPTS();
	guard.revision = revisions->after;
	guard.spans = &spans;
	guard.n_spans = 1;
	changes->until = revisions->until;
	error = store_check_guard(changes->store, &guard, add_changed_key, changes,
							  &revision);
	store_read_revisions(changes->store, &revision, &compacted);
	if (revisions->after < compacted)
		raise_compacted();
	if (error != STORE_OK && error != STORE_GUARD_FAILED)
		sql_raise(error, 0, 0);
}

List *
guarded_find_changes(const List *revisions)
{
	Changes		changes = {0};

	if (proxy_is_on())
		return proxy_find_changes(revisions);
	changes.store = sql_begin_read(true);
	for (int i = 0; i < list_length(revisions); i++)
		find_changes_in(&changes, list_nth(revisions, i));
	sql_end_read(changes.store);
	return changes.keys;
}
