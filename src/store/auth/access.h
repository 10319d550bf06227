/*-------------------------------------------------------------------------
 *
 * access.h
 *	  Users and their permissions, for readers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/access.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_ACCESS_H
#define PGQ_STORE_ACCESS_H

#include "authpb.pb-c.h"
#include "store/store.h"

typedef enum StoreAccess
{
	STORE_READ,
	STORE_WRITE
} StoreAccess;

/*
 * reader: store_check_access() returns STORE_OK if the caller has this access
 * to every key of the range (etcd's range_end conventions), otherwise the
 * reason why not.  The read functions below check this by themselves; call it
 * only when reading on behalf of several callers at once.  store_check_admin()
 * checks whether the caller may do what needs the role root, and
 * store_check_user() whether it is admitted at all.
 */
extern StoreError store_check_access(Relation tree, const StoreCaller *caller,
									 StoreAccess access,
									 const char *key, uint32 key_len,
									 const char *range_end,
									 uint32 range_end_len);
extern StoreError store_check_user(Relation tree, const StoreCaller *caller);
extern StoreError store_check_admin(Relation tree, const StoreCaller *caller);

/* reader: is the caller admitted, as a user that follows a login? */
extern bool store_is_application(Relation tree, const StoreCaller *caller);

/* reader: a number that changes when the caller's credentials are revoked */
extern uint64 store_admission(Relation tree, const StoreCaller *caller);

/*
 * reader: store_check_access() for all keys that are attached to a lease.  STORE_OK if
 * there are none, or no such lease.  The time that this takes does not depend
 * on the number of keys.
 *
 * This member may be behind the others.  That cannot refuse a user its own
 * lease: the user got the permission before it attached the keys.
 */
extern StoreError store_check_lease(Relation tree, const StoreCaller *caller,
									StoreAccess access, int64 id);

/*
 * reader: the permissions of a caller, for code that checks many keys.  The
 * result is palloc'd, or NULL if the caller may do everything.  It is valid at
 * the moment of the call; later changes of users and roles are not in it.
 */
typedef struct StorePermissions StorePermissions;
extern StoreError store_permissions(Relation tree, const StoreCaller *caller,
									StorePermissions **permissions);
extern bool store_permits(const StorePermissions *permissions,
						  StoreAccess access, const char *key, uint32 key_len,
						  const char *range_end, uint32 range_end_len);

/*
 * reader: returns whether authentication is on.  *auth_revision is set to the
 * auth revision, which grows with every change of users, roles or the user
 * map, and when authentication is turned off.
 */
extern bool store_auth_enabled(Relation tree, uint64 *auth_revision);

/* reader: the same, and why it is on */
typedef struct StoreAuthState
{
	bool		enabled;
	bool		is_strict;		/* by etcd's switch: each caller needs a user */
	uint64		revision;
} StoreAuthState;
extern StoreAuthState store_auth_state(Relation tree);

/*
 * reader: users (Authpb__User *), roles (Authpb__Role *) and the user map
 * (Quorum__UserMapRequest *), each ordered by name, all as of the same auth
 * revision.  A caller without the role root gets only its own user and the
 * roles of that user.
 */
typedef struct StoreAuthList
{
	List	   *users;
	List	   *roles;
	List	   *map;
} StoreAuthList;
extern StoreError store_read_auth(Relation tree, const StoreCaller *caller,
								  StoreAuthList *list);

/*
 * reader: one user with its password verifier, for authentication; NULL if
 * there is no such user
 */
extern Authpb__User *store_find_user(Relation tree, const char *name,
									 uint64 *auth_revision);

#endif							/* PGQ_STORE_ACCESS_H */
