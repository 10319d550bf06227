/*-------------------------------------------------------------------------
 *
 * auth_apply.c
 *	  Commands about users and roles, and permission checks for all commands.
 *
 * Every command passes auth_permit() when it is applied, whether it came from
 * an SQL function or the gateway; these do not check permissions themselves.
 * The decision depends on the log and the state alone.  So all members decide
 * alike, even for the entry directly after the one that turned authentication
 * on.
 *
 * Rules, errors and the order of checks are etcd's (server/auth/store.go),
 * with two differences.  The auth revision of a token is checked also for
 * commands that need the role root.  Permissions are checked in nested
 * transactions too.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/auth_apply.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "util/bytes.h"
#include "store/leases/leased_batch.h"
#include "store/auth/auth.h"
#include "store/auth/packed_role.h"
#include "store/auth/password.h"
#include "store/auth/user.h"
#include "util/pbmem.h"

/* ----------------------------------------------------------------
 *	Checks that need no state
 * ----------------------------------------------------------------
 */

/*
 * The log never contains passwords.  The SQL functions and the gateway send a
 * verifier instead, or nothing for a user without a password.
 */
static StoreError
validate_password(const char *password, const char *verifier)
{
	size_t		len = strlen(verifier);

	if (password[0] != '\0' || len > AUTH_MAX_VERIFIER_BYTES ||
		(len > 0 && !password_verifier_is_valid(verifier, len)))
		return STORE_INVALID_REQUEST;
	return STORE_OK;
}

static StoreError
validate_permission(const Authpb__Permission *permission)
{
	if (permission == NULL)
		return STORE_PERMISSION_NOT_GIVEN;
	if (!permission_range_is_valid((const char *) permission->key.data,
								   permission->key.len,
								   (const char *) permission->range_end.data,
								   permission->range_end.len))
		return STORE_INVALID_AUTH_MANAGEMENT;
	if (permission->permtype != AUTHPB__PERMISSION__TYPE__READ &&
		permission->permtype != AUTHPB__PERMISSION__TYPE__WRITE &&
		permission->permtype != AUTHPB__PERMISSION__TYPE__READWRITE)
		return STORE_INVALID_REQUEST;
	return STORE_OK;
}

static StoreError
validate_new_name(const char *name, size_t max_name, StoreError if_empty)
{
	if (name[0] == '\0')
		return if_empty;
	return strlen(name) > max_name ? STORE_KEY_TOO_LARGE : STORE_OK;
}

/*
 * auth_validate
 *		The part of store_validate() for commands about users and roles.
 */
StoreError
auth_validate(const Quorum__Command *command, size_t max_name)
{
	StoreError	error;

	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_AUTH_USER_ADD:
			error = validate_new_name(command->auth_user_add->name, max_name,
									  STORE_USER_EMPTY);
			if (error != STORE_OK)
				return error;
			return validate_password(command->auth_user_add->password,
									 command->auth_user_add->hashedpassword);
		case QUORUM__COMMAND__OP_AUTH_USER_CHANGE_PASSWORD:
			return validate_password(command->auth_user_change_password->password,
									 command->auth_user_change_password->hashedpassword);
		case QUORUM__COMMAND__OP_AUTH_ROLE_ADD:
			return validate_new_name(command->auth_role_add->name, max_name,
									 STORE_ROLE_EMPTY);
		case QUORUM__COMMAND__OP_AUTH_ROLE_GRANT_PERMISSION:
			return validate_permission(command->auth_role_grant_permission->perm);
		case QUORUM__COMMAND__OP_USER_MAP:
			return validate_new_name(command->user_map->role_name, max_name,
									 STORE_INVALID_REQUEST);
		default:
			return STORE_OK;
	}
}

/* ----------------------------------------------------------------
 *	Unpacking and packing users and roles
 * ----------------------------------------------------------------
 *
 * Everything is allocated in the current memory context, which lasts for one
 * command.
 */

