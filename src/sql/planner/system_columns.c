/*-------------------------------------------------------------------------
 *
 * system_columns.c
 *	  Refuses the system columns of quorum.mvcc and quorum.raft_log.
 *
 * All their rows have the same ctid, so a join on it would match them all.  An
 * access method is not told which columns a query reads, but the planner is.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/planner/system_columns.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "optimizer/paths.h"
#include "parser/parse_relation.h"
#include "utils/rel.h"

#include "sql/planner/system_columns.h"
#include "storage/am.h"

#include "util/compat.h"

static set_rel_pathlist_hook_type previous_hook = NULL;

/* Does the query name a system column other than tableoid, the lowest one? */
static bool
reads_system_column(const PlannerInfo *root, RangeTblEntry *entry)
{
	int			offset = FirstLowInvalidHeapAttributeNumber;
	int			next = bms_next_member(pgq_named_columns(root->parse, entry),
									   TableOidAttributeNumber - offset);

	return next >= 0 && next + offset < 0;
}

static void
refuse_if_ours(Oid relid)
{
	Relation	table = table_open(relid, NoLock);
	StorageKind kind;

	if (storage_relation_kind(table, &kind))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("table \"%s\" has no system column but tableoid",
						RelationGetRelationName(table)),
				 kind == STORAGE_LOG ?
				 errhint("Identify the rows by the column index.") :
				 errhint("Identify the rows by the columns mod_revision and sub.")));
	table_close(table, NoLock);
}

/* Our tables have no index, which spares most others the check */
static void
check_relation(PlannerInfo *root, RelOptInfo *rel, Index relid,
			   RangeTblEntry *entry)
{
	if (rel->indexlist == NIL && entry->rtekind == RTE_RELATION &&
		reads_system_column(root, entry))
		refuse_if_ours(entry->relid);
	if (previous_hook != NULL)
		previous_hook(root, rel, relid, entry);
}

void
system_columns_install_hook(void)
{
	previous_hook = set_rel_pathlist_hook;
	set_rel_pathlist_hook = check_relation;
}
