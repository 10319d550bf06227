/*-------------------------------------------------------------------------
 *
 * auth.h
 *	  Users, roles and their permissions in the state machine.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/auth.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_AUTH_H
#define PGQ_STORE_AUTH_H

#include "nodes/pg_list.h"

#include "store/auth/permission.h"
#include "store/store_int.h"

/* Maximum length of the name of a user or role.  It is part of a tree key. */
#define AUTH_MAX_NAME_BYTES		STORE_MAX_KEY_BYTES

/*
 * Maximum size of a packed user or role.  Each one is an item of the tree, and
 * also kept in the raft worker's memory.
 */
#define AUTH_MAX_ITEM_BYTES		((size_t) 16 * 1024 * 1024)

/* Maximum accepted length of a password verifier */
#define AUTH_MAX_VERIFIER_BYTES 1024

/*
 * A user (a packed authpb.User), a role (a packed authpb.Role) or an entry of
 * the user map (the name of a user), as of the last applied command.
 */
typedef struct AuthItem
{
	char	   *name;
	uint32		name_len;
	char	   *data;			/* NULL: does not exist, or deleted */
	uint32		len;
	bool		dirty;			/* changed by the batch */
	/* auth revision of its newest version in the tree; 0: none */
	uint64		stored;
	/* auth revision of the version before; 0: none */
	uint64		older;
	StorePermissions *permissions;	/* of a user; computed when needed */
	/* auth revision that permissions belong to */
	uint64		permissions_revision;
} AuthItem;

/* The items of one keyspace, ordered by name */
typedef struct AuthTable
{
	uint8		space;
	AuthItem  **items;
	int			n;
	int			max;
} AuthTable;

#define AUTH_ROLES	0			/* indexes of AuthState.tables */
#define AUTH_USERS	1
#define AUTH_MAP	2
#define AUTH_TABLES 3

typedef struct AuthState
{
	MemoryContext context;		/* the tables and items */
	MemoryContext permission_context;	/* reset by auth_revise() */
	AuthTable	tables[AUTH_TABLES];
	bool		dirty;			/* the batch has changed an item */
} AuthState;

/* auth.c: the state in memory and in the tree */
extern AuthState *auth_load(Store *store, Relation tree);
extern AuthItem *auth_find(AuthTable *table, const char *name, uint32 len);
extern AuthItem *auth_enter(Store *store, AuthTable *table, const char *name,
							uint32 len);
extern void auth_set(Store *store, AuthItem *item, const char *data,
					 uint32 len);
extern Authpb__User *auth_get_user(Store *store, const char *name);
extern void auth_put(Store *store, int table, const char *name,
					 const ProtobufCMessage *message);
extern void auth_end_mapping_to(Store *store, const char *user);
extern int	auth_find_role_of(const Authpb__User *user, const char *role);
extern void auth_add_role_to(Authpb__User *user, char *role);
extern void auth_remove_role_from(Authpb__User *user, int at);
extern void auth_revise(Store *store);
extern void auth_write(Store *store, int table, ChangeSlice *slice);
extern void auth_written(Store *store);

/* auth_apply.c: commands, and permission checks for commands */
extern StoreError auth_validate(const Quorum__Command *command,
								size_t max_name);
extern StorePermissions *auth_compute_permissions(Store *store,
												  const Authpb__User *user,
												  MemoryContext context);
extern StoreError auth_permit(Store *store, const Quorum__Command *command);
extern StoreError auth_permit_trial(Store *store,
									const Quorum__Command *command);
extern StoreError auth_has_root(Store *store);
extern StoreError auth_apply(Store *store, const Quorum__Command *command);

/*
 * access.c: a user, role or entry of the user map, as read from the tree.
 * Both the name and the value are followed by a zero byte.
 */
typedef struct StoreAuthItem
{
	TreeKey		key;
	char	   *value;
	uint32		value_len;
} StoreAuthItem;

/*
 * Read all of them as of the meta's auth revision, in key order, into the
 * current memory context.  Afterwards the caller must check that the published
 * auth revision has not changed.
 */
extern StoreAuthItem *read_auth_items(Relation tree,
									  const Quorum__StoreMeta *meta,
									  int *nitems);

/*
 * Unpack a user or role from its item into the current memory context.  Raises
 * an ERROR if it is damaged.
 */
extern ProtobufCMessage *auth_unpack(const ProtobufCMessageDescriptor *descriptor,
									 const char *data, uint32 len);

/* Tree keys of the items */
extern void auth_tree_key(TreeKey *tree_key, uint8 space, const char *name,
						  uint32 len, uint64 auth_revision);
static inline uint64
auth_item_revision(const TreeKey *tree_key)
{
	return ~tree_key->major;
}

static inline bool
auth_is_space(uint8 space)
{
	return space == SPACE_ROLE || space == SPACE_USER ||
		space == SPACE_USER_MAP;
}

#endif							/* PGQ_STORE_AUTH_H */
