/*-------------------------------------------------------------------------
 *
 * keys_modify.c
 *	  INSERT, UPDATE, DELETE and COPY on quorum.keys.
 *
 * PostgreSQL expects the result for a row before it passes the next one.  But
 * the revision, and which rows are changed, are known only at the end.  So this
 * file takes the place of the ModifyTable node.  It runs the node to its end
 * and sends the changes, until there is no conflict.  Only then does it queue
 * AFTER triggers and compute RETURNING.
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
#include "commands/trigger.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "optimizer/appendinfo.h"
#include "optimizer/optimizer.h"
#include "parser/parse_relation.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "util/bytes.h"
#include "member/admission/seats.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/commit/guarded.h"
#include "sql/keys/keys_modify.h"

#include "sql/commit/pending.h"
#include "store/command.h"
#include "util/compat.h"
#include "util/reason.h"

/* ----------------------------------------------------------------
 *	Attempts
 * ----------------------------------------------------------------
 */

/* Run the node without RETURNING, and without the AFTER triggers of rows */
static void
collect_changes(KeysModify *modify)
{
	ResultRelInfo *target = modify->target;
	ProjectionInfo *returning = target->ri_projectReturning;
	TriggerDesc *triggers = target->ri_TrigDesc;
	TriggerDesc all = {0};

	if (triggers != NULL)
	{
		all = *triggers;
		triggers->trig_insert_after_row = false;
		triggers->trig_update_after_row = false;
		triggers->trig_delete_after_row = false;
	}
	target->ri_projectReturning = NULL;
	(void) modify->run_node(&modify->node->ps);
	keys_upsert_flush(modify);
	target->ri_projectReturning = returning;
	if (triggers != NULL)
		*triggers = all;
}

/* A scan that begins after the write must not see it */
static void
finish_reading(KeysModify *modify, KeysSnapshot *snapshot)
{
	for (int i = 0; i < list_length(snapshot->scans); i++)
		keys_guard_stop(list_nth(snapshot->scans, i));
	keys_snapshot_repeat(snapshot);
	if (snapshot->scans != NIL && snapshot->revision == 0 &&
		modify->changes != NIL)
	{
		MemoryContext old = MemoryContextSwitchTo(modify->context);
		ProtobufCBinaryData key =
			((KeysChange *) linitial(modify->changes))->kv.key;

		(void) keys_look_up(snapshot, modify->old_slot->tts_tupleDescriptor,
							&key, 1);
		MemoryContextSwitchTo(old);
	}
}

/* A transaction that has found a key missing must be told to run again */
static void
check_duplicate_was_seen(KeysModify *modify, ProtobufCBinaryData key)
{
	TupleDesc	desc = modify->old_slot->tts_tupleDescriptor;
	HeapTuple	row;
	int64		revision;
	bool		isnull;

	if (!IsolationIsSerializable() || !modify->follows_reads)
		return;
	row = keys_newest_row(keys_snapshot_of(modify->node->ps.state), desc, key,
						  &revision);
	if (row != NULL)
		revision = DatumGetInt64(heap_getattr(row, KEYS_MOD_REVISION, desc,
											  &isnull));
	if (reads_miss_change(prefix_add(modify->prefix, key), revision))
		keys_raise_changed();
}

static void
raise_conflict(KeysModify *modify, const KeysConflict *conflict)
{
	Etcdserverpb__TxnRequest nothing = ETCDSERVERPB__TXN_REQUEST__INIT;

	/* a proxy's member does not see the abort, and would keep the row locks */
	(void) keys_write(modify, &nothing, NIL, false);
	if (conflict->duplicate != NULL)
	{
		check_duplicate_was_seen(modify, conflict->duplicate->kv.key);
		keys_raise_duplicate(modify, conflict->duplicate);
	}
	if (conflict->with_reads)
		sql_raise(STORE_GUARD_FAILED, 0, 0);
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errreason("keys_changed"),
			 errmsg("could not serialize access due to concurrent update"),
			 errdetail("A key has changed since the statement read it.  The statement has written nothing."),
			 errhint("Run the statement again.")));
}

/*
 * Would the next attempt have the same conflict?  A rename gets a second one,
 * since its row may have gone.  *taken is the new key that has failed last.
 */
