/*-------------------------------------------------------------------------
 *
 * keys_triggers.c
 *	  Calls the triggers of quorum.keys as those of a table are called.
 *
 * For a foreign table, PostgreSQL passes rows without system columns, and fires
 * BEFORE triggers each time that a join finds a row.  No callback can mend that.
 * So a statement's cache of trigger functions gets one that does, and that then
 * calls the real one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_triggers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_proc.h"
#include "commands/trigger.h"
#include "optimizer/optimizer.h"
#include "utils/builtins.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "sql/keys/keys_modify.h"
#include "util/bytes.h"

typedef struct KeysTrigger
{
	KeysModify *modify;
	FmgrInfo	function;
} KeysTrigger;

static void
set_system_columns(HeapTuple tuple, Relation table)
{
	KeysRow		row;

	heap_deform_tuple(tuple, RelationGetDescr(table), row.values, row.isnull);
	tuple->t_self = keys_ctid(row.values);
	tuple->t_tableOid = RelationGetRelid(table);
}

/* Has the statement updated or deleted the old row of this call already? */
static bool
is_changed(KeysModify *modify, const TriggerData *call)
{
	bool		isnull;
	Datum		key = heap_getattr(call->tg_trigtuple, KEYS_KEY_BYTES,
								   RelationGetDescr(call->tg_relation),
								   &isnull);
	const KeysChange *change = keys_find_change(modify, bytes_of_datum(key));

	return change != NULL && change->old_version > 0;
}

static Datum
call_trigger(PG_FUNCTION_ARGS)
{
	KeysTrigger *trigger = fcinfo->flinfo->fn_extra;
	TriggerData *call = (TriggerData *) fcinfo->context;
	TriggerEvent event = call->tg_event;

	if (TRIGGER_FIRED_AFTER(event))
	{
		keys_prepare_after_trigger(trigger->modify);
		if (call->tg_trigtuple != NULL)
			set_system_columns(call->tg_trigtuple, call->tg_relation);
		if (call->tg_newtuple != NULL)
			set_system_columns(call->tg_newtuple, call->tg_relation);
	}
	else if (TRIGGER_FIRED_FOR_ROW(event) && !TRIGGER_FIRED_BY_INSERT(event))
	{
		if (is_changed(trigger->modify, call))
			return PointerGetDatum(NULL);
		set_system_columns(call->tg_trigtuple, call->tg_relation);
	}
	fcinfo->flinfo = &trigger->function;
	return FunctionCallInvoke(fcinfo);
}

/* WHEN is evaluated before call_trigger() has set any system column */
static bool
condition_reads_system_column(const Trigger *trigger)
{
	ListCell   *cell;

	if (trigger->tgqual == NULL)
		return false;
	foreach(cell, pull_var_clause(stringToNode(trigger->tgqual), 0))
	{
		if (lfirst_node(Var, cell)->varattno < 0)
			return true;
	}
	return false;
}

/* A function reads xmin and its like from the tuple, so only its text tells */
static bool
function_names_xmin(Oid function)
{
	Datum		pattern = CStringGetTextDatum("\\m(old|new)\\.[xc](min|max)\\M");
	HeapTuple	tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	bool		isnull;
	Datum		source;
	Datum		matches;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for function %u", function);
	source = SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_prosrc, &isnull);
	matches = DirectFunctionCall2Coll(texticregexeq, C_COLLATION_OID, source,
									  pattern);
	ReleaseSysCache(tuple);
	return DatumGetBool(matches);
}

static void
check_system_columns(const Trigger *trigger)
{
	if (trigger->tgenabled == TRIGGER_DISABLED)
		return;
	if (condition_reads_system_column(trigger) ||
		function_names_xmin(trigger->tgfoid))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("trigger \"%s\" of quorum.keys reads a system column that has no meaning there",
						trigger->tgname),
				 errhint("Use the columns key, mod_revision and version.")));
}

void
keys_wrap_triggers(KeysModify *modify)
{
	const TriggerDesc *triggers = modify->target->ri_TrigDesc;

	if (triggers == NULL)
		return;
	for (int i = 0; i < triggers->numtriggers; i++)
	{
		FmgrInfo   *cached = &modify->target->ri_TrigFunctions[i];
		KeysTrigger *trigger = palloc(sizeof(KeysTrigger));

		check_system_columns(&triggers->triggers[i]);
		trigger->modify = modify;
		fmgr_info(triggers->triggers[i].tgfoid, &trigger->function);
		*cached = trigger->function;
		cached->fn_addr = call_trigger;
		cached->fn_extra = trigger;
	}
}
