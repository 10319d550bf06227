/*-------------------------------------------------------------------------
 *
 * open.c
 *	  Opening the two relations.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/open.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/namespace.h"
#include "storage/lmgr.h"
#include "storage/sinval.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "am.h"
#include "storage/gate.h"
#include "storage/open.h"
#include "util/compat.h"

static const char *const relation_names[] = {
	[STORAGE_LOG] = "raft_log",
	[STORAGE_TREE] = "mvcc"
};

/* The relations that were found last; InvalidOid: look them up */
static Oid	found[lengthof(relation_names)];

/* Callback: a relation or a schema was created, changed or dropped */
static void
forget_relations(Datum arg, int cacheid, uint32 hashvalue)
{
	memset(found, 0, sizeof(found));
}

static Oid
find_relation(StorageKind kind)
{
	static bool registered = false;
	uint64		count = SharedInvalidMessageCounter;
	Oid			namespace_oid;
	Oid			oid;

	if (likely(OidIsValid(found[kind])))
		return found[kind];
	if (!registered)
	{
		CacheRegisterSyscacheCallback(RELNAMENSP, forget_relations, (Datum) 0);
		CacheRegisterSyscacheCallback(NAMESPACENAME, forget_relations,
									  (Datum) 0);
		registered = true;
	}
	namespace_oid = get_namespace_oid("quorum", true);
	if (!OidIsValid(namespace_oid))
		return InvalidOid;
	oid = get_relname_relid(relation_names[kind], namespace_oid);
	if (count == SharedInvalidMessageCounter)
		found[kind] = oid;
	return oid;
}

/*
 * Raise an ERROR unless the relation still has our access method.  No page is
 * read: a damaged relation must be opened to be replaced.
 */
static void
check_relation(Relation rel, StorageKind kind)
{
	StorageKind actual;

	if (!storage_relation_kind(rel, &actual) || actual != kind)
		ereport(ERROR,
				(errcode(ERRCODE_WRONG_OBJECT_TYPE),
				 errmsg("table \"%s\" does not have the access method of pg_quorum",
						RelationGetRelationName(rel)),
				 errdetail("Its contents have been replaced."),
				 errhint("Drop and create the extension, and let this member join the cluster again.")));
}

/*
 * Open one of the relations; see open.h. While we wait for the lock, the
 * name may be given to another table; in this case it is looked up again.
 */
Relation
storage_open(StorageKind kind, LOCKMODE lockmode, bool nowait)
{
	Relation	rel;
	Oid			oid;

	for (;;)
	{
		uint64		count = SharedInvalidMessageCounter;

		oid = find_relation(kind);
		if (!OidIsValid(oid))
			return NULL;
		if (lockmode == AccessShareLock)
		{
			if (!gate_lock_shared(kind, oid, nowait))
				return NULL;
		}
		else if (!nowait)
			LockRelationOid(oid, lockmode);
		else if (!ConditionalLockRelationOid(oid, lockmode))
			return NULL;
		if (count == SharedInvalidMessageCounter || find_relation(kind) == oid)
			break;
		UnlockRelationOid(oid, lockmode);
	}
	rel = relation_open(oid, NoLock);
	check_relation(rel, kind);
	return rel;
}
