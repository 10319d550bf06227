/*-------------------------------------------------------------------------
 *
 * auth.c
 *	  Users, roles and the user map: the writer's copy in memory, and how it
 *	  gets to the tree.
 *
 * The writer keeps all of them in memory, as they are after the last command,
 * in one sorted table for each keyspace.  There are few of them, and almost
 * every command needs some.
 *
 * In the tree they are versioned like keys, with the auth revision in place of
 * the revision.  A version written by a batch has an auth revision above the
 * published one until the meta of the batch is written.  Readers look for the
 * newest version that is not above the published auth revision, so they do not
 * see it.  Therefore an interrupted batch has no visible effect, a command
 * that is applied again finds the same state as the first time, and readers
 * see all users and roles as of the same moment.
 *
 * Nobody reads old versions, so the tree holds at most two of each name: the
 * published one and, during a batch, the new one.  The next batch that changes
 * users or roles removes the older of the two.  A deleted user or role has a
 * version without a value, which is removed when no older version is left.  So
 * a batch removes only versions that a published version has replaced earlier.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/auth.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "storage/damage.h"
#include "store/auth/auth.h"
#include "util/pbmem.h"

static const uint8 table_spaces[AUTH_TABLES] = {SPACE_ROLE, SPACE_USER,
	SPACE_USER_MAP};

/* Unpack a user or role from its item into the current memory context */
ProtobufCMessage *
auth_unpack(const ProtobufCMessageDescriptor *descriptor, const char *data,
			uint32 len)
{
	ProtobufCMessage *message = pb_unpack_known(descriptor, data, len);

	if (message == NULL)
		ereport(ERROR,
				(errdamage(NULL),
				 errmsg("damaged user or role in the key-value store")));
	return message;
}

/*
 * The tree key of a version.  A seek to it finds the newest version that is
 * not above this auth revision.
 */
void
auth_tree_key(TreeKey *tree_key, uint8 space, const char *name, uint32 len,
			  uint64 auth_revision)
{
	tree_key->space = space;
	tree_key->len = (uint16) Min(len, TREE_MAX_KEY_BYTES);
	tree_key->data = name;
	tree_key->major = ~auth_revision;
	tree_key->minor = 0;
}

/* ----------------------------------------------------------------
 *	Items in memory
 * ----------------------------------------------------------------
 */

/*
 * The position of a name in the table.  If it is not there, *found is false
 * and the result is the position where it belongs.
 */
