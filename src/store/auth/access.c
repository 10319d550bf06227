/*-------------------------------------------------------------------------
 *
 * access.c
 *	  Read access for users and roles: may this caller read that?
 *
 * A reader finds users, roles and the user map in the tree, as of the auth
 * revision in the meta.  The versions of an auth revision stay in the tree
 * until the next auth revision is published.  So the reader looks at the meta
 * again afterwards.  If the auth revision is still the same, everything it
 * read belongs to one state; otherwise it reads again.
 *
 * Each process caches the permissions of a few callers until the auth revision
 * changes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/access.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "util/compat.h"
#include "store/auth/auth.h"
#include "store/auth/user.h"
#include "store/mvcc/items.h"
#include "store/read/meta.h"
#include "util/pbmem.h"
#include "store/read/read.h"
#include "store/store_int.h"

/*
 * Number of callers whose permissions a process caches, each in the place that
 * its name hashes to.  The gateway acts for all applications.
 */
#define REMEMBERED_CALLERS	256

/* A cached caller and its permissions, in a memory context of its own */
typedef struct Finding
{
	MemoryContext context;		/* NULL: unused entry */
	PgqRelNode	file;			/* the store that it was read from */
	uint32		generation;
	uint64		auth_revision;
	/* user and role as the caller gave them, or NULL */
	char	   *user;
	char	   *role;
	StoreError	error;			/* why there is no user for the caller */
	const StorePermissions *permissions;
} Finding;

static Finding findings[REMEMBERED_CALLERS];

/* ----------------------------------------------------------------
 *	Reading items as of an auth revision
 * ----------------------------------------------------------------
 */

/* The value of an item, in the current memory context; NULL if there is none */
static char *
read_item(Relation tree, uint8 space, const char *name, uint64 auth_revision,
		  uint32 *len)
{
	TreeKey		key;
	TreeItem	item;
	size_t		name_len = strlen(name);
	char	   *value;

	/* callers may send any name; none of this length can exist */
	if (name_len > AUTH_MAX_NAME_BYTES)
		return NULL;
	auth_tree_key(&key, space, name, name_len, auth_revision);
	if (!tree_lookup(tree, TREE_MAIN, &key, true, &item) ||
		item.key.space != space ||
		!bytes_equal(item.key.data, item.key.len, key.data, key.len) ||
		item.value_len == 0)
		return NULL;
	value = palloc(item.value_len + 1);
	memcpy(value, item.value, item.value_len);
	value[item.value_len] = '\0';
	*len = item.value_len;
	return value;
}

static ProtobufCMessage *
read_message(Relation tree, uint8 space, const char *name, uint64 auth_revision,
			 const ProtobufCMessageDescriptor *descriptor)
{
	uint32		len;
	char	   *value = read_item(tree, space, name, auth_revision, &len);

	return value == NULL ? NULL : auth_unpack(descriptor, value, len);
}

static Authpb__User *
read_user(Relation tree, const char *name, uint64 auth_revision)
{
	return (Authpb__User *) read_message(tree, SPACE_USER, name, auth_revision,
										 &authpb__user__descriptor);
}

static Authpb__Role *
read_role(Relation tree, const char *name, uint64 auth_revision)
{
	return (Authpb__Role *) read_message(tree, SPACE_ROLE, name, auth_revision,
										 &authpb__role__descriptor);
}

/* ----------------------------------------------------------------
 *	The permissions of a caller
 * ----------------------------------------------------------------
 */

/* The user that a caller names itself, or NULL */
static const char *
name_of(const StoreCaller *caller)
{
	return caller->user != NULL && caller->user[0] != '\0' ? caller->user : NULL;
}

static bool
is_role(const StoreCaller *caller)
{
	return caller->role != NULL && caller->role[0] != '\0';
}

/*
 * Find the user that the caller stands for, as of an auth revision, by the
 * same rules as for commands (find_permissions() in auth_apply.c).  Returns NULL
 * if there is none, and sets *needs_user if the caller must have one.
 */
