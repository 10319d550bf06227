/*-------------------------------------------------------------------------
 *
 * proxy_mark.c
 *	  The row by which a database knows that it is a proxy.
 *
 * A server's settings reach neither its standbys nor its dumps.  Without them the
 * database would found a cluster of one, and grant locks that the real cluster
 * has granted to others.  A row in quorum.proxy goes wherever the tables go, and
 * then the database refuses all calls.
 *
 * The row does not make the server a proxy.  A copy that was restored for tests
 * has it too, so only the server's own settings lead to the cluster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/proxy_mark.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/heapam.h"
#include "access/relation.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "storage/bufmgr.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/timestamp.h"

#include "member/process/proxy_mark.h"
#include "util/reason.h"

/* Where the extension is missing, anybody may own a table of this name */
static Oid
find_table(void)
{
	Oid			table = get_relname_relid("proxy",
										  get_namespace_oid("quorum", true));

	if (!OidIsValid(table) ||
		!OidIsValid(getExtensionOfObject(RelationRelationId, table)))
		return InvalidOid;
	return table;
}

static bool
has_row(Relation table)
{
	SysScanDesc scan;
	bool		found;

	/* the raft worker of a member must not take a snapshot for this */
	if (RelationGetNumberOfBlocks(table) == 0)
		return false;
	scan = systable_beginscan(table, InvalidOid, false, NULL, 0, NULL);
	found = systable_getnext(scan) != NULL;
	systable_endscan(scan);
	return found;
}

ProxyMark
proxy_mark_read(bool wait)
{
	Oid			oid = find_table();
	ProxyMark	mark = MARK_IMPOSSIBLE;
	Relation	table;

	if (!OidIsValid(oid))
		return MARK_IMPOSSIBLE;
	if (wait)
		LockRelationOid(oid, AccessShareLock);
	else if (!ConditionalLockRelationOid(oid, AccessShareLock))
		return MARK_LOCKED;
	table = try_relation_open(oid, NoLock);
	if (table != NULL)
	{
		mark = has_row(table) ? MARK_PRESENT : MARK_ABSENT;
		relation_close(table, NoLock);
	}
	UnlockRelationOid(oid, AccessShareLock);
	return mark;
}

void
proxy_mark_write(void)
{
	Oid			oid = find_table();
	Datum		since = TimestampTzGetDatum(GetCurrentTimestamp());
	bool		isnull = false;
	Relation	table;

	table = OidIsValid(oid) ? try_relation_open(oid, RowExclusiveLock) : NULL;
	if (table == NULL)
		return;
	if (RelationGetNumberOfAttributes(table) == 1 && !has_row(table))
		simple_heap_insert(table, heap_form_tuple(RelationGetDescr(table),
												  &since, &isnull));
	relation_close(table, NoLock);
}

void
proxy_mark_refuse(void)
{
	if (proxy_mark_read(true) == MARK_PRESENT)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("misconfigured"),
				 errmsg("this database is a proxy, but the server was started without \"pg_quorum.proxy_for\""),
				 errdetail("It comes from a proxy, for example as a standby or by a restore.  Its keys and locks are in a cluster elsewhere."),
				 errhint("Set this server up as \"pg_quorum role NAME --driver proxy\" on a member prints it, and restart.  To cut a copy for tests loose from that cluster, run DELETE FROM quorum.proxy.")));
}