static int
position_of(const AuthTable *table, const char *name, uint32 len, bool *found)
{
	int			low = 0;
	int			high = table->n;

	*found = false;
	while (low < high)
	{
		int			middle = low + (high - low) / 2;
		const AuthItem *item = table->items[middle];
		int			cmp = bytes_compare(item->name, item->name_len, name, len);

		if (cmp == 0)
		{
			*found = true;
			return middle;
		}
		if (cmp < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Find a user, role or entry of the user map; NULL if there is none */
AuthItem *
auth_find(AuthTable *table, const char *name, uint32 len)
{
	bool		found;
	int			i = position_of(table, name, len, &found);

	return found && table->items[i]->data != NULL ? table->items[i] : NULL;
}

static AuthItem *
enter_item(AuthState *auth, AuthTable *table, const char *name, uint32 len)
{
	bool		found;
	int			i = position_of(table, name, len, &found);
	AuthItem   *item;
	MemoryContext old_context;

	if (found)
		return table->items[i];

	old_context = MemoryContextSwitchTo(auth->context);
	item = palloc0(sizeof(AuthItem));
	item->name = palloc(len + 1);
	memcpy(item->name, name, len);
	item->name[len] = '\0';
	item->name_len = len;
	table->items = array_grow(table->items, table->n, &table->max,
							  sizeof(AuthItem *));
	MemoryContextSwitchTo(old_context);

	memmove(&table->items[i + 1], &table->items[i],
			(table->n - i) * sizeof(AuthItem *));
	table->items[i] = item;
	table->n++;
	return item;
}

/* Find an item, or create one without a value */
AuthItem *
auth_enter(Store *store, AuthTable *table, const char *name, uint32 len)
{
	return enter_item(store->auth, table, name, len);
}

static void
set_data(AuthState *auth, AuthItem *item, const char *data, uint32 len)
{
	if (item->data != NULL)
		pfree(item->data);
	item->data = NULL;
	item->len = len;
	if (data != NULL)
	{
		item->data = MemoryContextAlloc(auth->context, len + 1);
		memcpy(item->data, data, len);
		item->data[len] = '\0';
	}
}

/* Change an item as part of the batch; data NULL deletes it */
void
auth_set(Store *store, AuthItem *item, const char *data, uint32 len)
{
	set_data(store->auth, item, data, len);
	item->dirty = true;
	store->auth->dirty = true;
	store->nchanges++;
}

/* A user, unpacked into the current memory context; NULL if there is none */
Authpb__User *
auth_get_user(Store *store, const char *name)
{
	AuthItem   *item = auth_find(&store->auth->tables[AUTH_USERS], name,
								 strlen(name));

	return item == NULL ? NULL : (Authpb__User *)
		auth_unpack(&authpb__user__descriptor, item->data, item->len);
}

/* Make or replace a user or role; message NULL deletes it, if it exists */
void
auth_put(Store *store, int table, const char *name,
		 const ProtobufCMessage *message)
{
	AuthTable  *items = &store->auth->tables[table];
	size_t		len = 0;
	char	   *packed = message != NULL ? pb_pack(message, &len) : NULL;

	if (message != NULL || auth_find(items, name, strlen(name)) != NULL)
		auth_set(store, auth_enter(store, items, name, strlen(name)), packed,
				 len);
}

/*
 * Delete the entries of the user map that lead to a deleted user.  Otherwise
 * PostgreSQL roles would get the rights of a later user with the same name.
 */
void
auth_end_mapping_to(Store *store, const char *user)
{
	AuthTable  *map = &store->auth->tables[AUTH_MAP];
	int			i;

	for (i = 0; i < map->n; i++)
	{
		AuthItem   *item = map->items[i];

		if (item->data != NULL && strcmp(item->data, user) == 0)
			auth_set(store, item, NULL, 0);
	}
}

/* The position of a role among those of a user, or -1 */
int
auth_find_role_of(const Authpb__User *user, const char *role)
{
	size_t		i;

	for (i = 0; i < user->n_roles; i++)
	{
		if (strcmp(user->roles[i], role) == 0)
			return (int) i;
	}
	return -1;
}

/* The roles of a user are kept sorted */
void
auth_add_role_to(Authpb__User *user, char *role)
{
	char	  **roles = palloc((user->n_roles + 1) * sizeof(char *));
	size_t		at;

	for (at = 0; at < user->n_roles && strcmp(user->roles[at], role) < 0; at++)
		roles[at] = user->roles[at];
	roles[at] = role;
	for (; at < user->n_roles; at++)
		roles[at + 1] = user->roles[at];
	user->roles = roles;
	user->n_roles++;
}

void
auth_remove_role_from(Authpb__User *user, int at)
{
	memmove(&user->roles[at], &user->roles[at + 1],
			(user->n_roles - at - 1) * sizeof(char *));
	user->n_roles--;
}

/* Begin a new auth revision, because a command has changed something */
void
auth_revise(Store *store)
{
	store->meta->auth_revision++;
	MemoryContextReset(store->auth->permission_context);
}

/* ----------------------------------------------------------------
 *	Reading from and writing to the tree
 * ----------------------------------------------------------------
 */

static void
add_removal(TreeChange *changes, int *n, const TreeKey *key)
{
	char	   *name = palloc(key->len + 1);

	memcpy(name, key->data, key->len);
	memset(&changes[*n], 0, sizeof(TreeChange));
	changes[*n].key = *key;
	changes[*n].key.data = name;
	changes[*n].remove = true;
	(*n)++;
}

/*
 * Read one keyspace.  Versions above the published auth revision were left by
 * an interrupted batch and are removed.
 */
static void
load_table(AuthState *auth, AuthTable *table, Relation tree, uint64 published)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum auth load",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	TreeChange *removals = palloc(STORE_WRITE_SLICE * sizeof(TreeChange));
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	TreeKey		seek_key;
	TreeItem	item;
	int			n = 0;

	number_tree_key(&seek_key, table->space, 0, 0);
	tree_seek(scan, &seek_key);
	while (tree_next(scan, &item) && item.key.space == table->space)
	{
		uint64		revision = auth_item_revision(&item.key);
		AuthItem   *entry;

		if (revision > published)
		{
			add_removal(removals, &n, &item.key);
			if (n == STORE_WRITE_SLICE)
			{
				tree_apply(tree, TREE_MAIN, removals, n, NULL, 0);
				n = 0;
			}
			continue;
		}

		entry = enter_item(auth, table, item.key.data, item.key.len);
		if (entry->stored == 0)
		{
			if (item.value == NULL && !tree_scan_value(scan, &item))
				continue;
			entry->stored = revision;
			set_data(auth, entry, item.value_len > 0 ? item.value : NULL,
					 item.value_len);
		}
		else
			entry->older = revision;
	}
	tree_scan_end(scan);
	if (n > 0)
		tree_apply(tree, TREE_MAIN, removals, n, NULL, 0);
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
}

/*
 * auth_load
 *		Read the published users, roles and user map into the store's memory
 *		context.  Also removes versions that were never published.
 */
AuthState *
auth_load(Store *store, Relation tree)
{
	AuthState  *auth = MemoryContextAllocZero(store->context,
											  sizeof(AuthState));
	int			i;

	auth->context = AllocSetContextCreate(store->context, "quorum auth",
										  ALLOCSET_DEFAULT_SIZES);
	auth->permission_context = AllocSetContextCreate(auth->context,
													 "quorum permissions",
													 ALLOCSET_DEFAULT_SIZES);
	for (i = 0; i < AUTH_TABLES; i++)
	{
		auth->tables[i].space = table_spaces[i];
		load_table(auth, &auth->tables[i], tree, store->meta->auth_revision);
	}
	return auth;
}

static void
write_version(ChangeSlice *slice, uint8 space, const AuthItem *item,
			  uint64 revision, bool remove)
{
	TreeChange *change = next_change(slice);

	auth_tree_key(&change->key, space, item->name, item->name_len, revision);
	change->remove = remove;
	change->value = !remove && item->data != NULL ? item->data : "";
	change->value_len = !remove && item->data != NULL ? item->len : 0;
}

/*
 * auth_write
 *		Write what the batch has changed in a table, in key order, newest
 *		versions first.
 *
 * The state in memory stays as it is until auth_written().
 */
void
auth_write(Store *store, int table, ChangeSlice *slice)
{
	AuthTable  *items = &store->auth->tables[table];
	int			i;

	if (!store->auth->dirty)
		return;
	for (i = 0; i < items->n; i++)
	{
		const AuthItem *item = items->items[i];

		if (item->dirty)
			write_version(slice, items->space, item, store->meta->auth_revision,
						  false);
		if (item->older != 0)
			write_version(slice, items->space, item, item->older, true);
		else if (!item->dirty && item->data == NULL && item->stored != 0)
			write_version(slice, items->space, item, item->stored, true);
	}
}

/* The batch is written: update which versions are in the tree */
static void
note_written(Store *store, AuthTable *table)
{
	int			kept = 0;
	int			i;

	for (i = 0; i < table->n; i++)
	{
		AuthItem   *item = table->items[i];
		bool		gone = !item->dirty && item->data == NULL &&
			item->older == 0;

		item->older = 0;
		if (gone)
		{
			pfree(item->name);
			pfree(item);
			continue;
		}
		if (item->dirty)
		{
			item->older = item->stored;
			item->stored = store->meta->auth_revision;
			item->dirty = false;
		}
		table->items[kept++] = item;
	}
	table->n = kept;
}

void
auth_written(Store *store)
{
	int			i;

	if (!store->auth->dirty)
		return;
	for (i = 0; i < AUTH_TABLES; i++)
		note_written(store, &store->auth->tables[i]);
	store->auth->dirty = false;
}