static Authpb__User *
find_user(Relation tree, const StoreCaller *caller, uint64 auth_revision,
		  bool *needs_user)
{
	const char *name = name_of(caller);
	uint32		len;

	if (name == NULL && is_role(caller))
	{
		name = read_item(tree, SPACE_USER_MAP, caller->role, auth_revision,
						 &len);
		*needs_user |= name != NULL || user_is_needed_by(caller->role);
		if (name == NULL)
			name = caller->role;
	}
	return name != NULL ? read_user(tree, name, auth_revision) : NULL;
}

/*
 * The permissions of a user as of an auth revision, in the current memory
 * context
 */
static StorePermissions *
make_permissions(Relation tree, const Authpb__User *user, uint64 auth_revision)
{
	Authpb__Role **roles = palloc(Max(user->n_roles, 1) *
								  sizeof(Authpb__Role *));
	int			nroles = 0;
	size_t		i;

	for (i = 0; i < user->n_roles; i++)
	{
		Authpb__Role *role = read_role(tree, user->roles[i], auth_revision);

		if (role != NULL)
			roles[nroles++] = role;
	}
	return user_permissions(user, roles, nroles);
}

static bool
same_name(const char *a, const char *b)
{
	if (a == NULL || b == NULL)
		return a == b;
	return strcmp(a, b) == 0;
}

static Finding *
place_of(const StoreCaller *caller)
{
	const char *name = caller->user != NULL ? caller->user : caller->role;

	if (name == NULL)
		return &findings[0];
	return &findings[hash_bytes((const unsigned char *) name, strlen(name)) %
					 REMEMBERED_CALLERS];
}

/*
 * Look up the cache.  Returns NULL if the caller is not in it, or if its entry
 * belongs to an older state.
 */
static Finding *
remembered(Relation tree, const StoreCaller *caller, const MetaHead *head)
{
	Finding    *finding = place_of(caller);

	if (finding->context != NULL &&
		finding->auth_revision == head->auth_revision &&
		PgqRelNodeEquals(finding->file, PgqRelationNode(tree)) &&
		finding->generation == head->generation &&
		same_name(finding->user, caller->user) &&
		same_name(finding->role, caller->role))
		return finding;
	return NULL;
}

static void
forget(Finding *finding)
{
	if (finding->context != NULL)
		MemoryContextDelete(finding->context);
	memset(finding, 0, sizeof(*finding));
}

/*
 * Read the permissions of a caller from the tree and put them into the cache.
 * *head is set to the meta that they belong to.
 */
static Finding *
find_out(Relation tree, const StoreCaller *caller, MetaHead *head)
{
	Finding    *finding = place_of(caller);
	MemoryContext context;

	forget(finding);
	context = AllocSetContextCreate(CurrentMemoryContext,
									"pg_quorum permissions",
									ALLOCSET_SMALL_SIZES);
	for (;;)
	{
		MemoryContext old_context = MemoryContextSwitchTo(context);
		const StorePermissions *permissions = NULL;
		StoreError	error = STORE_USER_EMPTY;
		bool		needs_user = head->auth_is_strict;
		Authpb__User *user = find_user(tree, caller, head->auth_revision,
									   &needs_user);
		MetaHead	after;

		if (user != NULL)
			permissions = make_permissions(tree, user, head->auth_revision);
		if (name_of(caller) != NULL || is_role(caller))
			error = user_judge(name_of(caller), permissions, needs_user,
							   &permissions);
		read_head(tree, &after);
		if (after.auth_revision == head->auth_revision)
		{
			finding->file = PgqRelationNode(tree);
			finding->generation = head->generation;
			finding->auth_revision = head->auth_revision;
			finding->user = caller->user != NULL ? pstrdup(caller->user) : NULL;
			finding->role = caller->role != NULL ? pstrdup(caller->role) : NULL;
			finding->error = error;
			finding->permissions = permissions;
			MemoryContextSwitchTo(old_context);
			MemoryContextSetParent(context, TopMemoryContext);
			finding->context = context;
			return finding;
		}
		MemoryContextSwitchTo(old_context);
		MemoryContextReset(context);
		*head = after;
		CHECK_FOR_INTERRUPTS();
	}
}

