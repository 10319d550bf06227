/*-------------------------------------------------------------------------
 *
 * permit.c
 *	  Who may watch which keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/permit.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/inval.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "sql/notify/permit.h"
#include "sql/sql.h"
#include "store/auth/access.h"

/* How often this process has heard of a change of roles or functions */
static uint64 role_changes = 0;

void
permit_require(Relation tree, const WatchRange *range)
{
	StoreError	error;

	error = store_check_access(tree, sql_caller(tree), STORE_READ,
							   range->key, range->key_len, range->end,
							   range->end_len);
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
}

bool
permit_role(Relation tree, Oid role, const WatchRange *range)
{
	return store_check_access(tree, sql_caller_of_role(tree, role), STORE_READ,
							  range->key, range->key_len, range->end,
							  range->end_len) == STORE_OK;
}

static void
count_role_change(Datum arg, int cache, uint32 hash)
{
	role_changes++;
}

uint64
permit_role_changes(void)
{
	static bool registered = false;

	if (!registered)
	{
		CacheRegisterSyscacheCallback(AUTHOID, count_role_change, (Datum) 0);
		CacheRegisterSyscacheCallback(AUTHMEMROLEMEM, count_role_change,
									  (Datum) 0);
		CacheRegisterSyscacheCallback(PROCOID, count_role_change, (Datum) 0);
		registered = true;
	}
	AcceptInvalidationMessages();
	return role_changes;
}

void
permit_look(WatchSource *source, Relation tree)
{
	static Oid	owner = InvalidOid;

	watch_source_look(source, tree);
	if (source->rights == 0)
		return;

	/* the catalogs must be at least as new as the events */
	(void) permit_role_changes();
	if (owner != tree->rd_rel->relowner)
		role_changes++;
	owner = tree->rd_rel->relowner;
	source->rights += role_changes;
}
