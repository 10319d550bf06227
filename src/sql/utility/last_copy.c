/*-------------------------------------------------------------------------
 *
 * last_copy.c
 *	  Refuses to drop a store that may be the last copy.
 *
 * The keys are no objects that depend on the extension, so PostgreSQL would
 * drop them without a word.  "pg_restore --clean" does that to a live store.
 * The hook for dropped objects sees every way to the store's table: DROP
 * EXTENSION, DROP OWNED, and each CASCADE.  A library that is not preloaded is
 * loaded in time, because the drop of the table's trigger opens the table.
 *
 * pg_quorum.allow_drop permits the drop, unless the next store of a cluster of
 * one would wait for other members.  The restore would then fail after the
 * drop, and nothing could be imported.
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
#include "settings/cluster_setting.h"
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

bool
last_copy_is_alone(Relation store)
{
	int			copies = 0;
	ListCell   *cell;

	foreach(cell, store_read_members(store))
		copies += !((Quorum__Member *) lfirst(cell))->awaited;
	return copies <= 1;
}

/*
 * Would a drop turn a member that works into one that waits for others?  The
 * settings tell how the first store began, and the next one begins likewise.
 */
static bool
next_store_needs_others(void)
{
	MemberStatus status;

	if (!storage_preloaded() || setting_etcd_data_dir[0] != '\0')
		return false;
	if (setting_initial_cluster_state != CLUSTER_EXISTING &&
		setting_founding_quorum != FOUNDING_TWO &&
		list_length(cluster_setting_members(setting_initial_cluster)) <= 1)
		return false;
	member_await_start();
	member_get_status(&status);
	return member_role_takes_part(status.role) &&
		status.trouble != TROUBLE_FOUNDING && status.trouble != TROUBLE_DAMAGE;
}

static void
refuse_dead_end(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("last_copy"),
			 errmsg("cannot drop the last copy of the store of pg_quorum, because a new store would wait for other members"),
			 errdetail("This is the only member, but its settings are those of a larger cluster.  pg_quorum.allow_drop does not change that."),
			 errhint("Run \"pg_quorum destroy\" and \"pg_quorum create\", and restore a dump into the new member.  "
					 "In an instance of your own, first leave only this member in pg_quorum.initial_cluster, reset pg_quorum.initial_cluster_state and pg_quorum.founding_quorum, and restart.")));
}

/*
 * Other members are no proof of another copy, since they may be dropping theirs
 * at this moment.  A removed member has left its cluster with a majority.
 */
static void
require_removal(void)
{
	MemberStatus status = {0};

	if (storage_preloaded())
		member_get_status(&status);
	if (member_role_takes_part(status.role) || status.cause != CAUSE_REMOVED)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("last_copy"),
				 errmsg("cannot drop what may be the last copy of the store of pg_quorum"),
				 errdetail("A new store is empty, and gives out the same fencing tokens again unless a dump or a backup is restored into it."),
				 errhint("Remove this member from its cluster first.  To discard its keys all the same, SET pg_quorum.allow_drop = on.  For pg_restore, set PGOPTIONS='-c pg_quorum.allow_drop=on'.")));
}

static void
check_store(Relation store)
{
	if (next_store_needs_others() && member_store_is_readable(store) &&
		last_copy_is_used(store) && last_copy_is_alone(store))
		refuse_dead_end();
	if (!setting_allow_drop && last_copy_is_used(store))
		require_removal();
}

/* The name spares the table that VACUUM FULL drops, and all others a look */
static void
check_table(Oid relid)
{
	const char *name = get_rel_name(relid);
	Relation	rel;
	StorageKind kind;

	if (name == NULL || strcmp(name, "mvcc") != 0 || !last_copy_may_be_here())
		return;
	rel = relation_open(relid, NoLock);
	if (storage_relation_kind(rel, &kind) && kind == STORAGE_TREE)
		check_store(rel);
	relation_close(rel, NoLock);
}

static void
object_access(ObjectAccessType access, Oid class, Oid object, int column,
			  void *arg)
{
	if (next_access != NULL)
		next_access(access, class, object, column, arg);
	if (access == OAT_DROP && class == RelationRelationId && column == 0 &&
		!IsBinaryUpgrade)
		check_table(object);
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
	MemberPeer	peer;

	if (IsBinaryUpgrade)
		return;
	if (next_store_needs_others() && member_published_revision() > 1 &&
		member_get_peers(&peer, 1) == 0)
		refuse_dead_end();
	if (setting_allow_drop)
		return;
	member_await_start();
	member_get_status(&status);
	if (status.role != MEMBER_IDLE && member_published_revision() > 1)
		require_removal();
}