/*
 * The permissions of a caller.  *known is a meta just read, in which
 * authentication is on.  *permissions is valid until the next call.
 */
static StoreError
caller_permissions(Relation tree, const StoreCaller *caller,
				   const MetaHead *known, const StorePermissions **permissions)
{
	MetaHead	head = *known;
	Finding    *finding = remembered(tree, caller, &head);

	*permissions = NULL;
	if (finding == NULL)
		finding = find_out(tree, caller, &head);
	if (user_check_is_outdated(finding->permissions, caller->auth_revision,
							   head.auth_revision))
		return STORE_AUTH_OLD_REVISION;
	*permissions = finding->permissions;
	return finding->error;
}

/*
 * access_check
 *		May the caller do this to the range, as of a meta just read?
 *
 * Returns STORE_OK if authentication is off.
 */
StoreError
access_check(Relation tree, const StoreCaller *caller, const MetaHead *head,
			 StoreAccess access, const char *key, uint32 key_len,
			 const char *range_end, uint32 range_end_len)
{
	const StorePermissions *permissions;
	StoreError	error;

	if (!head->auth_enabled || caller == NULL)
		return STORE_OK;
	error = caller_permissions(tree, caller, head, &permissions);
	if (error != STORE_OK)
		return error;
	return store_permits(permissions, access, key, key_len, range_end,
						 range_end_len) ?
		STORE_OK : STORE_PERMISSION_DENIED;
}

StoreError
store_check_access(Relation tree, const StoreCaller *caller, StoreAccess access,
				   const char *key, uint32 key_len,
				   const char *range_end, uint32 range_end_len)
{
	MetaHead	head;

	if (caller == NULL)
		return STORE_OK;
	read_head(tree, &head);
	return access_check(tree, caller, &head, access, key, key_len, range_end,
						range_end_len);
}

/*
 * The permissions that a caller has now; NULL if it may do everything because
 * authentication is off or it is the member itself.  Valid until the next call.
 */
static StoreError
current_permissions(Relation tree, const StoreCaller *caller,
					const StorePermissions **permissions)
{
	MetaHead	head;

	*permissions = NULL;
	if (caller == NULL)
		return STORE_OK;
	read_head(tree, &head);
	return head.auth_enabled ?
		caller_permissions(tree, caller, &head, permissions) : STORE_OK;
}

StoreError
store_check_user(Relation tree, const StoreCaller *caller)
{
	const StorePermissions *permissions;

	return current_permissions(tree, caller, &permissions);
}

bool
store_is_application(Relation tree, const StoreCaller *caller)
{
	const StorePermissions *permissions;

	return current_permissions(tree, caller, &permissions) == STORE_OK &&
		permissions != NULL && permissions->follows_login;
}

uint64
store_admission(Relation tree, const StoreCaller *caller)
{
	const StorePermissions *permissions;

	(void) current_permissions(tree, caller, &permissions);
	return permissions != NULL ? permissions->admitted_at : 0;
}

StoreError
store_check_admin(Relation tree, const StoreCaller *caller)
{
	const StorePermissions *permissions;
	StoreError	error = current_permissions(tree, caller, &permissions);

	if (error != STORE_OK || permissions == NULL)
		return error;
	return permissions->everything ? STORE_OK : STORE_PERMISSION_DENIED;
}

StoreError
store_check_lease(Relation tree, const StoreCaller *caller, StoreAccess access,
				  int64 id)
{
	const StorePermissions *permissions;
	StoreError	error = current_permissions(tree, caller, &permissions);
	StoreView	view;
	int64		compacted;
	bool		permitted;

	if (error != STORE_OK || permissions == NULL)
		return error;
	if (access == STORE_WRITE && permissions->only_reads)
		return STORE_PERMISSION_DENIED;

	/*
	 * A compaction can remove the version of a key that is looked for, but only
	 * after a newer one was published.
	 */
	do
	{
		CHECK_FOR_INTERRUPTS();
		read_view(&view, tree);
		permitted = lease_permitted(&view, NULL, id, permissions, access);
		error = read_verify(tree, view.head.generation, view.latest,
							&compacted);
	} while (error == STORE_COMPACTED);
	if (error != STORE_OK)
		return error;
	return permitted ? STORE_OK : STORE_PERMISSION_DENIED;
}