static AuthItem *
find_item(Store *store, int table, const char *name)
{
	return auth_find(&store->auth->tables[table], name, strlen(name));
}

static Authpb__User *
unpack_user(const AuthItem *item)
{
	return (Authpb__User *) auth_unpack(&authpb__user__descriptor, item->data,
										item->len);
}

static Authpb__Role *
unpack_role(const AuthItem *item)
{
	return (Authpb__Role *) auth_unpack(&authpb__role__descriptor, item->data,
										item->len);
}

/*
 * Is the message small enough to be stored?  Must be checked before anything
 * is changed.
 */
static bool
message_fits(const ProtobufCMessage *message)
{
	return protobuf_c_message_get_packed_size(message) <= AUTH_MAX_ITEM_BYTES;
}

static void
save_message(Store *store, AuthItem *item, const ProtobufCMessage *message)
{
	size_t		len;
	char	   *packed = pb_pack(message, &len);

	auth_set(store, item, packed, len);
}

static bool
has_root_role(const Authpb__User *user)
{
	return auth_find_role_of(user, STORE_ROOT) >= 0;
}

/* ----------------------------------------------------------------
 *	Permission checks
 * ----------------------------------------------------------------
 */

/* The permissions of a user, allocated in this memory context */
StorePermissions *
auth_compute_permissions(Store *store, const Authpb__User *user,
						 MemoryContext context)
{
	StorePermissions *permissions;
	Authpb__Role **roles;
	MemoryContext old_context;
	int			nroles = 0;
	size_t		i;

	roles = palloc(Max(user->n_roles, 1) * sizeof(Authpb__Role *));
	for (i = 0; i < user->n_roles; i++)
	{
		AuthItem   *role = find_item(store, AUTH_ROLES, user->roles[i]);

		if (role != NULL)
			roles[nroles++] = unpack_role(role);
	}
	old_context = MemoryContextSwitchTo(context);
	permissions = user_permissions(user, roles, nroles);
	MemoryContextSwitchTo(old_context);
	return permissions;
}

/* The same, cached until the auth revision changes */
static const StorePermissions *
permissions_of(Store *store, AuthItem *item)
{
	if (item->permissions != NULL &&
		item->permissions_revision == store->meta->auth_revision)
		return item->permissions;

	item->permissions = auth_compute_permissions(store, unpack_user(item),
												 store->auth->permission_context);
	item->permissions_revision = store->meta->auth_revision;
	return item->permissions;
}

/* Find the permissions of the caller on whose behalf a command is executed */
static StoreError
find_permissions(Store *store, const Quorum__Command *command,
				 const StorePermissions **permissions)
{
	const char *name = command->user[0] != '\0' ? command->user : NULL;
	bool		needs_user = store->meta->auth_enabled;
	const StorePermissions *found;
	AuthItem   *user;

	if (name != NULL)
		user = find_item(store, AUTH_USERS, name);
	else if (command->role[0] != '\0')
	{
		AuthItem   *mapped = find_item(store, AUTH_MAP, command->role);

		user = find_item(store, AUTH_USERS, mapped != NULL ? mapped->data :
						 command->role);
		needs_user |= mapped != NULL || user_is_needed_by(command->role);
	}
	else
		return STORE_USER_EMPTY;
	found = user != NULL ? permissions_of(store, user) : NULL;
	if (name != NULL && user_check_is_outdated(found, command->auth_revision,
											   store->meta->auth_revision))
		return STORE_AUTH_OLD_REVISION;
	return user_judge(name, found, needs_user, permissions);
}

static bool
permits(const StorePermissions *permissions, StoreAccess access,
		const ProtobufCBinaryData *key, const ProtobufCBinaryData *range_end)
{
	return store_permits(permissions, access, (const char *) key->data,
						 key->len,
						 range_end != NULL ? (const char *) range_end->data :
						 NULL, range_end != NULL ? range_end->len : 0);
}

