/*-------------------------------------------------------------------------
 *
 * revert.c
 *	  revert(): takes a prefix back to an earlier state.
 *
 * The differences are first collected in a temporary file, so whatever is wrong
 * with the earlier state shows before anything is sent.  Then they are sent as
 * one transaction, in parts (src/store/stage.c).  Its guard lets it fail if one
 * of its keys has changed since the differences were read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/history/revert.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/buffile.h"
#include "storage/ipc.h"
#include "utils/memutils.h"

#include "member/member.h"
#include "member/requests/author.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/commit/pending.h"
#include "sql/history/diff.h"
#include "sql/request_limits.h"
#include "store/read/meta.h"
#include "transaction/spans.h"
#include "util/fault.h"
#include "util/pbmem.h"
#include "util/reason.h"

/* A part delays other writes for a few milliseconds */
#define PART_CHANGES			512
#define PART_BYTES				((Size) Min(256 * 1024, setting_max_request_bytes / 4))

/* So many keys are guarded one by one, and further ones with their neighbors */
#define GUARD_SPANS				4096

/*
 * The gap must outlast the writes of others until the last part.  It is a
 * multiple of those during the comparison, and grows if that was too little.
 */
#define LEAST_GAP				1000
#define GAP_FACTOR				100
#define GAP_GROWTH				8

typedef struct Revert
{
	MemoryContext context;
	int64		revision;		/* of the state that was compared */
	List	   *reads;			/* of Read *, which cover the changed keys */

	BufFile    *parts;			/* of each its length, and a packed TxnRequest */
	int64		nparts;

	/* the part that is being collected, or sent */
	MemoryContext part_context;
	Etcdserverpb__RequestOp *ops[PART_CHANGES];
	int			nops;
	Size		bytes;
} Revert;

/* ---------- collecting ---------- */

static Etcdserverpb__RequestOp *
make_op(ProtobufCBinaryData key, const StateKey *wanted)
{
	Etcdserverpb__RequestOp *op = palloc(sizeof(*op));

	etcdserverpb__request_op__init(op);
	if (wanted != NULL)
	{
		op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
		op->request_put = palloc(sizeof(*op->request_put));
		etcdserverpb__put_request__init(op->request_put);
		op->request_put->key = bytes_copy(key.data, key.len);
		op->request_put->value = bytes_copy(wanted->value.data, wanted->value.len);
	}
	else
	{
		op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
		op->request_delete_range = palloc(sizeof(*op->request_delete_range));
		etcdserverpb__delete_range_request__init(op->request_delete_range);
		op->request_delete_range->key = bytes_copy(key.data, key.len);
	}
	return op;
}

static void
save_part(Revert *revert)
{
	MemoryContext old = MemoryContextSwitchTo(revert->part_context);
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	size_t		len;
	char	   *packed;

	txn.success = revert->ops;
	txn.n_success = revert->nops;
	packed = pb_pack(&txn.base, &len);
	BufFileWrite(revert->parts, &len, sizeof(len));
	BufFileWrite(revert->parts, packed, len);
	revert->nparts++;
	revert->nops = revert->bytes = 0;
	MemoryContextSwitchTo(old);
	MemoryContextReset(revert->part_context);
}

/* DiffVisit */
static void
add_change(const StateKey *present, const StateKey *wanted, void *arg)
{
	Revert	   *revert = arg;
	ProtobufCBinaryData key = (wanted != NULL ? wanted : present)->key;
	Size		bytes = key.len + (wanted != NULL ? wanted->value.len : 0);
	Read		read = {.revision = revert->revision};

	if (diff_is_skipped(present, wanted))
		return;
	sql_check_request_bytes(bytes);
	if (revert->nops == PART_CHANGES ||
		(revert->nops > 0 && revert->bytes + bytes > PART_BYTES))
		save_part(revert);
	MemoryContextSwitchTo(revert->part_context);
	revert->ops[revert->nops++] = make_op(key, wanted);
	revert->bytes += bytes;
	read.span = span_of_range(key, bytes_of("", 0));
	MemoryContextSwitchTo(revert->context);

	revert->reads = lappend(revert->reads, read_copy(revert->context, &read));
	if (list_length(revert->reads) > 2 * GUARD_SPANS)
		revert->reads = spans_shorten(revert->reads, GUARD_SPANS);
}

/* ---------- sending ---------- */

static void
refuse_changed(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errreason("keys_changed"),
			 errmsg("could not revert the prefix, because its keys have changed meanwhile"),
			 errdetail("Nothing was changed."),
			 errhint("Look at the differences again, and repeat the call.")));
}

/* Look at the changes so far here, so that the raft workers need not */
static void
advance_guard(Quorum__Guard *guard)
{
	Relation	store = sql_begin_read(true);
	int64		until;
	StoreError	error = store_check_guard(store, guard, NULL, NULL, &until);

	sql_end_read(store);
	if (error != STORE_OK)
		refuse_changed();
	guard->revision = until;
}

static void
read_exactly(BufFile *file, void *bytes, size_t len)
{
	if (BufFileRead(file, bytes, len) != len)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read from a temporary file")));
}

static Etcdserverpb__TxnRequest *
read_part(Revert *revert)
{
	size_t		len;
	char	   *packed;

	read_exactly(revert->parts, &len, sizeof(len));
	packed = palloc(len);
	read_exactly(revert->parts, packed, len);
	return (Etcdserverpb__TxnRequest *)
		pb_unpack(&etcdserverpb__txn_request__descriptor, packed, len);
}