static void
copy_intervals(IntervalSet *copy, const IntervalSet *set)
{
	int			i;

	copy->n = set->n;
	copy->intervals = palloc(Max(set->n, 1) * sizeof(KeyInterval));
	for (i = 0; i < set->n; i++)
	{
		const KeyInterval *interval = &set->intervals[i];

		copy->intervals[i] = *interval;
		copy->intervals[i].start = memcpy(palloc(interval->start_len + 1),
										  interval->start, interval->start_len);
		if (!interval->open)
			copy->intervals[i].end = memcpy(palloc(interval->end_len + 1),
											interval->end, interval->end_len);
	}
}

StoreError
store_permissions(Relation tree, const StoreCaller *caller,
				  StorePermissions **permissions)
{
	const StorePermissions *found;
	StoreError	error = current_permissions(tree, caller, &found);

	*permissions = NULL;
	if (error != STORE_OK || found == NULL || found->everything)
		return error;
	*permissions = palloc0(sizeof(StorePermissions));
	(*permissions)->only_reads = found->only_reads;
	copy_intervals(&(*permissions)->allowed[STORE_READ],
				   &found->allowed[STORE_READ]);
	copy_intervals(&(*permissions)->allowed[STORE_WRITE],
				   &found->allowed[STORE_WRITE]);
	return STORE_OK;
}

bool
store_item_permitted(const TreeItem *item, const StorePermissions *permissions)
{
	return space_letter(item->key.space) == SPACE_KEY &&
		store_permits(permissions, STORE_READ, item->key.data, item->key.len,
					  NULL, 0);
}

bool
store_auth_enabled(Relation tree, uint64 *auth_revision)
{
	MetaHead	head;

	read_head(tree, &head);
	*auth_revision = head.auth_revision;
	return head.auth_enabled;
}

StoreAuthState
store_auth_state(Relation tree)
{
	MetaHead	head;

	read_head(tree, &head);
	return (StoreAuthState) {head.auth_enabled, head.auth_is_strict, head.auth_revision};
}

/* ----------------------------------------------------------------
 *	Lists
 * ----------------------------------------------------------------
 */

StoreAuthItem *
read_auth_items(Relation tree, const Quorum__StoreMeta *meta, int *nitems)
{
	static const uint8 spaces[] = {SPACE_ROLE, SPACE_USER, SPACE_USER_MAP};
	uint32		generation = tree_generation(tree);
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	StoreAuthItem *items = NULL;
	int			max = 0;
	int			n = 0;
	int			i;

	for (i = 0; i < (int) lengthof(spaces); i++)
	{
		TreeKey		seek_key;
		TreeItem	item;
		char		name[TREE_MAX_KEY_BYTES];
		uint32		name_len = 0;
		bool		seen = false;	/* a version of this name was seen */

		number_tree_key(&seek_key, spaces[i], 0, 0);
		tree_seek(scan, &seek_key);
		while (tree_next(scan, &item) && item.key.space == spaces[i])
		{
			StoreAuthItem *copy;

			CHECK_FOR_INTERRUPTS();
			if (auth_item_revision(&item.key) > meta->auth_revision)
				continue;
			if (seen &&
				bytes_equal(item.key.data, item.key.len, name, name_len))
				continue;
			seen = true;
			memcpy(name, item.key.data, item.key.len);
			name_len = item.key.len;
			if (item.value == NULL && !tree_scan_value(scan, &item))
				continue;
			if (item.value_len == 0)
				continue;

			items = array_grow(items, n, &max, sizeof(*items));
			copy = &items[n++];
			copy->key = item.key;
			copy->key.data = memcpy(palloc(name_len + 1), name, name_len);
			((char *) copy->key.data)[name_len] = '\0';
			copy->value = memcpy(palloc(item.value_len + 1), item.value,
								 item.value_len);
			((char *) copy->value)[item.value_len] = '\0';
			copy->value_len = item.value_len;
		}
	}
	tree_scan_end(scan);
	tree_require_generation(tree, generation);
	*nitems = n;
	return items;
}

