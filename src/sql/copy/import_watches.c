/*-------------------------------------------------------------------------
 *
 * import_watches.c
 *	  The named watches of a file that is imported.
 *
 * Like logins, the cluster's own watches stay.  Those of the file begin at the
 * revision of the import: their former start belongs to another history.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/import_watches.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "sql/change_watches.h"
#include "sql/copy/import_watches.h"
#include "sql/sql.h"

static bool
cluster_knows_watches(void)
{
	Relation	store = sql_begin_import_read(true);
	bool		knows = named_watches_are_known(store);

	sql_end_read(store);
	return knows;
}

static void
import_watch(Quorum__NamedWatch *watch)
{
	WatchPlan	plan;
	WatchVerdict verdict;

	if (!cluster_knows_watches())
	{
		ereport(WARNING,
				(errmsg("named watch \"%s\" was not imported", watch->channel),
				 errdetail("Not all members have been upgraded.")));
		return;
	}
	do
	{
		watch_plan_begin(&plan, sql_begin_import_read(true));
		verdict = watch_plan_create(&plan, watch);
	} while (!sql_change_watches(&plan));

	if (verdict == WATCH_EXISTS_UNLIKE)
		ereport(NOTICE,
				(errmsg("named watch \"%s\" keeps its present definition",
						watch->channel)));
	else if (verdict == WATCH_NO_ROOM)
		ereport(WARNING,
				(errmsg("named watch \"%s\" was not imported", watch->channel),
				 errdetail("A cluster can have at most %d named watches.",
						   NAMED_WATCHES_MAX)));
}

void
import_watches(List *commands, int64 revision)
{
	ListCell   *cell;

	foreach(cell, commands)
	{
		const Quorum__Command *command = lfirst(cell);

		if (command->op_case != QUORUM__COMMAND__OP_WATCH_CHANGE)
			continue;
		for (size_t i = 0; i < command->watch_change->n_records; i++)
		{
			command->watch_change->records[i]->start_revision = revision;
			import_watch(command->watch_change->records[i]);
		}
	}
}

/* Those of an import that failed may begin at a revision that never comes */
void
import_first_watches(List *commands, int64 revision)
{
	WatchPlan	plan;
	ListCell   *cell;

	do
	{
		watch_plan_begin(&plan, sql_begin_import_read(true));
		foreach(cell, named_watches_read(plan.tree))
			watch_plan_drop(&plan, lfirst(cell));
	} while (!sql_change_watches(&plan));
	import_watches(commands, revision);
}