/*
 * Attaching a key to a lease, like revoking the lease, affects how long all
 * keys of the lease live.  So it needs write permission for all of them.
 */
static bool
permits_lease(Store *store, const StorePermissions *permissions, int64 lease)
{
	return lease == 0 ||
		lease_permitted(&store->view, store->lease_edits, lease, permissions,
						STORE_WRITE);
}

/*
 * The leases that a transaction names.  It can name a lease with many keys
 * thousands of times, so all leases are checked at the end, each of them once.
 */
typedef struct NamedLeases
{
	int64	   *ids;
	int			n;
	int			max;
} NamedLeases;

static void
name_lease(NamedLeases *leases, int64 lease)
{
	if (lease == 0 || (leases->n > 0 && leases->ids[leases->n - 1] == lease))
		return;
	leases->ids = array_grow(leases->ids, leases->n, &leases->max,
							 sizeof(int64));
	leases->ids[leases->n++] = lease;
}

/* qsort comparator */
static int
lease_id_cmp(const void *a, const void *b)
{
	int64		x = *(const int64 *) a;
	int64		y = *(const int64 *) b;

	return x < y ? -1 : x > y ? 1 : 0;
}

static bool
permits_leases(Store *store, const StorePermissions *permissions,
			   NamedLeases *leases)
{
	int			i;

	if (leases->n > 1)
		qsort(leases->ids, leases->n, sizeof(int64), lease_id_cmp);
	for (i = 0; i < leases->n; i++)
	{
		view_poll(&store->view);
		if ((i == 0 || leases->ids[i] != leases->ids[i - 1]) &&
			!permits_lease(store, permissions, leases->ids[i]))
			return false;
	}
	return true;
}

/* The caller must check the lease that this adds to *leases. */
static bool
permits_put(const StorePermissions *permissions,
			const Etcdserverpb__PutRequest *put, NamedLeases *leases)
{
	if (!put->ignore_lease)
		name_lease(leases, put->lease);
	return permits(permissions, STORE_WRITE, &put->key, NULL) &&
		(!put->prev_kv || permits(permissions, STORE_READ, &put->key, NULL));
}

static bool
permits_delete_range(const StorePermissions *permissions,
					 const Etcdserverpb__DeleteRangeRequest *request)
{
	return permits(permissions, STORE_WRITE, &request->key,
				   &request->range_end) &&
		(!request->prev_kv ||
		 permits(permissions, STORE_READ, &request->key, &request->range_end));
}

static bool permits_txn(const StorePermissions *permissions,
						const Etcdserverpb__TxnRequest *txn,
						NamedLeases *leases);

static bool
permits_ops(const StorePermissions *permissions,
			Etcdserverpb__RequestOp *const *ops, size_t nops,
			NamedLeases *leases)
{
	bool		permitted = true;
	size_t		i;

	for (i = 0; i < nops && permitted; i++)
	{
		switch (ops[i]->request_case)
		{
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
				permitted = permits(permissions, STORE_READ,
									&ops[i]->request_range->key,
									&ops[i]->request_range->range_end);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
				permitted = permits_put(permissions, ops[i]->request_put,
										leases);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
				permitted = permits_delete_range(permissions,
												 ops[i]->request_delete_range);
				break;
			case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
				permitted = permits_txn(permissions, ops[i]->request_txn,
										leases);
				break;
			default:
				permitted = false;
				break;
		}
	}
	return permitted;
}

/*
 * Check everything that a transaction could do, whatever the result of its
 * compares: both branches and all nested transactions.  The recursion is safe
 * because validation has limited the depth to STORE_MAX_TXN_DEPTH.  The caller
 * must check the leases that this adds to *leases.
 */
static bool
permits_txn(const StorePermissions *permissions,
			const Etcdserverpb__TxnRequest *txn, NamedLeases *leases)
{
	size_t		i;

	for (i = 0; i < txn->n_compare; i++)
	{
		if (!permits(permissions, STORE_READ, &txn->compare[i]->key,
					 &txn->compare[i]->range_end))
			return false;
	}
	return permits_ops(permissions, txn->success, txn->n_success, leases) &&
		permits_ops(permissions, txn->failure, txn->n_failure, leases);
}

