/*-------------------------------------------------------------------------
 *
 * fence_view.c
 *	  The view quorum.fence, in which an INSERT calls assert_token().
 *
 * postgres_fdw calls no volatile function on its server, and dblink has another
 * transaction there.  Only by a relation can a token become a condition of the
 * transaction in which postgres_fdw changes keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/fence_view.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "commands/trigger.h"
#include "executor/spi.h"
#include "utils/rel.h"

#define FENCE_COLUMNS	2

static bool
is_fence_trigger(FunctionCallInfo fcinfo)
{
	const TriggerData *trigger = (const TriggerData *) fcinfo->context;
	TupleDesc	desc;

	if (!CALLED_AS_TRIGGER(fcinfo) ||
		!TRIGGER_FIRED_INSTEAD(trigger->tg_event) ||
		!TRIGGER_FIRED_BY_INSERT(trigger->tg_event))
		return false;
	desc = RelationGetDescr(trigger->tg_relation);
	return desc->natts == FENCE_COLUMNS && SPI_gettypeid(desc, 1) == TEXTOID &&
		SPI_gettypeid(desc, 2) == INT8OID;
}

/*
 * assert_inserted_token(): trigger instead of each inserted row.  The call is a
 * statement, so that the caller's privileges count, and a proxy passes it on.
 */
PG_FUNCTION_INFO_V1(quorum_assert_inserted_token);
Datum
quorum_assert_inserted_token(PG_FUNCTION_ARGS)
{
	const TriggerData *trigger = (const TriggerData *) fcinfo->context;
	Oid			types[FENCE_COLUMNS] = {TEXTOID, INT8OID};
	Datum		values[FENCE_COLUMNS];
	char		nulls[FENCE_COLUMNS];

	if (!is_fence_trigger(fcinfo))
		ereport(ERROR,
				(errcode(ERRCODE_E_R_I_E_TRIGGER_PROTOCOL_VIOLATED),
				 errmsg("function \"%s\" must be the trigger of view \"%s\"",
						"quorum.assert_inserted_token", "quorum.fence")));
	for (int i = 0; i < FENCE_COLUMNS; i++)
	{
		bool		isnull;

		values[i] = SPI_getbinval(trigger->tg_trigtuple,
								  RelationGetDescr(trigger->tg_relation), i + 1,
								  &isnull);
		nulls[i] = isnull ? 'n' : ' ';
	}
	if (SPI_connect() != SPI_OK_CONNECT ||
		SPI_execute_with_args("SELECT quorum.assert_token($1, $2)",
							  FENCE_COLUMNS, types, values, nulls, false,
							  0) != SPI_OK_SELECT ||
		SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not call quorum.assert_token()");
	return PointerGetDatum(trigger->tg_trigtuple);
}
