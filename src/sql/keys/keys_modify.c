/*-------------------------------------------------------------------------
 *
 * keys_modify.c
 *	  INSERT, UPDATE, DELETE and COPY on quorum.keys.
 *
 * A statement collects its rows, and then sends one transaction.  A key that it
 * replaces must be unchanged then, and any other key must not exist.  What else
 * it has read is checked by guarded.c.
 *
 * PostgreSQL expects the result for a row before it passes the next one.  But
 * the revision, and which rows are skipped, are known only at the end.  So this
 * file takes the place of the ModifyTable node.  It runs the node to its end
 * without RETURNING, sends the transaction, and computes RETURNING afterwards.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_modify.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "executor/executor.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "optimizer/appendinfo.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "util/bytes.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "util/secret_hash.h"
#include "settings/prefix.h"
#include "sql/guarded.h"
#include "sql/keys/keys_modify.h"

#include "util/compat.h"
#include "util/reason.h"

/* What the statement does to one key */
typedef struct Change
{
	Mvccpb__KeyValue kv;		/* if it is put; the key is always set */
	bool		put;
	bool		skipped;		/* by ON CONFLICT DO NOTHING */
	/* the key as the statement has read it; the version is 0 if it has not */
	int64		old_version;
	int64		old_create_revision;
	int64		old_mod_revision;
	int64		old_lease;
} Change;

typedef struct ChangeEntry
{
	ProtobufCBinaryData key;
	Change	   *change;
} ChangeEntry;

typedef struct KeysModify
{
	ResultRelInfo *target;
	const Bitmapset *assigned;
	bool		skip_existing;
	bool		follows_reads;	/* that are conditions of it */
	ProtobufCBinaryData prefix; /* quorum.prefix when the statement began */
	KeysScan   *format;			/* for keys_set_row() */
	MemoryContext context;
	MemoryContext row_context;

	HTAB	   *by_key;			/* ChangeEntry */
	List	   *changes;
	Size		bytes;			/* of keys and values */
	TupleTableSlot *new_slot;

	ExecProcNodeMtd run_node;	/* NULL when it has run */
	int64		revision;		/* of the write; 0 if it is pending */

	/* for RETURNING: each row of the plan, and the change that it has made */
	Tuplestorestate *plan_rows;
	List	   *row_changes;
	int			next_row;
	TupleTableSlot *stored_slot;
	TupleTableSlot *plan_slot;
	TupleTableSlot *old_slot;
} KeysModify;

/* ----------------------------------------------------------------
 *	Collecting
 * ----------------------------------------------------------------
 */

static uint32
hash_key(const void *key, Size size)
{
	const ProtobufCBinaryData *bytes = key;

	return secret_hash(bytes->data, bytes->len);
}

static int
match_key(const void *a, const void *b, Size size)
{
	return keys_compare(a, b);
}

static Change *
change_of(KeysModify *modify, ProtobufCBinaryData key)
{
	ChangeEntry *entry = hash_search(modify->by_key, &key, HASH_FIND, NULL);
	MemoryContext old;
	Change	   *change;

	if (entry != NULL)
		return entry->change;
	keys_check_count(list_length(modify->changes) + 1);
	if (key.len > STORE_MAX_KEY_BYTES)
		sql_raise(STORE_KEY_TOO_LARGE, 0, 0);

	old = MemoryContextSwitchTo(modify->context);
	change = palloc0(sizeof(Change));
	change->kv.key = bytes_copy(key.data, key.len);
	modify->changes = lappend(modify->changes, change);
	entry = hash_search(modify->by_key, &change->kv.key, HASH_ENTER, NULL);
	entry->change = change;
	MemoryContextSwitchTo(old);
	return change;
}

static void
store_row(TupleTableSlot *slot, const KeysRow *row)
{
	ExecClearTuple(slot);
	memcpy(slot->tts_values, row->values, sizeof(row->values));
	memcpy(slot->tts_isnull, row->isnull, sizeof(row->isnull));
	ExecStoreVirtualTuple(slot);
}