/*
 * The new key is the prefix followed by a number, and the command looks for
 * existing keys with this prefix.  So it needs both permissions for all of
 * them.
 */
static bool
permits_put_sequential(Store *store, const StorePermissions *permissions,
					   const Quorum__PutSequentialRequest *request)
{
	const char *prefix = (const char *) request->prefix.data;
	uint32		end_len;
	char	   *end = store_prefix_end(prefix, request->prefix.len, &end_len);

	return store_permits(permissions, STORE_READ, prefix, request->prefix.len,
						 end, end_len) &&
		store_permits(permissions, STORE_WRITE, prefix, request->prefix.len,
					  end, end_len) &&
		permits_lease(store, permissions, request->lease);
}

/*
 * The conditions of these commands tell the client whether the key exists, so
 * they need both permissions for it.
 */
static bool
permits_leased_key(Store *store, const StorePermissions *permissions,
				   const ProtobufCBinaryData *key, int64 lease)
{
	return permits(permissions, STORE_READ, key, NULL) &&
		permits(permissions, STORE_WRITE, key, NULL) &&
		permits_lease(store, permissions, lease);
}

static bool
permits_batch(Store *store, const StorePermissions *permissions,
			  const Quorum__LeasedBatch *batch)
{
	for (int i = 0; i < leased_batch_size(batch); i++)
	{
		LeasedKey	part = leased_batch_key(batch, i);

		if (!permits_leased_key(store, permissions, &part.key, part.lease))
			return false;
	}
	return true;
}

/* May a caller with these permissions execute the command? */
static StoreError
permit_command(Store *store, const StorePermissions *permissions,
			   const Quorum__Command *command)
{
	NamedLeases leases = {NULL, 0, 0};
	bool		permitted;

	if (permissions->everything)
		return STORE_OK;

	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_PUT:
			permitted = permits_put(permissions, command->put, &leases) &&
				permits_leases(store, permissions, &leases);
			break;
		case QUORUM__COMMAND__OP_DELETE_RANGE:
			permitted = permits_delete_range(permissions,
											 command->delete_range);
			break;
		case QUORUM__COMMAND__OP_TXN:
			/* earlier releases of etcd do not check the leases here */
			permitted = permits_txn(permissions, command->txn, &leases) &&
				(store->replaying ||
				 permits_leases(store, permissions, &leases));
			break;
		case QUORUM__COMMAND__OP_LEASE_GRANT:
			permitted = !permissions->only_reads;
			break;
		case QUORUM__COMMAND__OP_LEASE_REVOKE:
			permitted = !permissions->only_reads &&
				permits_lease(store, permissions, command->lease_revoke->id);
			break;
		case QUORUM__COMMAND__OP_INCREMENT:
			permitted = permits(permissions, STORE_READ,
								&command->increment->key, NULL) &&
				permits(permissions, STORE_WRITE, &command->increment->key,
						NULL);
			break;
		case QUORUM__COMMAND__OP_PUT_SEQUENTIAL:
			permitted = permits_put_sequential(store, permissions,
											   command->put_sequential);
			break;
		case QUORUM__COMMAND__OP_LEASED_PUT:
			permitted = permits_leased_key(store, permissions,
										   &command->leased_put->key,
										   command->leased_put->lease);
			break;
		case QUORUM__COMMAND__OP_LEASED_BATCH:
			permitted = permits_batch(store, permissions,
									  command->leased_batch);
			break;
		case QUORUM__COMMAND__OP_LEASED_DELETE:
			permitted = permits_leased_key(store, permissions,
										   &command->leased_delete->key,
										   command->leased_delete->lease);
			break;
		case QUORUM__COMMAND__OP_ALARM:
			permitted = command->alarm->action ==
				ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__GET;
			break;
		default:
			permitted = false;
			break;
	}
	return permitted ? STORE_OK : STORE_PERMISSION_DENIED;
}

