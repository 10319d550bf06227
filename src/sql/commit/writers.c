/*-------------------------------------------------------------------------
 *
 * writers.c
 *	  The roles that have written in this transaction, and their permissions.
 *
 * The store refuses a commit if any user or role has changed since its writes
 * were checked.  With these notes the session can tell that the change was
 * another application's, so that a new role does not fail everybody's commits.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/commit/writers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "sql/commit/writers.h"
#include "sql/sql.h"
#include "store/auth/access.h"
#include "store/auth/permission.h"

typedef struct Writer
{
	Oid			role;
	uint64		auth_revision;
	StorePermissions *permissions;	/* NULL: all */
} Writer;

/* In TopTransactionContext */
static List *writers = NIL;

static bool
is_noted(Oid role, uint64 auth_revision)
{
	ListCell   *cell;

	foreach(cell, writers)
	{
		const Writer *writer = lfirst(cell);

		if (writer->role == role && writer->auth_revision == auth_revision)
			return true;
	}
	return false;
}

void
writers_note(Relation store)
{
	Writer		writer = {.role = GetUserId()};
	MemoryContext old_context;

	(void) store_auth_enabled(store, &writer.auth_revision);
	if (is_noted(writer.role, writer.auth_revision))
		return;
	old_context = MemoryContextSwitchTo(TopTransactionContext);
	if (store_permissions(store, sql_caller(store),
						  &writer.permissions) == STORE_OK)
		writers = lappend(writers,
						  memcpy(palloc(sizeof(writer)), &writer,
								 sizeof(writer)));
	MemoryContextSwitchTo(old_context);
}

bool
writers_keep_permissions(Relation store)
{
	ListCell   *cell;

	foreach(cell, writers)
	{
		const Writer *writer = lfirst(cell);
		StorePermissions *now;

		if (store_permissions(store, sql_caller_of_role(store, writer->role),
							  &now) != STORE_OK ||
			!permissions_cover(now, writer->permissions))
			return false;
	}
	return true;
}

void
writers_forget(void)
{
	writers = NIL;
}
