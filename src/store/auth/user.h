/*-------------------------------------------------------------------------
 *
 * user.h
 *	  The rules by which readers and the writer judge a caller alike.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/user.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_USER_H
#define PGQ_STORE_USER_H

#include "store/auth/permission.h"

/*
 * What a user may do, in the current memory context.  roles are those of its
 * roles that exist.
 */
extern StorePermissions *user_permissions(const Authpb__User *user,
										  Authpb__Role *const *roles,
										  int nroles);

/*
 * Does a PostgreSQL role need a user even in a closed store?  Each application
 * can SET ROLE to the role of its privileges, and would so get all keys.
 */
static inline bool
user_is_needed_by(const char *role)
{
	return strncmp(role, "quorum_", strlen("quorum_")) == 0;
}

/*
 * What a caller may do, in *result.  name is the user that it names, or NULL for
 * a PostgreSQL role.  found has the permissions of its user, and is NULL if there
 * is none.  needs_user: etcd's authentication is enabled, the user map names a
 * user for the role, or user_is_needed_by() it.
 */
extern StoreError user_judge(const char *name, const StorePermissions *found,
							 bool needs_user, const StorePermissions **result);

/*
 * Could the credentials of a caller have ended since this auth revision, at which
 * they were checked?  etcd assumes so after each change.  For an application only
 * its own count, or each new role would fail calls of all the others.
 */
static inline bool
user_check_is_outdated(const StorePermissions *found, uint64 checked_at,
					   uint64 auth_revision)
{
	if (checked_at == 0 || checked_at >= auth_revision)
		return false;
	return found == NULL || !found->follows_login ||
		found->changed_at > checked_at;
}

#endif							/* PGQ_STORE_USER_H */
