/*-------------------------------------------------------------------------
 *
 * import_scope.c
 *	  Whether an import takes all of a copy, or only its keys.
 *
 * In a cluster that is in use, the users of a backup would undo each withdrawal
 * of access since, and its leases would take locks from their holders.  So such
 * a cluster gets only the keys without a lease, unless the caller asks for
 * everything.  A new cluster gets everything, or its keys would be unprotected.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/import_scope.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "sql/copy/import_scope.h"
#include "sql/sql.h"
#include "store/policy.h"
#include "store/read/meta.h"
#include "util/reason.h"

/* Has the cluster never had a key, a user, a role or a login? */
static bool
is_new(Relation store, const Quorum__StoreMeta *meta)
{
	return meta->awaits_contents ||
		(meta->revision == 1 && meta->auth_revision == 1 &&
		 policy_read_logins(store) == NIL);
}

void
import_choose_scope(ImportRun *run)
{
	Relation	store = sql_begin_import_read(false);
	Quorum__StoreMeta *meta = store_read_meta(store);

	run->keys_only = !run->everything && !is_new(store, meta);
	sql_end_read(store);

	/*
	 * what clients put into a new cluster meanwhile must make the import fail
	 */
	if (!run->keys_only && !run->everything)
		run->replace = false;
	if (run->keys_only && meta->format < IMPORT_KEYS_ONLY_CLUSTER_VERSION)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("import_scope"),
				 errmsg("an import cannot keep access and locks until all members are upgraded"),
				 errdetail("The cluster version is %u.", meta->format),
				 errhint("Upgrade all members, or pass everything => true.")));
}

void
import_note_parts(ImportRun *run, const Quorum__CopyChunk *chunk)
{
	run->has_access |= chunk->n_auth > 0;
	run->has_leases |= chunk->n_leases > 0;
	run->has_requests |= chunk->n_requests > 0;
}

static void
refuse_keys_only(const char *cause)
{
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("import_scope"),
			 errmsg("the keys of this etcd cannot be imported alone"),
			 errdetail_internal("%s", cause),
			 errhint("Import into a new cluster, or pass everything => true.")));
}

void
import_check_parts(const ImportRun *run)
{
	if (!run->keys_only)
		return;
	if (!run->replace && (run->has_access || run->has_leases))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("import_not_empty"),
				 errmsg("the cluster is in use, and the copy has %s",
						run->has_access ? "users or roles" : "leases"),
				 errhint("Pass replace => true for its keys alone, or everything => true for all of it.")));
	if (run->has_requests)
		refuse_keys_only("Its WAL has writes that depend on its users and leases.");
	if (run->has_leases && run->source_runs)
		refuse_keys_only("Its clients have leases, and their locks would get second holders.");
}

void
import_report_parts(const ImportRun *run)
{
	if (run->has_access)
		ereport(NOTICE,
				(errmsg("users and roles stay as they are, and those of the backup were left out")));
	if (run->has_leases)
		ereport(NOTICE,
				(errmsg("keys with a lease stay as they are, and those of the backup were left out")));
}
