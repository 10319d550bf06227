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
#include "util/reason.h"

/* The watches among the commands of a file */
static List *
watches_in(List *commands)
{
	List	   *watches = NIL;
	ListCell   *cell;

	foreach(cell, commands)
	{
		const Quorum__Command *command = lfirst(cell);

		if (command->op_case != QUORUM__COMMAND__OP_WATCH_CHANGE)
			continue;
		for (size_t i = 0; i < command->watch_change->n_records; i++)
			watches = lappend(watches, command->watch_change->records[i]);
	}
	return watches;
}

static void
refuse_too_many(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
			 errmsg("the named watches of the backup do not fit beside those of the cluster"),
			 errdetail("A cluster can have at most %d named watches.",
					   NAMED_WATCHES_MAX)));
}

void
import_check_watches(List *commands, bool is_first)
{
	List	   *watches = watches_in(commands);
	Relation	store;
	ListCell   *cell;
	int			count;

	if (watches == NIL)
		return;
	store = sql_begin_import_read(true);
	if (!named_watches_are_known(store))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("version_mismatch"),
				 errmsg("named watches cannot be imported until all members are upgraded")));
	count = is_first ? 0 : list_length(named_watches_read(store));
	foreach(cell, watches)
	{
		const Quorum__NamedWatch *watch = lfirst(cell);

		if (is_first || named_watches_find(store, watch->channel) == NULL)
			count++;
	}
	sql_end_read(store);
	if (count > NAMED_WATCHES_MAX)
		refuse_too_many();
}

static void
import_watch(Quorum__NamedWatch *watch)
{
	WatchPlan	plan;
	WatchVerdict verdict;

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
		refuse_too_many();
}

void
import_watches(List *commands, int64 revision)
{
	ListCell   *cell;

	foreach(cell, watches_in(commands))
	{
		Quorum__NamedWatch *watch = lfirst(cell);

		watch->start_revision = revision;
		import_watch(watch);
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
