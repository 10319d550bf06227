/*-------------------------------------------------------------------------
 *
 * publication.c
 *	  Logical replication of all tables: the extension's own are among them.
 *
 * PostgreSQL's logical replication takes the extension's tables for the
 * user's.  CREATE PUBLICATION ... FOR ALL TABLES publishes them, and there is
 * no way to exclude them.  But each instance has contents of its own in these
 * tables: the store, which Raft replicates, and the named watches.  So a
 * subscriber skips their rows, by a trigger that fires for replicated rows
 * only.  A subscriber without the extension does not have the tables at all,
 * which is an error there.  Therefore CREATE PUBLICATION says what it needs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/publication.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "commands/extension.h"
#include "commands/trigger.h"
#include "replication/logicalworker.h"

#include "sql/sql.h"

/*
 * skip_replicated_row(): trigger before each row.
 *
 * session_replication_role = replica makes the trigger fire in other sessions
 * too.  Their changes are made.
 */
PG_FUNCTION_INFO_V1(quorum_skip_replicated_row);
Datum
quorum_skip_replicated_row(PG_FUNCTION_ARGS)
{
	TriggerData *trigger = (TriggerData *) fcinfo->context;

	if (!CALLED_AS_TRIGGER(fcinfo))
		ereport(ERROR,
				(errcode(ERRCODE_E_R_I_E_TRIGGER_PROTOCOL_VIOLATED),
				 errmsg("function \"%s\" was not called by trigger manager",
						"quorum.skip_replicated_row")));
	if (IsLogicalWorker())
		return PointerGetDatum(NULL);
	return PointerGetDatum(TRIGGER_FIRED_BY_UPDATE(trigger->tg_event) ?
						   trigger->tg_newtuple : trigger->tg_trigtuple);
}

void
sql_note_publication(void)
{
	if (OidIsValid(get_extension_oid("pg_quorum", true)))
		ereport(NOTICE,
				(errmsg("publication includes the tables of the extension pg_quorum"),
				 errdetail("Subscribers skip their rows, but the tables must exist there."),
				 errhint("Create the extension in the subscriber's database too, or publish the schemas of your tables, with FOR TABLES IN SCHEMA.")));
}
