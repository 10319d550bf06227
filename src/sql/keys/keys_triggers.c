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
#include "commands/trigger.h"
#include "utils/rel.h"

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

		trigger->modify = modify;
		fmgr_info(triggers->triggers[i].tgfoid, &trigger->function);
		*cached = trigger->function;
		cached->fn_addr = call_trigger;
		cached->fn_extra = trigger;
	}
}