/* The row that a key has after a change, in the current memory context */
static TupleTableSlot *
new_row(KeysModify *modify, const Change *change)
{
	Mvccpb__KeyValue kv = change->kv;
	KeysRow		row;

	kv.version = change->old_version + 1;
	kv.mod_revision = modify->revision;
	kv.create_revision = change->old_version > 0 ?
		change->old_create_revision : modify->revision;
	keys_set_row(modify->format, &kv, &row);
	store_row(modify->new_slot, &row);
	return modify->new_slot;
}

/* The row that the scan of an UPDATE or DELETE has found */
static void
get_old_row(const KeysModify *modify, TupleTableSlot *plan_slot, KeysRow *row)
{
	HeapTupleData tuple = {0};
	bool		isnull;
	Datum		whole = ExecGetJunkAttribute(plan_slot,
											 modify->target->ri_RowIdAttNo,
											 &isnull);

	if (isnull)
		elog(ERROR, "wholerow is NULL");
	tuple.t_data = DatumGetHeapTupleHeader(whole);
	tuple.t_len = HeapTupleHeaderGetDatumLength(tuple.t_data);
	heap_deform_tuple(&tuple, RelationGetDescr(modify->target->ri_RelationDesc),
					  row->values, row->isnull);
}

/* Note that a row is replaced or deleted; NULL if a join has found it before */
static Change *
remove_row(KeysModify *modify, const KeysRow *old)
{
	const Datum *values = old->values;
	Change	   *change = change_of(modify,
								   bytes_of_datum(values[KEYS_KEY_BYTES - 1]));

	if (change->old_version > 0)
		return NULL;
	change->old_version = DatumGetInt64(values[KEYS_VERSION - 1]);
	change->old_create_revision = DatumGetInt64(values[KEYS_CREATE_REVISION - 1]);
	change->old_mod_revision = DatumGetInt64(values[KEYS_MOD_REVISION - 1]);
	change->old_lease = DatumGetInt64(values[KEYS_LEASE - 1]);
	return change;
}

static void
raise_duplicate(const KeysModify *modify, const Change *change)
{
	KeysRow		row;
	Datum		key;

	keys_set_row(modify->format, &change->kv, &row);
	key = row.values[KEYS_KEY - 1];
	ereport(ERROR,
			(errcode(ERRCODE_UNIQUE_VIOLATION),
			 errmsg("duplicate key value in quorum.keys"),
			 row.isnull[KEYS_KEY - 1] ?
			 errdetail("Key (key_bytes)=(%s) already exists.",
					   DatumGetCString(DirectFunctionCall1(byteaout, key))) :
			 errdetail("Key (key)=(%s) already exists.",
					   TextDatumGetCString(key)),
			 errtable(modify->target->ri_RelationDesc)));
}

/* Note that a row is stored; NULL if it is skipped */
static Change *
put_row(KeysModify *modify, TupleTableSlot *slot, const KeysRow *old)
{
	KeysRow		row;
	KeysAssignment assignment = {modify->target->ri_RelationDesc, &row, old,
	modify->assigned, GetDatabaseEncoding()};
	Mvccpb__KeyValue kv;
	Change	   *change;

	slot_getallattrs(slot);
	memcpy(row.values, slot->tts_values, sizeof(row.values));
	memcpy(row.isnull, slot->tts_isnull, sizeof(row.isnull));
	if (modify->format->converts)
		assignment.encoding = modify->format->member_encoding;
	keys_from_columns(&assignment, &kv);

	change = change_of(modify, kv.key);
	if (change->put && modify->skip_existing)
		return NULL;
	if (change->put)
		raise_duplicate(modify, change);
	/* a proxy does not know the limit of its member */
	modify->bytes += kv.key.len + kv.value.len;
	if (modify->bytes > (Size) setting_max_request_bytes && !proxy_is_on())
		sql_raise(STORE_REQUEST_TOO_LARGE, 0, 0);
	change->put = true;
	change->kv.value = bytes_copy_in(modify->context, kv.value);
	change->kv.lease = kv.lease;
	return change;
}