static bool
is_final(const KeysModify *modify, const KeysConflict *conflict,
		 ProtobufCBinaryData *taken)
{
	const KeysChange *duplicate = conflict->duplicate;

	if (duplicate == NULL)
		return conflict->with_reads && modify->follows_reads;
	if (duplicate->command == CMD_INSERT ||
		bytes_same(duplicate->kv.key, *taken))
		return true;
	*taken = bytes_copy(duplicate->kv.key.data, duplicate->kv.key.len);
	return false;
}

/* Can the transaction see the old rows otherwise than through the target? */
static bool
has_other_reads(const KeysModify *modify, const KeysSnapshot *snapshot)
{
	return modify->follows_reads || read_set.nreads != modify->nreads ||
		list_length(snapshot->scans) > (modify->node->operation != CMD_INSERT);
}

/* An AFTER trigger can still fail, and COPY has no plan */
static WriteMode
mode_of_change(const KeysModify *modify)
{
	const TriggerDesc *triggers = modify->target->ri_TrigDesc;

	if (triggers != NULL &&
		(triggers->trig_insert_after_row || triggers->trig_update_after_row ||
		 triggers->trig_delete_after_row ||
		 triggers->trig_insert_after_statement ||
		 triggers->trig_update_after_statement ||
		 triggers->trig_delete_after_statement))
		return sql_write_mode(NULL);
	return sql_write_mode((Node *) modify->node->ps.plan);
}

/*
 * Send the collected changes.  After a conflict, collect them again.  By then
 * the unchanged rows are locked, and only clients that ignore row locks can have
 * changed them.  These must not make a statement fail that writes other rows.
 */
static void
write_changes(KeysModify *modify, KeysSnapshot *snapshot, KeysRepeat *repeat)
{
	ProtobufCBinaryData taken = bytes_of("", 0);
	int64		left_us = (int64) setting_request_timeout * 1000;

	for (bool is_first = true;; is_first = false)
	{
		bool		repeatable = keys_repeat_is_possible(repeat);
		bool		may_fail = repeatable || IsolationUsesXactSnapshot();
		KeysConflict conflict;
		ClockTime	began;

		modify->mode = mode_of_change(modify);
		if (keys_send_changes(modify,
							  repeatable && !has_other_reads(modify, snapshot),
							  is_first && may_fail, &conflict))
			return;
		if (!repeatable || left_us <= 0 || is_final(modify, &conflict, &taken))
			raise_conflict(modify, &conflict);
		began = clock_now();
		keys_repeat(repeat);
		keys_begin_attempt(modify);
		collect_changes(modify);
		finish_reading(modify, snapshot);
		left_us -= clock_now() - began;
	}
}

/* write_changes(), with the reads of the statement as conditions */
static void
write_guarded(KeysModify *modify, KeysRepeat *repeat)
{
	KeysSnapshot *snapshot = keys_snapshot_of(modify->node->ps.state);
	bool		pending;

	finish_reading(modify, snapshot);
	if (modify->changes != NIL || modify->unchanged != NIL)
		write_changes(modify, snapshot, repeat);
	pending = modify->changes != NIL && modify->mode == WRITE_PENDING;
	reads_end_statement(pending);

	/* an insertion has seen the newest state, even if it is undone */
	if (pending && IsolationUsesXactSnapshot())
		reads_check_at_commit();

	/* it may have found no row because a locked one was deleted */
	if (modify->changes == NIL && modify->follows_reads &&
		!IsolationUsesXactSnapshot())
	{
		if (proxy_is_on())
			proxy_check_reads();
		else
			guarded_check();
	}
}

typedef struct Attempt
{
	KeysModify *modify;
	KeysRepeat *repeat;
} Attempt;

static void
write_on_member(void *arg)
{
	const Attempt *attempt = arg;
	const List *changes = attempt->modify->changes;

	if (changes != NIL)
		timed_call_note_key(((const KeysChange *) linitial(changes))->kv.key);
	write_guarded(attempt->modify, attempt->repeat);
}