/*
 * auth_permit
 *		May this command be executed?  Returns STORE_OK, or the reason why
 *		not.
 *
 * The command must have passed validation.  Commands that are not listed here
 * need the role root.  A member may have checked the permissions for a command
 * that it sends itself.  Then the command names the auth revision, which must
 * be the present one.  As in etcd, turning authentication on does not change
 * the auth revision, so the command also says whether it was on.
 */
StoreError
auth_permit(Store *store, const Quorum__Command *command)
{
	const StorePermissions *permissions;
	StoreError	error;

	if (command->internal)
		return command->auth_revision == 0 ||
			(command->auth_revision == store->meta->auth_revision &&
			 (command->auth_enabled || !store_checks_callers(store->meta))) ?
			STORE_OK : STORE_AUTH_OLD_REVISION;
	if (!store_checks_callers(store->meta))
		return STORE_OK;
	error = find_permissions(store, command, &permissions);
	if (error != STORE_OK)
		return error;
	return permit_command(store, permissions, command);
}

/*
 * auth_permit_trial
 *		The same for a trial, which knows the permissions of its caller.
 */
StoreError
auth_permit_trial(Store *store, const Quorum__Command *command)
{
	return store->trial_permissions == NULL ? STORE_OK :
		permit_command(store, store->trial_permissions, command);
}

/* ----------------------------------------------------------------
 *	The commands
 * ----------------------------------------------------------------
 *
 * Each command checks everything before it changes anything.
 */

/*
 * auth_has_root
 *		Returns STORE_OK if the user root exists and has the role root.
 *
 * This must be so while authentication is on, because otherwise nobody could
 * turn it off again.
 */
StoreError
auth_has_root(Store *store)
{
	AuthItem   *root = find_item(store, AUTH_USERS, STORE_ROOT);

	if (root == NULL)
		return STORE_ROOT_USER_NOT_FOUND;
	return has_root_role(unpack_user(root)) ? STORE_OK :
		STORE_ROOT_ROLE_NOT_GRANTED;
}

static StoreError
enable(Store *store)
{
	StoreError	error;

	if (store->meta->auth_enabled)
		return STORE_OK;
	error = auth_has_root(store);
	if (error != STORE_OK)
		return error;
	/* callers without a user lose their permissions, but tokens stay valid */
	if (store->meta->is_closed)
		auth_revise(store);
	else
		store->meta->auth_enabled_at = store->meta->auth_revision;
	store->meta->auth_enabled = true;
	return STORE_OK;
}

static StoreError
close_store(Store *store)
{
	if (!store_checks_callers(store->meta))
		store->meta->auth_enabled_at = store->meta->auth_revision;
	store->meta->is_closed = true;
	return STORE_OK;
}

static StoreError
disable(Store *store)
{
	if (store_checks_callers(store->meta))
	{
		store->meta->auth_enabled = store->meta->is_closed = false;
		auth_revise(store);
	}
	return STORE_OK;
}

static StoreError
user_add(Store *store, const Etcdserverpb__AuthUserAddRequest *request)
{
	AuthTable  *users = &store->auth->tables[AUTH_USERS];
	Authpb__User user = AUTHPB__USER__INIT;

	if (find_item(store, AUTH_USERS, request->name) != NULL)
		return STORE_USER_EXISTS;
	user.name = bytes_of_string(request->name);
	user.options = request->options;
	if (request->options == NULL || !request->options->no_password)
		user.password = bytes_of_string(request->hashedpassword);
	save_message(store,
				 auth_enter(store, users, request->name, strlen(request->name)),
				 &user.base);
	auth_revise(store);
	return STORE_OK;
}