/* Take a row of a statement.  A callback returns the result; NULL skips it. */
static TupleTableSlot *
take_row(KeysModify *modify, CmdType command, TupleTableSlot *slot,
		 TupleTableSlot *plan_slot)
{
	MemoryContext context = MemoryContextSwitchTo(modify->row_context);
	Change	   *change;
	KeysRow		old;

	MemoryContextReset(modify->row_context);
	if (command == CMD_INSERT)
		change = put_row(modify, slot, NULL);
	else
	{
		get_old_row(modify, plan_slot, &old);
		change = remove_row(modify, &old);
		if (change != NULL && command == CMD_UPDATE)
			change = put_row(modify, slot, &old);
	}
	/* for triggers, and the check option of a view */
	if (change != NULL && command != CMD_DELETE)
		slot = new_row(modify, change);
	if (change != NULL && modify->plan_rows != NULL)
	{
		MemoryContextSwitchTo(modify->context);
		tuplestore_puttupleslot(modify->plan_rows, plan_slot);
		modify->row_changes = lappend(modify->row_changes, change);
	}
	MemoryContextSwitchTo(context);
	return change != NULL ? slot : NULL;
}

/* ----------------------------------------------------------------
 *	Sending
 * ----------------------------------------------------------------
 */

/* A key that this transaction has written has no revision yet, but a version */
static Etcdserverpb__Compare *
condition_for(const Change *change)
{
	Etcdserverpb__Compare *compare = palloc(sizeof(*compare));

	etcdserverpb__compare__init(compare);
	compare->key = change->kv.key;
	if (change->old_version == 0)
		sql_compare_number(compare,
						   ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE, 0);
	else if (change->old_mod_revision == 0)
		sql_compare_number(compare,
						   ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION,
						   change->old_version);
	else
		sql_compare_number(compare, ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD,
						   change->old_mod_revision);
	return compare;
}

static Etcdserverpb__RequestOp *
operation_for(const Change *change)
{
	Etcdserverpb__RequestOp *op = palloc(sizeof(*op));
	Etcdserverpb__PutRequest *put;

	etcdserverpb__request_op__init(op);
	if (!change->put)
	{
		op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
		op->request_delete_range = palloc(sizeof(*op->request_delete_range));
		etcdserverpb__delete_range_request__init(op->request_delete_range);
		op->request_delete_range->key = change->kv.key;
		return op;
	}
	op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op->request_put = put = palloc(sizeof(*put));
	etcdserverpb__put_request__init(put);
	put->key = change->kv.key;
	put->value = change->kv.value;
	/* the lease of a lock can be kept, but not named */
	if (change->kv.lease < 0 && change->kv.lease == change->old_lease)
		put->ignore_lease = true;
	else
		put->lease = change->kv.lease;
	return op;
}

static void
raise_conflict(const KeysModify *modify,
			   const Etcdserverpb__TxnResponse *response)
{
	size_t		next = 0;

	for (int i = 0; i < list_length(modify->changes); i++)
	{
		const Change *change = list_nth(modify->changes, i);

		if (change->old_version == 0 && next < response->n_responses &&
			response->responses[next++]->response_range->count > 0)
			raise_duplicate(modify, change);
	}
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errreason("keys_changed"),
			 errmsg("could not serialize access due to concurrent update"),
			 errdetail("A key has changed since the statement read it.  The statement has written nothing."),
			 errhint("Run the statement again.")));
}

/* Returns the number of keys that were skipped */
static int
send_changes(KeysModify *modify)
{
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	int			n = list_length(modify->changes);
	int			skipped = 0;
	Quorum__Result *result;
	MemoryContext old;

	if (n == 0)
		return 0;
	old = MemoryContextSwitchTo(modify->row_context);
	prefix_require_same(modify->prefix);
	txn.n_compare = txn.n_success = n;
	txn.compare = palloc(n * sizeof(void *));
	txn.success = palloc(n * sizeof(void *));
	for (int i = 0; i < n; i++)
	{
		txn.compare[i] = condition_for(list_nth(modify->changes, i));
		txn.success[i] = operation_for(list_nth(modify->changes, i));
	}
	result = keys_write(modify->target->ri_RelationDesc, &txn,
						modify->skip_existing);
	if (!result->txn->succeeded)
		raise_conflict(modify, result->txn);
	modify->revision = result->revision;
	for (int i = 0; i < n && modify->skip_existing; i++)
	{
		Change	   *change = list_nth(modify->changes, i);

		change->skipped = !result->txn->responses[i]->response_txn->succeeded;
		skipped += change->skipped;
	}
	MemoryContextSwitchTo(old);
	return skipped;
}