/* A handler of 40001 may run the statement again, which then reads anew */
static void
end_changes(KeysModify *modify, KeysRepeat *repeat)
{
	volatile int depth = list_length(read_set.statements);

	modify->ended = true;
	PG_TRY();
	{
		if (proxy_is_on())
			write_guarded(modify, repeat);
		else
			timed_call_run("a change of quorum.keys", write_on_member,
						   &(Attempt) {modify, repeat});
	}
	PG_CATCH();
	{
		if (geterrcode() == ERRCODE_T_R_SERIALIZATION_FAILURE)
			reads_note_conflict(depth);
		PG_RE_THROW();
	}
	PG_END_TRY();
	reads_note_success();
}

/* ----------------------------------------------------------------
 *	The node
 * ----------------------------------------------------------------
 */

static void
keep_origins(KeysModify *modify)
{
	EState	   *estate = modify->node->ps.state;
	PlanState  *plan = outerPlanState(modify->node);
	bool		upserts = modify->on_conflict == ONCONFLICT_UPDATE;
	TupleDesc	desc = upserts ? modify->old_slot->tts_tupleDescriptor :
		ExecGetResultType(plan);

	modify->origins = tuplestore_begin_heap(false, false, work_mem);
	modify->stored_slot = ExecInitExtraTupleSlot(estate, desc,
												 &TTSOpsMinimalTuple);
	/* expressions are compiled for the kind of slot that the plan returns */
	modify->plan_slot = upserts ? modify->old_slot :
		ExecInitExtraTupleSlot(estate, desc, ExecGetResultSlotOps(plan, NULL));
}

/* The next row that was changed, before and after; one of them can be NULL */
static bool
next_changed_row(KeysModify *modify, TupleTableSlot **old, TupleTableSlot **new)
{
	const KeysChange *change;
	MemoryContext context;

	do
	{
		if (modify->next_row == list_length(modify->rows))
			return false;
		change = list_nth(modify->rows, modify->next_row++);
	} while (change->skipped);
	if (change->command != CMD_INSERT)
	{
		(void) tuplestore_gettupleslot(modify->origins, true, false,
									   modify->stored_slot);
		ExecCopySlot(modify->plan_slot, modify->stored_slot);
	}
	MemoryContextReset(modify->row_context);
	context = MemoryContextSwitchTo(modify->row_context);
	*old = change->command == CMD_INSERT ? NULL :
		keys_old_row(modify, modify->plan_slot);
	*new = change->command == CMD_DELETE ? NULL : keys_new_row(modify, change);
	MemoryContextSwitchTo(context);
	return true;
}

static void
queue_after_triggers(KeysModify *modify)
{
	EState	   *estate = modify->node->ps.state;
	CmdType		command = modify->node->operation;
	ResultRelInfo *target = modify->target;
	TupleTableSlot *old;
	TupleTableSlot *new;

	while (next_changed_row(modify, &old, &new))
	{
		MemoryContext context = MemoryContextSwitchTo(modify->row_context);
		HeapTuple	tuple = old != NULL ? ExecCopySlotHeapTuple(old) : NULL;

		MemoryContextSwitchTo(context);
		if (old == NULL)
			ExecARInsertTriggers(estate, target, new, NIL, NULL);
		else if (new == NULL)
			ExecARDeleteTriggers(estate, target, NULL, tuple, NULL, false);
		else
			ExecARUpdateTriggers(estate, target, NULL, NULL, NULL, tuple, new,
								 NIL, NULL, false);
	}
	modify->next_row = 0;
	tuplestore_rescan(modify->origins);

	/* these cancel the events that the node has queued before the rows' */
	if (command == CMD_UPDATE || modify->on_conflict == ONCONFLICT_UPDATE)
		ExecASUpdateTriggers(estate, target, NULL);
	if (command == CMD_INSERT)
		ExecASInsertTriggers(estate, target, NULL);
	if (command == CMD_DELETE)
		ExecASDeleteTriggers(estate, target, NULL);
}