static StoreError
user_delete(Store *store, const char *name)
{
	AuthItem   *item;

	if (store->meta->auth_enabled && strcmp(name, STORE_ROOT) == 0)
		return STORE_INVALID_AUTH_MANAGEMENT;
	item = find_item(store, AUTH_USERS, name);
	if (item == NULL)
		return STORE_USER_NOT_FOUND;
	auth_set(store, item, NULL, 0);
	auth_end_mapping_to(store, name);
	auth_revise(store);
	return STORE_OK;
}

/* A user that was created with the option no_password never gets a password. */
static StoreError
user_change_password(Store *store,
					 const Etcdserverpb__AuthUserChangePasswordRequest *request)
{
	AuthItem   *item = find_item(store, AUTH_USERS, request->name);
	Authpb__User *user;

	if (item == NULL)
		return STORE_USER_NOT_FOUND;
	user = unpack_user(item);
	if (user->options == NULL || !user->options->no_password)
		user->password = bytes_of_string(request->hashedpassword);
	save_message(store, item, &user->base);
	auth_revise(store);
	return STORE_OK;
}

/* The role root can be granted without having been created. */
static StoreError
user_grant_role(Store *store,
				const Etcdserverpb__AuthUserGrantRoleRequest *request)
{
	AuthItem   *item = find_item(store, AUTH_USERS, request->user);
	Authpb__User *user;

	if (item == NULL)
		return STORE_USER_NOT_FOUND;
	if (strcmp(request->role, STORE_ROOT) != 0 &&
		find_item(store, AUTH_ROLES, request->role) == NULL)
		return STORE_ROLE_NOT_FOUND;
	user = unpack_user(item);
	if (auth_find_role_of(user, request->role) >= 0)
		return STORE_OK;

	auth_add_role_to(user, request->role);
	if (!message_fits(&user->base))
		return STORE_REQUEST_TOO_LARGE;
	save_message(store, item, &user->base);
	auth_revise(store);
	return STORE_OK;
}

static void
take_role(Store *store, AuthItem *item, Authpb__User *user, int at)
{
	auth_remove_role_from(user, at);
	save_message(store, item, &user->base);
}

static StoreError
user_revoke_role(Store *store,
				 const Etcdserverpb__AuthUserRevokeRoleRequest *request)
{
	AuthItem   *item;
	Authpb__User *user;
	int			at;

	if (store->meta->auth_enabled && strcmp(request->name, STORE_ROOT) == 0 &&
		strcmp(request->role, STORE_ROOT) == 0)
		return STORE_INVALID_AUTH_MANAGEMENT;
	item = find_item(store, AUTH_USERS, request->name);
	if (item == NULL)
		return STORE_USER_NOT_FOUND;
	user = unpack_user(item);
	at = auth_find_role_of(user, request->role);
	if (at < 0)
		return STORE_ROLE_NOT_GRANTED;
	take_role(store, item, user, at);
	auth_revise(store);
	return STORE_OK;
}

static StoreError
role_add(Store *store, const char *name)
{
	Authpb__Role role = AUTHPB__ROLE__INIT;

	if (find_item(store, AUTH_ROLES, name) != NULL)
		return STORE_ROLE_EXISTS;
	role.name = bytes_of_string(name);
	save_message(store, auth_enter(store, &store->auth->tables[AUTH_ROLES],
								   name, strlen(name)), &role.base);
	auth_revise(store);
	return STORE_OK;
}

static StoreError
role_delete(Store *store, const char *name)
{
	AuthTable  *users = &store->auth->tables[AUTH_USERS];
	AuthItem   *item;
	int			i;

	if (store->meta->auth_enabled && strcmp(name, STORE_ROOT) == 0)
		return STORE_INVALID_AUTH_MANAGEMENT;
	item = find_item(store, AUTH_ROLES, name);
	if (item == NULL)
		return STORE_ROLE_NOT_FOUND;
	auth_set(store, item, NULL, 0);

	for (i = 0; i < users->n; i++)
	{
		Authpb__User *user;
		int			at;

		if (users->items[i]->data == NULL)
			continue;
		user = unpack_user(users->items[i]);
		at = auth_find_role_of(user, name);
		if (at >= 0)
			take_role(store, users->items[i], user, at);
	}
	auth_revise(store);
	return STORE_OK;
}

