/*-------------------------------------------------------------------------
 *
 * database.c
 *	  Which databases of a server may use the cluster.
 *
 * A copy of a database has the extension too, and its clean-up would delete the
 * live keys.  So only the database that pg_quorum.database names uses
 * the cluster as it is.  Any other needs a prefix that was chosen for it.  Neither
 * CREATE DATABASE nor a restore under another name copies that choice.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/database.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "member/process/proxy_mark.h"
#include "member/process/workers.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "util/reason.h"

PGDLLEXPORT void proxy_marker_main(Datum arg);

void
proxy_marker_main(Datum arg)
{
	BackgroundWorkerUnblockSignals();
	BackgroundWorkerInitializeConnectionByOid(DatumGetObjectId(arg), InvalidOid, 0);
	SetConfigOption("synchronous_commit", "local", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("lock_timeout", "10s", PGC_SUSET, PGC_S_OVERRIDE);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	proxy_mark_write();
	PopActiveSnapshot();
	CommitTransactionCommand();
}

/*
 * The mark is missing if the extension is older than the server's setting.  A
 * worker writes it, since this transaction may be read-only or roll back.  If
 * none is free, the next connection tries again.
 */
void
proxy_ensure_mark(void)
{
	BackgroundWorker marker;

	if (!setting_is_proxy || !OidIsValid(MyDatabaseId) || !IsTransactionState() ||
		RecoveryInProgress() || proxy_mark_read(false) != MARK_ABSENT)
		return;
	marker = worker_describe("pg_quorum marker", "proxy_marker_main");
	marker.bgw_main_arg = ObjectIdGetDatum(MyDatabaseId);
	(void) RegisterDynamicBackgroundWorker(&marker, NULL);
}

static void
refuse_second_database(void)
{
	const char *name = get_database_name(MyDatabaseId);

	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("wrong_database"),
			 errmsg("database \"%s\" has no keys of its own", name),
			 errdetail("It would use those of database \"%s\", which \"pg_quorum.database\" names.",
					   setting_database),
			 errhint("For keys of its own, give its role a \"%s\" with %s.  If it is meant to use the live keys, run ALTER DATABASE %s SET %s = '' and connect again.",
					 PREFIX_SETTING, PREFIX_PLACEHOLDER, quote_identifier(name),
					 PREFIX_SETTING)));
}

/* On a member, a prefix that the session has set is a choice for it too */
static bool
has_prefix_of_role(void)
{
	return prefix_of_role != NULL && strcmp(prefix_of_role, setting_prefix) == 0;
}

void
proxy_require_database(void)
{
	static bool has_looked = false;
	static bool is_named = false;

	/* the proxy's workers serve all databases */
	if (!OidIsValid(MyDatabaseId))
		return;
	if (unlikely(!has_looked))
	{
		if (proxy_loopback)
			proxy_mark_refuse();
		is_named = strcmp(get_database_name(MyDatabaseId), setting_database) == 0;
		has_looked = true;
	}
	if (proxy_loopback && !prefix_is_set())
		proxy_refuse_database();
	if (!is_named && !prefix_is_of_database() &&
		(!proxy_loopback || has_prefix_of_role()))
		refuse_second_database();
}