static void
change_rows(KeysModify *modify)
{
	ResultRelInfo *target = modify->target;
	KeysRepeat *repeat = keys_repeat_begin(modify->node, modify->nreads);
	uint64		count = 0;

	if (target->ri_projectReturning != NULL || target->ri_TrigDesc != NULL)
		keep_origins(modify);
	collect_changes(modify);
	end_changes(modify, repeat);
	modify->run_node = NULL;
	for (int i = 0; i < list_length(modify->rows); i++)
		count += !((KeysChange *) list_nth(modify->rows, i))->skipped;
	if (modify->node->canSetTag)
		modify->node->ps.state->es_processed = count;
	if (target->ri_TrigDesc != NULL)
		queue_after_triggers(modify);
}

/* In the place of ExecModifyTable() */
static TupleTableSlot *
run_statement(PlanState *state)
{
	ResultRelInfo *target = castNode(ModifyTableState, state)->resultRelInfo;
	KeysModify *modify = target->ri_FdwState;
	ExprContext *econtext;
	TupleTableSlot *old;
	TupleTableSlot *new;

	if (modify->run_node != NULL)
		change_rows(modify);
	if (target->ri_projectReturning == NULL ||
		!next_changed_row(modify, &old, &new))
		return NULL;
	econtext = target->ri_projectReturning->pi_exprContext;
	ResetExprContext(econtext);
	econtext->ecxt_outertuple = modify->plan_slot;
	econtext->ecxt_scantuple = new != NULL ? new : old;
	pgq_set_old_and_new(target, old, new);
	return ExecProject(target->ri_projectReturning);
}

/* ----------------------------------------------------------------
 *	PostgreSQL's callbacks
 * ----------------------------------------------------------------
 */

void
keys_refuse(const char *what, const char *hint)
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
	TupleDesc	desc = RelationGetDescr(target->ri_RelationDesc);

	keys_require_table(RelationGetRelid(target->ri_RelationDesc));
	if (node->mt_nrels != 1 || target != node->rootResultRelInfo)
		keys_refuse("changes through a parent table",
					"Name quorum.keys itself, with ONLY if it has children.");
	modify->node = node;
	modify->target = target;
	modify->prefix = prefix_current();
	modify->context = AllocSetContextCreate(CurrentMemoryContext,
											"quorum.keys attempt",
											ALLOCSET_DEFAULT_SIZES);
	modify->row_context = AllocSetContextCreate(CurrentMemoryContext,
												"quorum.keys row",
												ALLOCSET_DEFAULT_SIZES);
	modify->format = palloc0(sizeof(KeysScan));
	memset(modify->format->needed, true, sizeof(modify->format->needed));
	if (proxy_is_on())
		keys_set_encoding(modify->format);
	modify->new_slot = ExecInitExtraTupleSlot(estate, desc, &TTSOpsVirtual);
	modify->old_slot = ExecInitExtraTupleSlot(estate, desc, &TTSOpsVirtual);
	keys_begin_attempt(modify);
	keys_wrap_triggers(modify);
	keys_track_unwritten(modify);
	target->ri_FdwState = modify;
	modify->follows_reads = reads_exist(READ_FOR_KEYS);
	reads_begin_statement();
	modify->nreads = read_set.nreads;
}

static void
end_copy(EState *estate, ResultRelInfo *target)
{
	KeysModify *modify = target->ri_FdwState;

	if (!modify->ended)
		end_changes(modify, NULL);
}

/*
 * COPY fires AFTER triggers before it calls end_copy(), but they should see its
 * rows.  An immediate write waits all the same, so that a trigger which fails
 * still prevents it.
 */
void
keys_prepare_after_trigger(KeysModify *modify)
{
	if (!modify->ended && sql_write_mode(NULL) == WRITE_PENDING)
		end_changes(modify, NULL);
}

/* The columns that the node itself reads, and not the plan below it */
static Bitmapset *
columns_of_node(const ModifyTable *plan, Index relid)
{
	Bitmapset  *columns = NULL;

	pull_varattnos((Node *) plan->returningLists, relid, &columns);
	pull_varattnos((Node *) plan->withCheckOptionLists, relid, &columns);
	pull_varattnos((Node *) plan->onConflictSet, relid, &columns);
	pull_varattnos(plan->onConflictWhere, relid, &columns);
	return columns;
}