/* The first permission for this range from a position on, or -1 */
static int
find_permission(const Authpb__Role *role, int from,
				const ProtobufCBinaryData *key,
				const ProtobufCBinaryData *range_end)
{
	size_t		i;

	for (i = from; i < role->n_keypermission; i++)
	{
		const Authpb__Permission *permission = role->keypermission[i];

		if (bytes_equal((const char *) permission->key.data,
						permission->key.len,
						(const char *) key->data, key->len) &&
			bytes_equal((const char *) permission->range_end.data,
						permission->range_end.len,
						(const char *) range_end->data, range_end->len))
			return (int) i;
	}
	return -1;
}

static void
remove_permission(Authpb__Role *role, int at)
{
	memmove(&role->keypermission[at], &role->keypermission[at + 1],
			(role->n_keypermission - at - 1) * sizeof(Authpb__Permission *));
	role->n_keypermission--;
}

/*
 * A role that comes from etcd can have several permissions for one range.
 * Remove those after the first, which is at this position.
 */
static void
remove_copies(Store *store, Authpb__Role *role, int at)
{
	const Authpb__Permission *first = role->keypermission[at];

	if (entry_rules(store->meta)->keeps_permission_copies)
		return;
	while ((at = find_permission(role, at + 1, &first->key,
								 &first->range_end)) >= 0)
		remove_permission(role, at--);
}

/* Does the permission before this one begin at the same key? */
static bool
follows_same_key(const Authpb__Role *role, int at)
{
	Authpb__Permission *const *list = role->keypermission;

	return at > 0 &&
		bytes_equal((const char *) list[at - 1]->key.data,
					list[at - 1]->key.len,
					(const char *) list[at]->key.data, list[at]->key.len);
}

/*
 * Granting a permission replaces those for the same range.
 *
 * etcd looks only at the first one with the same key, and otherwise adds a
 * copy.  A request from its WAL must do the same, because etcd has accepted
 * the later writes that the old permission allows.
 */
static StoreError
role_grant_permission(Store *store,
					  const Etcdserverpb__AuthRoleGrantPermissionRequest *request)
{
	AuthItem   *item = find_item(store, AUTH_ROLES, request->name);
	Authpb__Permission *perm = request->perm;
	Authpb__Role *role;
	bool		as_etcd = store->replaying &&
		!entry_rules(store->meta)->keeps_permission_copies;
	ProtobufCBinaryData longer;
	int			at;

	if (item == NULL)
		return STORE_ROLE_NOT_FOUND;
	longer = packed_role_add(bytes_of(item->data, item->len), perm);
	if (longer.data != NULL && longer.len <= AUTH_MAX_ITEM_BYTES)
	{
		auth_set(store, item, (char *) longer.data, longer.len);
		auth_revise(store);
		return STORE_OK;
	}
	role = unpack_role(item);
	at = find_permission(role, 0, &perm->key, &perm->range_end);
	if (at >= 0 && !(as_etcd && follows_same_key(role, at)))
	{
		size_t		before = role->n_keypermission;

		if (!as_etcd)
			remove_copies(store, role, at);
		if (role->keypermission[at]->permtype == perm->permtype &&
			role->n_keypermission == before)
			return STORE_OK;
		role->keypermission[at]->permtype = perm->permtype;
	}
	else
	{
		Authpb__Permission **permissions;
		size_t		i = role->n_keypermission;

		/* permissions are kept sorted by key */
		permissions = palloc((i + 1) * sizeof(Authpb__Permission *));
		memcpy(permissions, role->keypermission,
			   i * sizeof(Authpb__Permission *));
		for (; i > 0 &&
			 bytes_compare((const char *) permissions[i - 1]->key.data,
						   permissions[i - 1]->key.len,
						   (const char *) perm->key.data,
						   perm->key.len) > 0; i--)
			permissions[i] = permissions[i - 1];
		permissions[i] = perm;
		role->keypermission = permissions;
		role->n_keypermission++;
	}
	if (!message_fits(&role->base))
		return STORE_REQUEST_TOO_LARGE;
	save_message(store, item, &role->base);
	auth_revise(store);
	return STORE_OK;
}

