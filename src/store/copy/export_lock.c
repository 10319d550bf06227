/*-------------------------------------------------------------------------
 *
 * export_lock.c
 *	  The lock that keeps old versions for an export.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/export_lock.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_class_d.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "utils/rel.h"

#include "store/copy/export_lock.h"
#include "util/compat.h"

/* The lock is on this sub-object of the relation, which does not exist. */
#define EXPORT_LOCK_SUBID	0x5158

static void
export_lock_tag(LOCKTAG *tag, Relation tree)
{
	SET_LOCKTAG_OBJECT(*tag, MyDatabaseId, RelationRelationId,
					   RelationGetRelid(tree), EXPORT_LOCK_SUBID);
}

bool
store_block_exports(Relation tree)
{
	LOCKTAG		tag;

	export_lock_tag(&tag, tree);
	return pgq_try_lock(&tag, ExclusiveLock);
}

void
store_unblock_exports(Relation tree)
{
	LOCKTAG		tag;

	export_lock_tag(&tag, tree);
	LockRelease(&tag, ExclusiveLock, false);
}

void
store_lock_versions(Relation tree)
{
	LOCKTAG		tag;

	export_lock_tag(&tag, tree);
	(void) LockAcquire(&tag, ShareLock, false, false);
}

bool
store_versions_settled(Relation tree)
{
	LOCKTAG		tag;

	export_lock_tag(&tag, tree);
	if (!pgq_try_lock(&tag, ShareLock))
		return false;
	LockRelease(&tag, ShareLock, false);
	return true;
}
