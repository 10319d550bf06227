/*-------------------------------------------------------------------------
 *
 * storage.c
 *	  Opening the two relations, and the operation that changes both at once.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/storage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/namespace.h"
#include "storage/bufmgr.h"
#include "storage/lmgr.h"
#include "storage/sinval.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "am.h"
#include "storage/log/log_int.h"
#include "storage/tree/tree_int.h"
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
 * Raise an ERROR unless the relation still has our access method and format.
 * The first page is read only once for each relation file.
 */
static void
check_relation(Relation rel, StorageKind kind)
{
	static PgqRelNode checked[2];
	StorageKind actual;

	if (!storage_relation_kind(rel, &actual) || actual != kind)
		ereport(ERROR,
				(errcode(ERRCODE_WRONG_OBJECT_TYPE),
				 errmsg("table \"%s\" does not have the access method of pg_quorum",
						RelationGetRelationName(rel)),
				 errdetail("Its contents have been replaced."),
				 errhint("Drop and create the extension, and let this member join the cluster again.")));
	if (!PgqRelNodeEquals(checked[kind], PgqRelationNode(rel)))
	{
		if (kind == STORAGE_TREE)
			(void) tree_is_formatted(rel);
		else
			(void) logring_is_formatted(rel);
		checked[kind] = PgqRelationNode(rel);
	}
}

/*
 * Open one of the relations; see storage.h. While we wait for the lock, the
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
		if (!nowait)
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

/*
 * writer: make TREE_INCOMING the main tree, and empty the log; see storage.h.
 * If there is no incoming tree, the main tree becomes empty.
 */
XLogRecPtr
storage_install(Relation tree_rel, const void *tree_host, uint32 tree_host_len,
				Relation log_rel, uint64 base_index, uint64 base_term,
				const void *log_host, uint32 log_host_len)
{
	TreeWriter	w;
	Buffer		log_meta_buffer;
	PageLog		log;
	TreeMeta   *meta;
	XLogRecPtr	lsn;
	bool		arrived;

	tree_writer_begin(&w, tree_rel, TREE_INCOMING);
	arrived = tree_writer_meta(&w)->roots[TREE_INCOMING].block !=
		InvalidBlockNumber;
	if (arrived)
	{
		tree_chain_drop_pending(&w);
		while (tree_writer_meta(&w)->garbage_count >= TREE_MAX_GARBAGE)
			tree_collect(&w, 1000);
	}

	log_prepare_reset(log_rel);

	/*
	 * one of the files may be exempt from WAL if it was just created or moved
	 */
	pagelog_begin(&log, RelationNeedsWAL(tree_rel) ? tree_rel : log_rel);
	meta = tree_change_meta(&w, &log);
	if (arrived)
	{
		tree_add_garbage(&w, meta, &meta->roots[TREE_MAIN]);
		meta->roots[TREE_MAIN] = meta->roots[TREE_INCOMING];
		meta->roots[TREE_INCOMING].block = InvalidBlockNumber;
	}
	else
		tree_start_over(&w, &log);
	meta->generation++;
	if (tree_host != NULL)
		tree_set_host_meta(meta, tree_host, tree_host_len);
	log_reset(&log, log_rel, base_index, base_term, log_host, log_host_len,
			  &log_meta_buffer);
	lsn = pagelog_finish(&log);
	ReleaseBuffer(log_meta_buffer);
	tree_writer_end(&w);
	return lsn;
}
