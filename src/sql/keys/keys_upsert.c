/*-------------------------------------------------------------------------
 *
 * keys_upsert.c
 *	  ON CONFLICT on quorum.keys.
 *
 * PostgreSQL plans the clause for a foreign table once its target is removed,
 * and prepares the expressions of DO UPDATE.  But it leaves each proposed row
 * to the table.  This file looks its key up, and inserts or updates it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_upsert.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "executor/executor.h"
#include "parser/parsetree.h"
#include "utils/memutils.h"

#include "sql/keys/keys_modify.h"
#include "util/bytes.h"
#include "util/reason.h"

/* Rows that are looked up together: a proxy takes a round trip for them */
#define PROPOSED_ROWS		64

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
	if (query->onConflict->action != ONCONFLICT_NOTHING &&
		query->onConflict->action != ONCONFLICT_UPDATE)
		keys_refuse("this action of ON CONFLICT", "Use DO NOTHING or DO UPDATE.");
	if (is_about_key(query->onConflict))
	{
		query->onConflict->arbiterElems = NIL;
		query->onConflict->arbiterWhere = NULL;
	}
}

/* The row of this key among those that were found, or NULL */
static TupleTableSlot *
existing_row(KeysModify *modify, const List *found, ProtobufCBinaryData key)
{
	TupleTableSlot *slot = modify->old_slot;

	for (int i = 0; i < list_length(found); i++)
	{
		ExecForceStoreHeapTuple(list_nth(found, i), slot, false);
		if (bytes_same(bytes_of_datum(slot->tts_values[KEYS_KEY_BYTES - 1]),
					   key))
			return slot;
	}
	return NULL;
}

/*
 * A view must show the row that is updated.  Only newer minor releases have
 * that kind of check, and a foreign table has no policies.
 */
static void
check_visible(KeysModify *modify, TupleTableSlot *existing)
{
	const List *options = modify->target->ri_WithCheckOptions;

	for (int i = 0; i < list_length(options); i++)
	{
		WCOKind		kind = list_nth_node(WithCheckOption, options, i)->kind;

		if (kind != WCO_VIEW_CHECK)
			ExecWithCheckOptions(kind, modify->target, existing,
								 modify->node->ps.state);
	}
}

/* Returns the row that is stored, or NULL */
static TupleTableSlot *
insert_or_update(KeysModify *modify, const KeysChange *proposed,
				 const List *found)
{
	const KeysChange *earlier = keys_find_change(modify, proposed->kv.key);
	ExprContext *econtext = modify->node->ps.ps_ExprContext;
	TupleTableSlot *excluded = keys_new_row(modify, proposed);
	TupleTableSlot *existing = existing_row(modify, found, proposed->kv.key);
	TupleTableSlot *updated;

	keys_check_constraints(modify, excluded);
	if (modify->on_conflict == ONCONFLICT_NOTHING && existing != NULL)
		keys_note_unchanged(modify, existing);
	if (modify->on_conflict == ONCONFLICT_NOTHING &&
		(existing != NULL || earlier != NULL))
		return NULL;
	if (earlier != NULL && earlier->put)
		ereport(ERROR,
				(errcode(ERRCODE_CARDINALITY_VIOLATION),
				 errreason("invalid_argument"),
				 errmsg("ON CONFLICT DO UPDATE command cannot affect row a second time"),
				 errhint("Ensure that no two rows of the statement have the same key.")));
	/* an earlier row may have renamed the key */
	if (existing == NULL || earlier != NULL)
		return keys_take_row(modify, CMD_INSERT, excluded, NULL);
	keys_set_system_columns(modify, existing);
	check_visible(modify, existing);
	ResetExprContext(econtext);
	econtext->ecxt_scantuple = existing;
	econtext->ecxt_innertuple = excluded;
	econtext->ecxt_outertuple = NULL;
	if (!ExecQual(modify->target->ri_onConflict->oc_WhereClause, econtext))
	{
		keys_note_unchanged(modify, existing);
		return NULL;
	}
	updated = ExecProject(modify->target->ri_onConflict->oc_ProjInfo);
	return keys_take_row(modify, CMD_UPDATE, updated, existing);
}

void
keys_upsert_flush(KeysModify *modify)
{
	EState	   *estate = modify->node->ps.state;
	int			n = list_length(modify->proposed);
	ProtobufCBinaryData keys[PROPOSED_ROWS];
	MemoryContext old;
	List	   *found;

	if (n == 0)
		return;
	old = MemoryContextSwitchTo(modify->proposed_context);
	for (int i = 0; i < n; i++)
		keys[i] = ((KeysChange *) list_nth(modify->proposed, i))->kv.key;
	keys_snapshot_repeat(keys_snapshot_of(estate));
	found = keys_look_up(keys_snapshot_of(estate),
						 modify->old_slot->tts_tupleDescriptor, keys, n);
	for (int i = 0; i < n; i++)
	{
		TupleTableSlot *row =
			insert_or_update(modify, list_nth(modify->proposed, i), found);

		if (row != NULL)
			ExecWithCheckOptions(WCO_VIEW_CHECK, modify->target, row, estate);
	}
	MemoryContextSwitchTo(old);
	MemoryContextDelete(modify->proposed_context);
	modify->proposed = NIL;
}

/* DO NOTHING is left to the store, unless a view must check only new rows */
bool
keys_upsert_is_needed(const KeysModify *modify)
{
	return modify->on_conflict == ONCONFLICT_UPDATE ||
		(modify->on_conflict == ONCONFLICT_NOTHING &&
		 modify->target->ri_WithCheckOptions != NIL);
}

void
keys_upsert_row(KeysModify *modify, TupleTableSlot *slot)
{
	Mvccpb__KeyValue kv = keys_kv_of_row(modify, slot, NULL);
	KeysChange *proposed;
	MemoryContext old;

	if (modify->proposed == NIL)
		modify->proposed_context =
			AllocSetContextCreate(modify->context, "quorum.keys upsert",
								  ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(modify->proposed_context);
	proposed = palloc0(sizeof(KeysChange));
	proposed->kv.key = bytes_copy(kv.key.data, kv.key.len);
	proposed->kv.value = bytes_copy(kv.value.data, kv.value.len);
	proposed->kv.lease = kv.lease;
	modify->proposed = lappend(modify->proposed, proposed);
	MemoryContextSwitchTo(old);
	if (list_length(modify->proposed) == PROPOSED_ROWS ||
		MemoryContextMemAllocated(modify->proposed_context,
								  false) > (Size) BATCH_BYTES)
		keys_upsert_flush(modify);
}
