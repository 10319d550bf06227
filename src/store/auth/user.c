/*-------------------------------------------------------------------------
 *
 * user.c
 *	  The rules by which readers and the writer judge a caller alike.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/user.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/auth/user.h"

static const StorePermissions everything = {.everything = true};

/* No role, not even root, lets the user of a reader write */
static void
confine_to_reading(StorePermissions *permissions)
{
	static KeyInterval all_keys = {.start = "", .open = true};

	if (permissions->everything)
		permissions->allowed[STORE_READ] = (IntervalSet) {&all_keys, 1};
	permissions->everything = false;
	permissions->allowed[STORE_WRITE].n = 0;
	permissions->only_reads = true;
}

StorePermissions *
user_permissions(const Authpb__User *user, Authpb__Role *const *roles,
				 int nroles)
{
	StorePermissions *permissions = permissions_make(roles, nroles);
	const Authpb__Application *application = user->application;

	for (size_t i = 0; i < user->n_roles; i++)
		permissions->everything |= strcmp(user->roles[i], STORE_ROOT) == 0;
	if (application == NULL)
		return permissions;
	if (application->privileges == QUORUM__LOGIN__PRIVILEGES__READER)
		confine_to_reading(permissions);
	permissions->follows_login = true;
	permissions->admitted_at = application->admitted_at;
	permissions->changed_at = application->changed_at;
	permissions->is_for_sql = application->is_for_sql;
	permissions->is_suspended =
		application->privileges == QUORUM__LOGIN__PRIVILEGES__DROPPED;
	return permissions;
}

/*
 * Until etcd's authentication is enabled, a closed store needs no user for those
 * whom the operator has let in by other means: by a GRANT, by an anonymous port,
 * or as root.
 */
static bool
is_let_in(const char *name, const StorePermissions *found)
{
	if (name == NULL)
		return found == NULL;
	return strcmp(name, STORE_ROOT) == 0 || strcmp(name, STORE_ANONYMOUS) == 0;
}

StoreError
user_judge(const char *name, const StorePermissions *found, bool needs_user,
		   const StorePermissions **result)
{
	*result = NULL;
	if (!needs_user && is_let_in(name, found))
		found = &everything;
	if (found == NULL)
		return name != NULL ? STORE_PERMISSION_DENIED : STORE_USER_EMPTY;
	if (found->is_suspended || (found->is_for_sql && name != NULL))
		return STORE_PERMISSION_DENIED;
	*result = found;
	return STORE_OK;
}
