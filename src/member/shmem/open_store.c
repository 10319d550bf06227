/*-------------------------------------------------------------------------
 *
 * open_store.c
 *	  Opening the store for reading, from any process.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/open_store.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/namespace.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/wait_event.h"

#include "member/shmem/open_store.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "util/progress.h"
#include "settings/settings.h"
#include "storage/log/logring.h"
#include "storage/open.h"
#include "storage/storage.h"
#include "store/read/meta.h"
#include "util/reason.h"

/*
 * member_open_store_if_any() -- open the relation quorum.mvcc for reading.
 *
 * Returns the relation with AccessShareLock held, or NULL if it does not
 * exist.  The caller must check whether it is formatted.  While another
 * session holds a conflicting lock, this waits for up to
 * pg_quorum.request_timeout, and then raises ERROR 57P03.
 */
Relation
member_open_store_if_any(void)
{
	Relation	rel = storage_open(STORAGE_TREE, AccessShareLock, true);
	ClockTime	deadline;

	if (likely(rel != NULL))
		return rel;
	deadline = clock_plus_ms(clock_now(), setting_request_timeout);
	while ((rel = storage_open(STORAGE_TREE, AccessShareLock, true)) == NULL)
	{
		if (!OidIsValid(get_relname_relid("mvcc",
										  get_namespace_oid("quorum", true))))
			return NULL;
		if (clock_now() >= deadline)
			ereport(ERROR,
					(errcode(ERRCODE_CANNOT_CONNECT_NOW),
					 errreason("database_busy"),
					 errmsg("the store is locked"),
					 errdetail("Another session has locked \"quorum.mvcc\" exclusively for %d ms.",
							   setting_request_timeout),
					 errhint("The view pg_locks shows which session holds the lock.")));
		progress_note();
		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 POLL_MS, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	return rel;
}

/* A StorageReader */
static void
read_basics(Relation store, void *arg)
{
	if (!store_is_formatted(store))
		return;
	(void) store_read_meta(store);
	(void) store_read_members(store);
}

bool
member_store_is_readable(Relation store)
{
	return likely(!damage_is_noted()) ||
		storage_try(store, read_basics, NULL) == NULL;
}

/*
 * A relation stays formatted, so its file is read only until it is.  The
 * published revision does not tell: it can be that of a dropped extension.
 */
bool
member_store_is_formatted(Relation store)
{
	static Oid	formatted = InvalidOid;

	if (RelationGetRelid(store) != formatted && store_is_formatted(store))
		formatted = RelationGetRelid(store);
	return RelationGetRelid(store) == formatted;
}

/*
 * member_open_store() -- open the store for reading.
 *
 * Returns quorum.mvcc with AccessShareLock held.  Raises ERROR 55000 with a
 * hint if the relation does not exist or the member has never started, and
 * ERROR 57P03 as above.
 */
Relation
member_open_store(void)
{
	Relation	rel = member_open_store_if_any();

	if (rel == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("no_store"),
				 errmsg("relation \"quorum.mvcc\" does not exist"),
				 errhint("Run CREATE EXTENSION pg_quorum.")));
	if (damage_is_noted() && !store_is_formatted(rel))
		ereport(ERROR,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("the store has lost its first page")));
	if (!member_store_is_formatted(rel))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("starting"),
				 errmsg("the store does not exist yet"),
				 errdetail("The member has not started."),
				 errhint("Load pg_quorum via shared_preload_libraries, create the extension in the database that pg_quorum.database names, and try again in a moment.")));
	return rel;
}

bool
member_awaits_second(Relation store)
{
	/* all other members save the look at the meta page */
	return unlikely(setting_founding_quorum == FOUNDING_TWO) &&
		store_is_formatted(store) && store_read_meta(store)->awaits_second;
}

bool
member_awaits_contents(Relation store)
{
	const Quorum__StoreMeta *meta;

	if (likely(member_published_revision() > 1) || !store_is_formatted(store))
		return false;
	meta = store_read_meta(store);

	/* a founding member that comes late has no entry of the cluster's log */
	return meta->awaits_contents ||
		(meta->origin != NULL && meta->origin->majority &&
		 meta->applied_index <= 1);
}

bool
member_awaits_copy(Relation store)
{
	return member_published_revision() == 0 && store_is_formatted(store) &&
		store_read_meta(store)->applied_index == 0;
}

uint64
member_stored_cluster_id(void)
{
	MemberMeta	meta = {0};
	uint64		term;
	Relation	log;

	member_get_identity(&meta.cluster_id, &meta.member_id, &term);
	if (meta.cluster_id != 0)
		return meta.cluster_id;
	log = storage_open(STORAGE_LOG, AccessShareLock, true);
	if (log == NULL)
		return 0;
	if (logring_is_formatted(log))
		(void) logring_read_meta(log, &meta, sizeof(meta));
	relation_close(log, AccessShareLock);
	return meta.cluster_id;
}