/* Triggers and constraints can read any column of a row */
static bool
has_triggers_or_checks(const ResultRelInfo *target)
{
	const TupleConstr *constraints =
		RelationGetDescr(target->ri_RelationDesc)->constr;

	return target->ri_TrigDesc != NULL ||
		(constraints != NULL && constraints->num_check > 0);
}

static bool
reads_only_keys(const ResultRelInfo *target, EState *estate)
{
	RangeTblEntry *entry = exec_rt_fetch(target->ri_RangeTableIndex, estate);
	Bitmapset  *keys = bms_make_singleton(KEYS_COLUMN_BIT(KEYS_KEY));

	return bms_is_subset(pgq_selected_columns(estate, entry),
						 bms_add_member(keys, KEYS_COLUMN_BIT(KEYS_KEY_BYTES)));
}

static void
begin_modify(ModifyTableState *node, ResultRelInfo *target, List *private,
			 int index, int eflags)
{
	EState	   *estate = node->ps.state;
	KeysSnapshot *snapshot;
	KeysModify *modify;
	Bitmapset  *columns;

	/* the recheck of a row initializes all of WITH again, but does not run it */
	if ((eflags & EXEC_FLAG_EXPLAIN_ONLY) || estate->es_epq_active != NULL)
		return;
	snapshot = keys_snapshot_of(estate);
	if (snapshot->for_change)
		keys_refuse("several changes in one statement",
					"Use quorum.txn(), or several statements in one transaction.");
	snapshot->for_change = true;
	columns = columns_of_node((ModifyTable *) node->ps.plan,
							  target->ri_RangeTableIndex);
	keys_check_system_columns(columns);

	begin_changes(node, target);
	modify = target->ri_FdwState;
	modify->uses_ctid =
		bms_is_member(KEYS_COLUMN_BIT(SelfItemPointerAttributeNumber), columns);
	modify->assigned = ExecGetUpdatedCols(target, estate);
	modify->computed = private;
	modify->blind = !has_triggers_or_checks(target) &&
		reads_only_keys(target, estate);
	modify->on_conflict = ((ModifyTable *) node->ps.plan)->onConflictAction;
	if (modify->on_conflict == ONCONFLICT_UPDATE &&
		target->ri_TrigDesc != NULL &&
		target->ri_TrigDesc->trig_update_before_row)
		keys_refuse("ON CONFLICT DO UPDATE together with a trigger BEFORE UPDATE FOR EACH ROW",
					"Use UPDATE and INSERT in one transaction.");
	modify->run_node = node->ps.ExecProcNode;
	node->ps.ExecProcNode = run_statement;
}

static void
end_modify(EState *estate, ResultRelInfo *target)
{
	const KeysModify *modify = target->ri_FdwState;

	if (modify != NULL && modify->origins != NULL)
		tuplestore_end(modify->origins);
}

/* PostgreSQL checks the result against the option of a view, unless NULL */
static TupleTableSlot *
take_row(KeysModify *modify, CmdType command, TupleTableSlot *slot,
		 TupleTableSlot *plan_slot)
{
	MemoryContext context = MemoryContextSwitchTo(modify->row_context);
	TupleTableSlot *result = NULL;

	MemoryContextReset(modify->row_context);
	if (keys_upsert_is_needed(modify))
		keys_upsert_row(modify, slot);
	else
		result = keys_take_row(modify, command, slot, plan_slot);
	MemoryContextSwitchTo(context);
	if (modify->changes != NIL && !proxy_is_on())
	{
		const KeysChange *change = llast(modify->changes);

		seats_note_write(store_write_cost(change->kv.value.len));
	}
	return result;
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
	keys_refuse("TRUNCATE",
				"Use DELETE, or quorum.delete('', prefix => true).");
}

void
keys_add_modify_routines(FdwRoutine *routine)
{
	routine->AddForeignUpdateTargets = add_old_row;
	routine->PlanForeignModify = keys_plan_computed;
	routine->BeginForeignModify = begin_modify;
	routine->ExecForeignInsert = insert_row;
	routine->ExecForeignUpdate = update_row;
	routine->ExecForeignDelete = delete_row;
	routine->EndForeignModify = end_modify;
	routine->BeginForeignInsert = begin_changes;
	routine->EndForeignInsert = end_copy;
	routine->ExecForeignTruncate = refuse_truncate;
}
