/*-------------------------------------------------------------------------
 *
 * caller.c
 *	  Which user of the store a PostgreSQL role acts as.
 *
 * Superusers and members of the role that owns the extension act as the
 * store's user root.  This file decides only that.  For every other role it
 * passes on the role's name, and the state machine looks up the user: for a
 * command when the command is applied, for a read in the state that is read.
 * So a session never acts on an outdated user map.
 *
 * While authentication is off, the store ignores the caller, and commands are
 * sent without one.  When authentication is turned on, the next command of the
 * session is refused because it names no caller.  From this the session learns
 * that it must name one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/caller.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "member/member.h"
#include "settings/prefix.h"
#include "sql.h"
#include "store/auth/access.h"
#include "store/mvcc/items.h"
#include "store/read/meta.h"

/* Whether authentication was on when this session last looked */
static enum
{
	AUTH_UNKNOWN,
	AUTH_OFF,
	AUTH_ON
}			auth_seen = AUTH_UNKNOWN;

/* The relation in which it has looked */
static Oid	store_seen = InvalidOid;

/* Strings that commands point to; they must outlive each command */
static char caller_role[NAMEDATALEN];
static char caller_root[] = STORE_ROOT;

/*
 * Fill in the caller for a role.  owner is the role that owns the extension.
 * A dropped role has an empty name, which matches no user.
 */
static void
find_caller(Oid role, Oid owner, StoreCaller *caller)
{
	memset(caller, 0, sizeof(*caller));
	if (superuser_arg(role) || has_privs_of_role(role, owner))
		caller->user = caller_root;
	else
	{
		const char *name = GetUserNameFromId(role, true);

		strlcpy(caller_role, name != NULL ? name : "", sizeof(caller_role));
		caller->role = caller_role;
	}
}

const StoreCaller *
sql_caller(Relation store)
{
	static StoreCaller caller;

	find_caller(GetUserId(), store->rd_rel->relowner, &caller);
	return &caller;
}

const StoreCaller *
sql_caller_of_role(Relation store, Oid role)
{
	static StoreCaller caller;

	find_caller(role, store->rd_rel->relowner, &caller);
	return &caller;
}

/* Does the command say already for whom it is executed? */
static bool
is_named(const Quorum__Command *command)
{
	return command->internal || command->user[0] != '\0' ||
		command->role[0] != '\0';
}

/* Returns false if that relation is gone */
static bool
name_caller_for(Oid store, Quorum__Command *command)
{
	HeapTuple	row = SearchSysCache1(RELOID, ObjectIdGetDatum(store));
	StoreCaller caller;

	if (!HeapTupleIsValid(row))
		return false;
	find_caller(GetUserId(), ((Form_pg_class) GETSTRUCT(row))->relowner, &caller);
	ReleaseSysCache(row);
	if (caller.user != NULL)
		command->user = caller_root;
	else
		command->role = caller_role;
	return true;
}

/*
 * sql_name_caller() -- see sql.h.
 *
 * A name does no harm if authentication has been turned off since.  So a session
 * that has seen it on does not open the store again for each write.
 */
void
sql_name_caller(Quorum__Command *command)
{
	Relation	store;
	uint64		auth_revision;

	if (auth_seen == AUTH_OFF || is_named(command) ||
		(auth_seen == AUTH_ON && name_caller_for(store_seen, command)))
		return;
	store = sql_open_store_if_any(false);
	if (store == NULL)
		return;
	auth_seen = store_auth_enabled(store, &auth_revision) ? AUTH_ON : AUTH_OFF;
	store_seen = RelationGetRelid(store);
	if (auth_seen == AUTH_ON)
		(void) name_caller_for(store_seen, command);
	relation_close(store, AccessShareLock);
}

/*
 * sql_name_caller_now() -- see sql.h.
 */
bool
sql_name_caller_now(Quorum__Command *command)
{
	if (is_named(command))
		return false;
	auth_seen = AUTH_UNKNOWN;
	sql_name_caller(command);
	return is_named(command);
}

void
sql_require_admin(void)
{
	Relation	store = sql_open_store_if_any(false);
	StoreError	error;

	if (store == NULL)
		return;
	error = store_check_admin(store, sql_caller(store));
	relation_close(store, AccessShareLock);
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
}

void
sql_require_user(void)
{
	Relation	store = sql_open_store_if_any(false);
	StoreError	error;

	if (store == NULL)
		return;
	error = store_check_user(store, sql_caller(store));
	relation_close(store, AccessShareLock);
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
}

void
sql_require_leases(const int64 *ids, int n)
{
	Relation	store = sql_open_store_if_any(false);
	const StoreCaller *caller;
	StoreError	error = STORE_OK;
	uint64		auth_revision;
	int			i;

	if (store == NULL)
		return;
	if (n > 1 && !store_auth_enabled(store, &auth_revision))
		n = 0;
	caller = sql_caller(store);
	for (i = 0; i < n && error == STORE_OK; i++)
		error = store_check_lease(store, caller, STORE_WRITE, ids[i]);
	relation_close(store, AccessShareLock);
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
}

/* ----------------------------------------------------------------
 *	Rows of quorum.mvcc and quorum.raft_log
 * ----------------------------------------------------------------
 */

/* What a scan of quorum.mvcc may return */
typedef struct ScanAccess
{
	MemoryContext context;		/* of the scan */
	Relation	store;
	Oid			role;			/* that has begun the scan */
	ProtobufCBinaryData prefix; /* of the session, at that time */
	bool		auth_enabled;	/* when the permissions were read */
	uint64		auth_revision;
	StorePermissions *permissions;	/* NULL: all keys */
} ScanAccess;

static void
read_permissions(ScanAccess *access)
{
	MemoryContext old = MemoryContextSwitchTo(access->context);
	StoreError	error;

	/* first, so that a change in between is noticed at the next row */
	access->auth_enabled = store_auth_enabled(access->store,
											  &access->auth_revision);
	error = store_permissions(access->store,
							  sql_caller_of_role(access->store, access->role),
							  &access->permissions);
	MemoryContextSwitchTo(old);
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
}

/*
 * sql_scan_begin
 *
 * The log contains the writes of all users, so only root may read it.  In the
 * store, a role sees the versions of the keys below its prefix that it may read.
 * Returns what to pass to sql_scan_permits(), or NULL if no check of single rows is needed.
 */
void *
sql_scan_begin(Relation rel, StorageKind kind)
{
	ScanAccess *access;

	if (kind == STORAGE_LOG)
	{
		sql_require_admin();
		return NULL;
	}
	if (!store_is_formatted(rel) || sql_caller(rel)->user == caller_root)
		return NULL;
	access = palloc(sizeof(ScanAccess));
	access->context = CurrentMemoryContext;
	access->store = rel;
	access->role = GetUserId();
	access->prefix = prefix_current();
	read_permissions(access);
	return access;
}

/*
 * sql_scan_permits
 *
 * A scan has no snapshot, so a cursor returns what was written long after it
 * was opened.  Therefore each row needs the permissions as they are now.
 */
bool
sql_scan_permits(void *arg, const TreeItem *item)
{
	ScanAccess *access = arg;
	uint64		revision;

	if (store_auth_enabled(access->store, &revision) != access->auth_enabled ||
		revision != access->auth_revision)
		read_permissions(access);
	if (access->permissions == NULL && access->prefix.len == 0)
		return true;
	return store_item_permitted(item, access->permissions) &&
		prefix_covers(access->prefix, bytes_of(item->key.data, item->key.len));
}