static StoreError
role_revoke_permission(Store *store,
					   const Etcdserverpb__AuthRoleRevokePermissionRequest *request)
{
	AuthItem   *item = find_item(store, AUTH_ROLES, request->role);
	Authpb__Role *role;
	int			at;

	if (item == NULL)
		return STORE_ROLE_NOT_FOUND;
	role = unpack_role(item);
	at = find_permission(role, 0, &request->key, &request->range_end);
	if (at < 0)
		return STORE_PERMISSION_NOT_GRANTED;
	remove_copies(store, role, at);
	remove_permission(role, at);
	save_message(store, item, &role->base);
	auth_revise(store);
	return STORE_OK;
}

static StoreError
user_map(Store *store, const Quorum__UserMapRequest *request)
{
	AuthTable  *map = &store->auth->tables[AUTH_MAP];
	AuthItem   *item = find_item(store, AUTH_MAP, request->role_name);

	if (request->user_name[0] == '\0')
	{
		if (item == NULL)
			return STORE_OK;
		auth_set(store, item, NULL, 0);
	}
	else
	{
		if (find_item(store, AUTH_USERS, request->user_name) == NULL)
			return STORE_USER_NOT_FOUND;
		if (item != NULL && strcmp(item->data, request->user_name) == 0)
			return STORE_OK;
		item = auth_enter(store, map, request->role_name,
						  strlen(request->role_name));
		auth_set(store, item, request->user_name, strlen(request->user_name));
	}
	auth_revise(store);
	return STORE_OK;
}

/*
 * auth_apply
 *		Execute a command about users and roles.  Its permission has been
 *		checked.
 */
StoreError
auth_apply(Store *store, const Quorum__Command *command)
{
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_AUTH_ENABLE:
			return enable(store);
		case QUORUM__COMMAND__OP_AUTH_CLOSE:
			return close_store(store);
		case QUORUM__COMMAND__OP_AUTH_DISABLE:
			return disable(store);
		case QUORUM__COMMAND__OP_AUTH_USER_ADD:
			return user_add(store, command->auth_user_add);
		case QUORUM__COMMAND__OP_AUTH_USER_DELETE:
			return user_delete(store, command->auth_user_delete->name);
		case QUORUM__COMMAND__OP_AUTH_USER_CHANGE_PASSWORD:
			return user_change_password(store,
										command->auth_user_change_password);
		case QUORUM__COMMAND__OP_AUTH_USER_GRANT_ROLE:
			return user_grant_role(store, command->auth_user_grant_role);
		case QUORUM__COMMAND__OP_AUTH_USER_REVOKE_ROLE:
			return user_revoke_role(store, command->auth_user_revoke_role);
		case QUORUM__COMMAND__OP_AUTH_ROLE_ADD:
			return role_add(store, command->auth_role_add->name);
		case QUORUM__COMMAND__OP_AUTH_ROLE_DELETE:
			return role_delete(store, command->auth_role_delete->role);
		case QUORUM__COMMAND__OP_AUTH_ROLE_GRANT_PERMISSION:
			return role_grant_permission(store,
										 command->auth_role_grant_permission);
		case QUORUM__COMMAND__OP_AUTH_ROLE_REVOKE_PERMISSION:
			return role_revoke_permission(store,
										  command->auth_role_revoke_permission);
		case QUORUM__COMMAND__OP_USER_MAP:
			return user_map(store, command->user_map);
		default:
			return STORE_INVALID_REQUEST;
	}
}