/* send_changes(), with the reads of the statement as conditions */
static int
send_guarded(KeysModify *modify, EState *estate)
{
	const KeysSnapshot *snapshot = keys_snapshot_of(estate);
	bool		pending = modify->changes != NIL &&
		setting_commit_mode == COMMIT_ON_COMMIT;
	int			skipped;

	for (int i = 0; i < list_length(snapshot->scans); i++)
		keys_guard_stop(list_nth(snapshot->scans, i));
	skipped = send_changes(modify);
	reads_end_statement(pending);

	/* it has seen a later state than the snapshot, even if it is undone */
	if (pending && IsolationUsesXactSnapshot())
		reads_check_at_commit();

	/* it may have found no row because a locked one was deleted */
	if (modify->changes == NIL && modify->follows_reads)
	{
		if (proxy_is_on())
			proxy_check_reads();
		else
			guarded_check();
		reads_release_snapshot();
		reads_keep_snapshot(snapshot->revision);
	}
	return skipped;
}

/* A handler of 40001 may run the statement again, which then reads anew */
static int
end_changes(KeysModify *modify, EState *estate)
{
	volatile int depth = list_length(read_set.statements);
	volatile int skipped = 0;

	PG_TRY();
	{
		skipped = send_guarded(modify, estate);
	}
	PG_CATCH();
	{
		if (geterrcode() == ERRCODE_T_R_SERIALIZATION_FAILURE)
			reads_note_conflict(depth);
		PG_RE_THROW();
	}
	PG_END_TRY();
	reads_note_success();
	return skipped;
}

/* ----------------------------------------------------------------
 *	The node
 * ----------------------------------------------------------------
 */

static void
prepare_returning(KeysModify *modify, ModifyTableState *node)
{
	EState	   *estate = node->ps.state;
	PlanState  *plan = outerPlanState(node);
	TupleDesc	desc = ExecGetResultType(plan);

	modify->plan_rows = tuplestore_begin_heap(false, false, work_mem);
	modify->stored_slot = ExecInitExtraTupleSlot(estate, desc,
												 &TTSOpsMinimalTuple);
	/* expressions are compiled for the kind of slot that the plan returns */
	modify->plan_slot = ExecInitExtraTupleSlot(estate, desc,
											   ExecGetResultSlotOps(plan, NULL));
	modify->old_slot = ExecInitExtraTupleSlot(estate,
											  modify->new_slot->tts_tupleDescriptor,
											  &TTSOpsVirtual);
}

/* Compute RETURNING for the row in stored_slot */
static TupleTableSlot *
compute_returning(KeysModify *modify, CmdType command, const Change *change)
{
	ProjectionInfo *returning = modify->target->ri_projectReturning;
	ExprContext *econtext = returning->pi_exprContext;
	TupleTableSlot *new_slot = NULL;
	TupleTableSlot *old_slot = NULL;
	MemoryContext context;
	KeysRow		old;

	ResetExprContext(econtext);
	econtext->ecxt_outertuple = ExecCopySlot(modify->plan_slot,
											 modify->stored_slot);
	context = MemoryContextSwitchTo(econtext->ecxt_per_tuple_memory);
	if (command != CMD_INSERT)
	{
		get_old_row(modify, modify->plan_slot, &old);
		store_row(old_slot = modify->old_slot, &old);
	}
	if (command != CMD_DELETE)
		new_slot = new_row(modify, change);
	MemoryContextSwitchTo(context);
	econtext->ecxt_scantuple = new_slot != NULL ? new_slot : old_slot;
	econtext->ecxt_scantuple->tts_tableOid =
		RelationGetRelid(modify->target->ri_RelationDesc);
	pgq_set_old_and_new(modify->target, old_slot, new_slot);
	return ExecProject(returning);
}