/* Returns NULL if other writes have closed the gap */
static Quorum__Result *
check_result(Quorum__Result *result)
{
	if (result->error == STORE_GUARD_FAILED)
		refuse_changed();
	if (result->error == STORE_CONDITION_FAILED)
		return NULL;
	if (result->error != STORE_OK)
		sql_raise((StoreError) result->error, result->revision, result->compacted_revision);
	return result;
}

static Quorum__Command
command_of(Etcdserverpb__TxnRequest *txn, Quorum__TxnPart *part)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;

	command.op_case = QUORUM__COMMAND__OP_TXN;
	command.txn = txn;
	command.part = part;
	return command;
}

/* Returns false if other writes have closed the gap */
static bool
stage_part(Revert *revert, Quorum__TxnPart *part, Quorum__Guard *guard)
{
	MemoryContext old = MemoryContextSwitchTo(revert->part_context);
	Quorum__Command command = command_of(read_part(revert), part);
	bool		is_staged;

	FAULT_POINT("revert_part");
	advance_guard(guard);
	is_staged = check_result(sql_try_execute(&command)) != NULL;
	MemoryContextSwitchTo(old);
	MemoryContextReset(revert->part_context);
	part->gap = 0;
	return is_staged;
}

/*
 * A single part goes with the guard, and needs no stage.  Returns NULL if
 * other writes have closed the gap.
 */
static Quorum__Result *
send_parts(Revert *revert, Quorum__TxnPart *part)
{
	Etcdserverpb__TxnRequest no_changes = ETCDSERVERPB__TXN_REQUEST__INIT;
	Quorum__Command command = command_of(&no_changes, part);

	if (BufFileSeek(revert->parts, 0, 0, SEEK_SET) != 0)
		elog(ERROR, "could not rewind a temporary file");
	command.guard = spans_guard(revert->reads, PART_BYTES);
	command.author = psprintf("(revert) by %s", session_author());
	advance_guard(command.guard);
	if (revert->nparts == 1)
		command.txn = read_part(revert);
	for (int64 i = 0; revert->nparts > 1 && i < revert->nparts; i++)
	{
		if (!stage_part(revert, part, command.guard))
			return NULL;
	}
	FAULT_POINT("revert_last");
	advance_guard(command.guard);
	part->last = true;
	return check_result(sql_try_lone_write(&command));
}

/*
 * After an error, or at the end of the session.  The next revert would have to
 * wait for this stage, and its keys take space.
 */
static void
discard_stage(int code, Datum sent)
{
	Etcdserverpb__TxnRequest no_changes = ETCDSERVERPB__TXN_REQUEST__INIT;
	Quorum__TxnPart part = QUORUM__TXN_PART__INIT;
	Quorum__Command command = command_of(&no_changes, &part);

	part.id = ((Quorum__TxnPart *) DatumGetPointer(sent))->id;
	part.discard = true;
	command.internal = true;
	(void) member_execute_detached(&command);
}

static Quorum__Result *
try_with_gap(Revert *revert, int64 gap)
{
	Quorum__TxnPart part = QUORUM__TXN_PART__INIT;
	Quorum__Result *volatile result = NULL;

	part.id = member_new_lease_id();
	part.gap = Min(gap, STORE_MAX_STAGE_GAP);
	member_prepare_requests();
	PG_ENSURE_ERROR_CLEANUP(discard_stage, PointerGetDatum(&part));
	{
		result = send_parts(revert, &part);
	}
	PG_END_ENSURE_ERROR_CLEANUP(discard_stage, PointerGetDatum(&part));
	return result;
}

static int64
send_changes(Revert *revert, int64 gap)
{
	Quorum__Result *result;

	while ((result = try_with_gap(revert, gap)) == NULL)
	{
		if (gap >= STORE_MAX_STAGE_GAP)
			refuse_changed();
		gap *= GAP_GROWTH;
	}
	return result->revision;
}

/* ---------- the function ---------- */

/* Returns the present revision */
static int64
require_cluster(void)
{
	Relation	store = sql_begin_read(true);
	Quorum__StoreMeta *meta = store_read_meta(store);

	sql_end_read(store);
	if (meta->format < STAGE_CLUSTER_VERSION)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errreason("version_mismatch"),
				 errmsg("a prefix cannot be reverted until all members are upgraded"),
				 errdetail("The cluster version is %u.", meta->format)));
	return meta->revision;
}

/* revert(prefix, revision, source, as_of): NULL if nothing differs */
SQL_FUNCTION(quorum_revert)
{
	Revert		revert = {.context = CurrentMemoryContext};
	int64		began_at;
	int64		revision = 0;
	Diff		diff;

	sql_require_writable("revert");
	if (sql_call_mode(fcinfo) != WRITE_LONE)
		ereport(ERROR,
				(errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				 errreason("in_transaction"),
				 errmsg("quorum.revert() must be a transaction by itself"),
				 errdetail("No rollback could undo it."),
				 errhint("Call it outside of a transaction block, as all that its statement does.")));
	diff = diff_of_arguments(fcinfo);
	began_at = require_cluster();

	revert.revision = diff.revision;
	revert.parts = BufFileCreateTemp(false);
	revert.part_context = AllocSetContextCreate(CurrentMemoryContext, "quorum revert",
												ALLOCSET_DEFAULT_SIZES);
	diff_run(&diff, add_change, &revert);
	if (revert.nops > 0)
	{
		save_part(&revert);
		revision = send_changes(&revert,
								LEAST_GAP + GAP_FACTOR * (require_cluster() - began_at));
	}
	BufFileClose(revert.parts);
	if (revision == 0)
		PG_RETURN_NULL();
	PG_RETURN_INT64(revision);
}