/*
 * Read users, roles and the user map as of one auth revision, which is
 * returned in *auth_revision.  If the auth revision changes meanwhile,
 * everything is read again.
 */
static StoreAuthItem *
read_all(Relation tree, int *nitems, uint64 *auth_revision)
{
	for (;;)
	{
		Quorum__StoreMeta *meta = store_read_meta(tree);
		StoreAuthItem *items = read_auth_items(tree, meta, nitems);
		MetaHead	head;

		read_head(tree, &head);
		if (head.auth_revision == meta->auth_revision)
		{
			*auth_revision = head.auth_revision;
			return items;
		}
		CHECK_FOR_INTERRUPTS();
	}
}

StoreError
store_read_auth(Relation tree, const StoreCaller *caller, StoreAuthList *list)
{
	Authpb__User *self = NULL;
	StoreAuthItem *items;
	StoreError	error;
	MetaHead	head;
	uint64		shown_revision;
	int			n;
	int			i;

	memset(list, 0, sizeof(*list));

	/* The list must belong to the state in which the caller was checked. */
	do
	{
		CHECK_FOR_INTERRUPTS();
		read_head(tree, &head);
		error = store_check_admin(tree, caller);
		if (error == STORE_PERMISSION_DENIED)
		{
			/* a user without the role root sees itself and its own roles */
			self = find_user(tree, caller, head.auth_revision,
							 &head.auth_is_strict);
			if (self != NULL)
				error = STORE_OK;
		}
		else
			self = NULL;
		if (error != STORE_OK)
			return error;
		items = read_all(tree, &n, &shown_revision);
	} while (shown_revision != head.auth_revision);

	for (i = 0; i < n; i++)
	{
		if (items[i].key.space == SPACE_USER)
		{
			Authpb__User *user = (Authpb__User *)
				auth_unpack(&authpb__user__descriptor, items[i].value,
							items[i].value_len);

			if (self == NULL ||
				bytes_equal((char *) self->name.data, self->name.len,
							(char *) user->name.data, user->name.len))
				list->users = lappend(list->users, user);
		}
		else if (items[i].key.space == SPACE_ROLE)
		{
			bool		shown = self == NULL;
			size_t		j;

			for (j = 0; self != NULL && j < self->n_roles; j++)
				shown |= strcmp(self->roles[j], items[i].key.data) == 0;
			if (shown)
				list->roles = lappend(list->roles,
									  auth_unpack(&authpb__role__descriptor,
												  items[i].value,
												  items[i].value_len));
		}
		else if (self == NULL ||
				 bytes_equal((char *) self->name.data, self->name.len,
							 items[i].value, items[i].value_len))
		{
			Quorum__UserMapRequest *entry = palloc(sizeof(*entry));

			quorum__user_map_request__init(entry);
			entry->role_name = (char *) items[i].key.data;
			entry->user_name = (char *) items[i].value;
			list->map = lappend(list->map, entry);
		}
	}
	return STORE_OK;
}

Authpb__User *
store_find_user(Relation tree, const char *name, uint64 *auth_revision)
{
	MetaHead	head;

	read_head(tree, &head);
	for (;;)
	{
		Authpb__User *user = read_user(tree, name, head.auth_revision);
		MetaHead	after;

		read_head(tree, &after);
		if (after.auth_revision == head.auth_revision)
		{
			*auth_revision = head.auth_revision;
			return user;
		}
		head = after;
		CHECK_FOR_INTERRUPTS();
	}
}