/* In the place of ExecModifyTable() */
static TupleTableSlot *
run_statement(PlanState *state)
{
	ModifyTableState *node = castNode(ModifyTableState, state);
	ResultRelInfo *target = node->resultRelInfo;
	KeysModify *modify = target->ri_FdwState;

	if (modify->run_node != NULL)
	{
		ProjectionInfo *returning = target->ri_projectReturning;
		int			skipped;

		if (returning != NULL)
			prepare_returning(modify, node);
		target->ri_projectReturning = NULL;
		(void) modify->run_node(state);
		target->ri_projectReturning = returning;
		modify->run_node = NULL;
		skipped = end_changes(modify, state->state);
		if (node->canSetTag)
			state->state->es_processed -= skipped;
	}
	while (modify->next_row < list_length(modify->row_changes))
	{
		const Change *change = list_nth(modify->row_changes, modify->next_row++);

		(void) tuplestore_gettupleslot(modify->plan_rows, true, false,
									   modify->stored_slot);
		if (!change->skipped)
			return compute_returning(modify, node->operation, change);
	}
	return NULL;
}

/* ----------------------------------------------------------------
 *	PostgreSQL's callbacks
 * ----------------------------------------------------------------
 */

static void
refuse(const char *what, const char *hint)
{
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("quorum.keys does not support %s", what),
			 errhint("%s", hint)));
}

/* PostgreSQL passes the old row only for UPDATE */
static void
add_old_row(PlannerInfo *root, Index relid, RangeTblEntry *entry,
			Relation table)
{
	if (root->parse->commandType == CMD_DELETE)
		add_row_identity_var(root,
							 makeVar((int) relid, InvalidAttrNumber, RECORDOID,
									 -1, InvalidOid, 0),
							 relid, "wholerow");
}

/* BeginForeignInsert, which COPY calls */
static void
begin_changes(ModifyTableState *node, ResultRelInfo *target)
{
	EState	   *estate = node->ps.state;
	KeysModify *modify = palloc0(sizeof(KeysModify));
	HASHCTL		control = {0};

	keys_require_table(RelationGetRelid(target->ri_RelationDesc));
	if (node->mt_nrels != 1 || target != node->rootResultRelInfo)
		refuse("changes through a parent table", "Name quorum.keys itself.");
	modify->target = target;
	modify->prefix = prefix_current();
	modify->context = CurrentMemoryContext;
	modify->row_context = AllocSetContextCreate(CurrentMemoryContext,
												"quorum.keys row",
												ALLOCSET_DEFAULT_SIZES);
	modify->format = palloc0(sizeof(KeysScan));
	memset(modify->format->needed, true, sizeof(modify->format->needed));
	if (proxy_is_on())
		keys_set_encoding(modify->format);
	modify->new_slot =
		ExecInitExtraTupleSlot(estate, RelationGetDescr(target->ri_RelationDesc),
							   &TTSOpsVirtual);

	control.keysize = sizeof(ProtobufCBinaryData);
	control.entrysize = sizeof(ChangeEntry);
	control.hash = hash_key;
	control.match = match_key;
	control.hcxt = CurrentMemoryContext;
	modify->by_key = hash_create("quorum.keys changes", 16, &control,
								 HASH_ELEM | HASH_FUNCTION | HASH_COMPARE |
								 HASH_CONTEXT);
	target->ri_FdwState = modify;
	modify->follows_reads = reads_exist(READ_FOR_KEYS);
	reads_begin_statement();
}

static void
end_copy(EState *estate, ResultRelInfo *target)
{
	(void) end_changes(target->ri_FdwState, estate);
}

