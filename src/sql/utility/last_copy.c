/*-------------------------------------------------------------------------
 *
 * last_copy.c
 *	  Refuses to drop a store of which no other copy is known.
 *
 * The keys are no objects that depend on the extension, so PostgreSQL would
 * drop them without a word.  "pg_restore --clean" does that to a live store.
 * The hook for dropped objects sees every way to the store's table: DROP
 * EXTENSION, DROP OWNED, and each CASCADE.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/last_copy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_class.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "member/member.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/utility/last_copy.h"
#include "storage/am.h"
#include "store/read/meta.h"
#include "util/reason.h"

static object_access_hook_type next_access;

bool
last_copy_may_be_here(void)
{
	return !proxy_is_on() &&
		strcmp(get_database_name(MyDatabaseId), setting_database) == 0;
}

bool
last_copy_is_used(Relation store)
{
	const Quorum__StoreMeta *meta;

	if (!member_store_is_readable(store))
		return true;
	if (!store_is_formatted(store))
		return false;
	meta = store_read_meta(store);
	return meta->revision > 1 || meta->auth_revision > 1;
}

/*
 * The list of members does not tell, since the others may have dropped their
 * copies before.  A removed member has left its cluster with a majority.
 */
static bool
has_other_copy(void)
{
	MemberPeer *peers = palloc(MEMBER_MAX_PEERS * sizeof(MemberPeer));
	int			npeers = member_get_peers(peers, MEMBER_MAX_PEERS);
	MemberStatus status;

	member_get_status(&status);
	if (!member_role_takes_part(status.role))
		return status.cause == CAUSE_REMOVED;
	for (int i = 0; i < npeers; i++)
	{
		if (peers[i].connected && peers[i].report.standing >= STANDING_FRESH)
			return true;
	}
	return false;
}

static bool
is_guarded(void)
{
	return !setting_allow_drop && !IsBinaryUpgrade;
}

static void
require_other_copy(void)
{
	if (!has_other_copy())
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("last_copy"),
				 errmsg("cannot drop the last copy of the store of pg_quorum"),
				 errdetail("No other member is known to have its keys."),
				 errhint("To discard them, SET pg_quorum.allow_drop = on first.  For pg_restore, set PGOPTIONS='-c pg_quorum.allow_drop=on'.")));
}

/* The name spares the table that VACUUM FULL drops, and all others a look */
static bool
is_used_store(Oid relid)
{
	const char *name = get_rel_name(relid);
	Relation	rel;
	StorageKind kind;
	bool		used;

	if (name == NULL || strcmp(name, "mvcc") != 0 || !last_copy_may_be_here())
		return false;
	rel = relation_open(relid, NoLock);
	used = storage_relation_kind(rel, &kind) && kind == STORAGE_TREE &&
		last_copy_is_used(rel);
	relation_close(rel, NoLock);
	return used;
}

static void
object_access(ObjectAccessType access, Oid class, Oid object, int column,
			  void *arg)
{
	if (next_access != NULL)
		next_access(access, class, object, column, arg);
	if (access == OAT_DROP && class == RelationRelationId && column == 0 &&
		is_guarded() && is_used_store(object))
		require_other_copy();
}

void
last_copy_install_hook(void)
{
	next_access = object_access_hook;
	object_access_hook = object_access;
}

/* The store is in another database, so only shared memory tells of it */
void
last_copy_check_database(void)
{
	MemberStatus status;

	if (!is_guarded())
		return;
	member_await_start();
	member_get_status(&status);
	if (status.role != MEMBER_IDLE && member_published_revision() > 1)
		require_other_copy();
}