static void
begin_modify(ModifyTableState *node, ResultRelInfo *target, List *private,
			 int index, int eflags)
{
	EState	   *estate = node->ps.state;
	KeysSnapshot *snapshot;
	KeysModify *modify;

	/* the recheck of a row initializes all of WITH again, but does not run it */
	if ((eflags & EXEC_FLAG_EXPLAIN_ONLY) || estate->es_epq_active != NULL)
		return;
	snapshot = keys_snapshot_of(estate);
	if (snapshot->for_change)
		refuse("several changes in one statement",
			   "Use quorum.txn(), or several statements with SET LOCAL pg_quorum.commit_mode = on_commit.");
	snapshot->for_change = true;

	begin_changes(node, target);
	modify = target->ri_FdwState;
	modify->assigned = ExecGetUpdatedCols(target, estate);
	modify->skip_existing =
		((ModifyTable *) node->ps.plan)->onConflictAction == ONCONFLICT_NOTHING;
	if (modify->skip_existing && target->ri_TrigDesc != NULL &&
		target->ri_TrigDesc->trig_insert_after_row)
		refuse("ON CONFLICT together with a trigger AFTER INSERT FOR EACH ROW",
			   "Use quorum.put_if_absent().");
	modify->run_node = node->ps.ExecProcNode;
	node->ps.ExecProcNode = run_statement;
}

static void
end_modify(EState *estate, ResultRelInfo *target)
{
	const KeysModify *modify = target->ri_FdwState;

	if (modify != NULL && modify->plan_rows != NULL)
		tuplestore_end(modify->plan_rows);
}

static TupleTableSlot *
insert_row(EState *estate, ResultRelInfo *target, TupleTableSlot *slot,
		   TupleTableSlot *plan_slot)
{
	return take_row(target->ri_FdwState, CMD_INSERT, slot, plan_slot);
}

static TupleTableSlot *
update_row(EState *estate, ResultRelInfo *target, TupleTableSlot *slot,
		   TupleTableSlot *plan_slot)
{
	return take_row(target->ri_FdwState, CMD_UPDATE, slot, plan_slot);
}

static TupleTableSlot *
delete_row(EState *estate, ResultRelInfo *target, TupleTableSlot *slot,
		   TupleTableSlot *plan_slot)
{
	return take_row(target->ri_FdwState, CMD_DELETE, slot, plan_slot);
}

/* Tools truncate all tables that they know, and the store is not theirs alone */
static void
refuse_truncate(List *tables, DropBehavior behavior, bool restart)
{
	refuse("TRUNCATE", "Use DELETE, or quorum.delete('', prefix => true).");
}

void
keys_add_modify_routines(FdwRoutine *routine)
{
	routine->AddForeignUpdateTargets = add_old_row;
	routine->BeginForeignModify = begin_modify;
	routine->ExecForeignInsert = insert_row;
	routine->ExecForeignUpdate = update_row;
	routine->ExecForeignDelete = delete_row;
	routine->EndForeignModify = end_modify;
	routine->BeginForeignInsert = begin_changes;
	routine->EndForeignInsert = end_copy;
	routine->ExecForeignTruncate = refuse_truncate;
}

/* Is the target of ON CONFLICT the key? */
static bool
is_about_key(const OnConflictExpr *clause)
{
	const InferenceElem *element;
	const Var  *column;

	if (list_length(clause->arbiterElems) != 1)
		return false;
	element = linitial(clause->arbiterElems);
	column = (const Var *) element->expr;
	return IsA(column, Var) &&
		(column->varattno == KEYS_KEY || column->varattno == KEYS_KEY_BYTES);
}

/*
 * keys_prepare_on_conflict() -- see keys.h.
 */
void
keys_prepare_on_conflict(Query *query)
{
	if (!keys_is_table(rt_fetch(query->resultRelation, query->rtable)->relid))
		return;
	if (query->onConflict->action != ONCONFLICT_NOTHING)
		refuse("ON CONFLICT DO UPDATE",
			   "quorum.put() writes a key whether it exists or not.");
	if (is_about_key(query->onConflict))
	{
		query->onConflict->arbiterElems = NIL;
		query->onConflict->arbiterWhere = NULL;
	}
}
