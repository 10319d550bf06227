/*-------------------------------------------------------------------------
 *
 * application.c
 *	  Makes a user follow each login, so that an application is one name.
 *
 * PostgreSQL confines a login in SQL, by its privileges and its prefix.  Its
 * user gives etcd's API the same limits and the same password.  Both change in
 * one log entry.
 *
 * No command may read a login (store/policy.c), so the user has a copy of what
 * it follows.  Its permissions are those of an ordinary role, "login:NAME",
 * which etcd understands in a backup.  A user without that role has permissions
 * that were chosen by hand, and a change of the login does not widen them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/application.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/auth/application.h"
#include "store/auth/password.h"
#include "store/policy.h"
#include "store/policy_apply.h"
#include "util/pbmem.h"

#define ROLE_PREFIX		"login:"

static char *
role_of(const char *name)
{
	return psprintf(ROLE_PREFIX "%s", name);
}

/* The user of this name if it follows a login, or waits for one; else NULL */
static Authpb__User *
find_application(Store *store, const char *name)
{
	Authpb__User *user = auth_get_user(store, name);

	return user != NULL && user->application != NULL ? user : NULL;
}

static bool
is_live(const Authpb__User *user)
{
	return user != NULL && user->application != NULL &&
		user->application->privileges != LOGIN_DROPPED;
}

static bool
has_derived_role(const Authpb__User *user, const char *name)
{
	return auth_find_role_of(user, role_of(name)) >= 0;
}

static void
set_role(Authpb__User *user, char *role, bool wanted)
{
	int			at = auth_find_role_of(user, role);

	if (wanted && at < 0)
		auth_add_role_to(user, role);
	else if (!wanted && at >= 0)
		auth_remove_role_from(user, at);
}

/* ----------------------------------------------------------------
 *	From prefixes to permissions
 * ----------------------------------------------------------------
 */

static Authpb__Application__Prefix *
find_prefix(const Authpb__Application *application, const char *database)
{
	for (size_t i = 0; i < application->n_prefixes; i++)
	{
		if (strcmp(application->prefixes[i]->database, database) == 0)
			return application->prefixes[i];
	}
	return NULL;
}

/* By the rule of the logins: a prefix that a member had yields to the others */
static void
note_prefix(Authpb__Application *application, const Quorum__RolePrefix *change)
{
	Authpb__Application__Prefix *prefix = find_prefix(application,
													  change->database);

	if (prefix == NULL)
	{
		Authpb__Application__Prefix **all =
			palloc((application->n_prefixes + 1) * sizeof(*all));

		for (size_t i = 0; i < application->n_prefixes; i++)
			all[i] = application->prefixes[i];
		prefix = all[application->n_prefixes++] = palloc(sizeof(*prefix));
		application->prefixes = all;
	}
	else if (change->origin == PREFIX_FOUND && !prefix->was_found)
		return;
	authpb__application__prefix__init(prefix);
	prefix->database = change->database;
	prefix->is_set = change->origin != PREFIX_RESET;
	prefix->was_found = change->origin == PREFIX_FOUND;
	if (prefix->is_set)
		prefix->prefix = change->prefix;
}

static bool
has_prefix_in(const Authpb__Application *application, const char *database)
{
	const Authpb__Application__Prefix *prefix = find_prefix(application,
															database);

	return prefix != NULL && prefix->is_set;
}

/* etcd keeps the permissions of a role in the order of their keys */
static void
permit_prefix(Authpb__Role *role, const char *prefix, size_t len, bool writes)
{
	Authpb__Permission *permission = palloc(sizeof(*permission));
	uint32		end_len;
	char	   *end = store_prefix_end(prefix, len, &end_len);
	size_t		at = role->n_keypermission;

	authpb__permission__init(permission);
	permission->permtype = writes ? AUTHPB__PERMISSION__TYPE__READWRITE :
		AUTHPB__PERMISSION__TYPE__READ;
	/* the smallest key is a zero byte */
	permission->key = len > 0 ? bytes_of(prefix, len) : bytes_of("", 1);
	permission->range_end = bytes_of(end, end_len);
	for (size_t i = 0; i < at; i++)
	{
		if (bytes_same(role->keypermission[i]->key, permission->key))
			return;
	}
	for (; at > 0 &&
		 bytes_order(role->keypermission[at - 1]->key, permission->key) > 0; at--)
		role->keypermission[at] = role->keypermission[at - 1];
	role->keypermission[at] = permission;
	role->n_keypermission++;
}

/*
 * The role that permits all that the login reaches in SQL.  The name of a
 * database can be any text, so a prefix counts up to its placeholder.  One that
 * begins with it would open all keys in etcd's API, which has no database; so
 * this sets is_for_sql too.
 */
static Authpb__Role *
derive_role(const char *name, Authpb__Application *application)
{
	Authpb__Role *role = palloc(sizeof(*role));
	bool		writes = application->privileges > QUORUM__LOGIN__PRIVILEGES__READER;
	bool		has_all_keys = !has_prefix_in(application, "") &&
		!has_prefix_in(application, application->database);
	bool		begins_with_database = false;

	authpb__role__init(role);
	role->name = bytes_of_string(role_of(name));
	role->keypermission = palloc((application->n_prefixes + 1) *
								 sizeof(Authpb__Permission *));
	if (has_all_keys)
		permit_prefix(role, "", 0, writes);
	for (size_t i = 0; i < application->n_prefixes; i++)
	{
		const char *prefix = application->prefixes[i]->prefix;

		if (!application->prefixes[i]->is_set)
			continue;
		permit_prefix(role, prefix, strcspn(prefix, "{"), writes);
		has_all_keys |= prefix[0] == '\0';
		begins_with_database |= prefix[0] == '{';
	}
	application->is_for_sql = begins_with_database && !has_all_keys;
	return role;
}

/*
 * Permissions that were chosen by hand do not follow the prefix, which would
 * then confine SQL and leave etcd's API as it was.  The same prefix passes, as
 * in the replay of a dump.
 */
static bool
takes_prefix(Store *store, const Quorum__RolePrefix *change)
{
	Authpb__User *user = auth_get_user(store, change->role);
	const Authpb__Application__Prefix *present;
	const StorePermissions *granted;
	Authpb__Role *role;

	/* nothing confines an admin, who can grant itself any permission */
	if (change->origin != PREFIX_SET || !is_live(user) ||
		user->application->privileges == QUORUM__LOGIN__PRIVILEGES__ADMIN)
		return true;
	present = find_prefix(user->application, change->database);
	if (present != NULL && present->is_set &&
		strcmp(present->prefix, change->prefix) == 0)
		return true;
	note_prefix(user->application, change);
	role = derive_role(change->role, user->application);
	set_role(user, role_of(change->role), false);
	granted = auth_compute_permissions(store, user, CurrentMemoryContext);
	return permissions_cover(permissions_make(&role, 1),
							 granted->everything ? NULL : granted);
}

/* ----------------------------------------------------------------
 *	Following a login
 * ----------------------------------------------------------------
 */

static bool
is_stored(Store *store, const char *name, const Authpb__User *user)
{
	const AuthItem *item = auth_find(&store->auth->tables[AUTH_USERS], name,
									 strlen(name));
	size_t		len;
	char	   *packed = pb_pack(&user->base, &len);

	return item != NULL && bytes_same(bytes_of(item->data, item->len),
									  bytes_of(packed, len));
}

static void
save(Store *store, const char *name, Authpb__User *user)
{
	/* a command that is repeated must not end the user's JSON Web Tokens */
	if (is_stored(store, name, user))
		return;
	if (has_derived_role(user, name))
		auth_put(store, AUTH_ROLES, role_of(name),
				 &derive_role(name, user->application)->base);
	else
	{
		user->application->is_for_sql = false;
		auth_put(store, AUTH_ROLES, role_of(name), NULL);
	}
	auth_revise(store);
	user->application->changed_at = store->meta->auth_revision;
	auth_put(store, AUTH_USERS, name, &user->base);
}

static bool
has_other_holder(Store *store, const char *role, const char *name)
{
	const AuthTable *users = &store->auth->tables[AUTH_USERS];

	for (int i = 0; i < users->n; i++)
	{
		const Authpb__User *other = auth_get_user(store, users->items[i]->name);

		if (other != NULL && strcmp(users->items[i]->name, name) != 0 &&
			auth_find_role_of(other, role) >= 0)
			return true;
	}
	return false;
}

/*
 * Take all roles from a user.  "pg_quorum client" makes a role of the user's
 * name, which goes with its last holder.
 */
static void
take_roles(Store *store, const char *name, Authpb__User *user)
{
	if (auth_find_role_of(user, name) >= 0 && strcmp(name, STORE_ROOT) != 0 &&
		!has_other_holder(store, name, name))
		auth_put(store, AUTH_ROLES, name, NULL);
	user->n_roles = 0;
}

/*
 * The role's sessions end a moment later.  Until then, the entry in the user map
 * keeps it from counting as a role that was made by hand, and needs no user.
 */
static void
drop(Store *store, const char *name, Authpb__User *user)
{
	AuthTable  *map = &store->auth->tables[AUTH_MAP];

	take_roles(store, name, user);
	auth_put(store, AUTH_ROLES, role_of(name), NULL);
	auth_put(store, AUTH_USERS, name, NULL);
	auth_end_mapping_to(store, name);
	auth_set(store, auth_enter(store, map, name, strlen(name)), name,
			 strlen(name));
	auth_revise(store);
}

/* A user that exists keeps its permissions, and a password of its own */
static Authpb__User *
adopt(Store *store, const Quorum__Login *login)
{
	Authpb__User *user = auth_get_user(store, login->name);
	bool		is_new = user == NULL;

	if (is_new)
	{
		auth_end_mapping_to(store, login->name);
		user = palloc(sizeof(*user));
		authpb__user__init(user);
		user->name = bytes_of_string(login->name);
		set_role(user, role_of(login->name), true);
	}
	user->application = palloc(sizeof(Authpb__Application));
	authpb__application__init(user->application);
	if (is_new)
		user->application->admitted_at = store->meta->applied_index;
	if (user->password.len > 0)
		user->application->verifier = login->verifier;
	return user;
}

static void
follow_password(Authpb__User *user, const Quorum__Login *login, char *given)
{
	if (given[0] != '\0')
		user->password = bytes_of_string(given);
	else if (login->revocation != 0 ||
			 strcmp(user->application->verifier, login->verifier) != 0)
		user->password = bytes_of_string(login->verifier);
	user->application->verifier = login->verifier;
	user->application->next_verifier = login->next_verifier;
	if (user->password.len > 0)
		user->options = NULL;
}

static void
follow_login(Store *store, const Quorum__Login *login,
			 const Quorum__UserForLogin *wanted)
{
	Authpb__User *user = find_application(store, login->name);
	bool		is_admin = login->privileges == QUORUM__LOGIN__PRIVILEGES__ADMIN;

	/* authentication needs root, whatever happens to a login of that name */
	if ((user == NULL && wanted == NULL) || strcmp(login->name, STORE_ROOT) == 0)
		return;
	if (user == NULL)
		user = adopt(store, login);
	if (login->privileges == LOGIN_DROPPED)
	{
		drop(store, login->name, user);
		return;
	}
	if (wanted != NULL)
		user->application->database = wanted->database;
	if (wanted != NULL && wanted->resets_permissions)
	{
		take_roles(store, login->name, user);
		set_role(user, role_of(login->name), true);
	}
	if (is_admin && has_derived_role(user, login->name))
		set_role(user, STORE_ROOT, true);
	else if (!is_admin &&
			 user->application->privileges == QUORUM__LOGIN__PRIVILEGES__ADMIN)
		set_role(user, STORE_ROOT, false);
	user->application->privileges = login->privileges;
	if (login->revocation != 0)
		user->application->admitted_at = store->meta->applied_index;
	follow_password(user, login, wanted != NULL ? wanted->password : "");
	for (size_t i = 0; i < login->n_prefixes; i++)
		note_prefix(user->application, login->prefixes[i]);
	save(store, login->name, user);
}

static void
follow_prefix(Store *store, const Quorum__RolePrefix *prefix)
{
	Authpb__User *user = auth_get_user(store, prefix->role);

	if (!is_live(user))
		return;
	note_prefix(user->application, prefix);
	save(store, prefix->role, user);
}

/* A watch outlasts its token, so the gateway ends it by this mark */
static void
follow_revocation(Store *store, const char *name)
{
	Authpb__User *user = auth_get_user(store, name);

	if (!is_live(user))
		return;
	user->application->admitted_at = store->meta->applied_index;
	save(store, name, user);
}

StoreError
application_apply_policy(Store *store, const Quorum__Command *command)
{
	StoreError	error;

	if (command->op_case == QUORUM__COMMAND__OP_ROLE_PREFIX &&
		!takes_prefix(store, command->role_prefix))
		return STORE_FOLLOWS_LOGIN;
	error = policy_apply(store, command);
	if (error != STORE_OK)
		return error;
	if (command->op_case == QUORUM__COMMAND__OP_LOGIN)
		follow_login(store, command->login, command->user_for_login);
	else if (command->op_case == QUORUM__COMMAND__OP_ROLE_PREFIX)
		follow_prefix(store, command->role_prefix);
	else if (command->op_case == QUORUM__COMMAND__OP_REVOCATION)
		follow_revocation(store, command->revocation->name);
	return STORE_OK;
}

bool
application_command_is_valid(const Quorum__Command *command)
{
	const Quorum__UserForLogin *wanted = command->user_for_login;
	size_t		len = wanted != NULL ? strlen(wanted->password) : 0;

	return len == 0 || (len <= AUTH_MAX_VERIFIER_BYTES &&
						password_verifier_is_valid(wanted->password, len));
}

/* ----------------------------------------------------------------
 *	Commands about users and roles
 * ----------------------------------------------------------------
 */

static bool
is_derived_role(Store *store, const char *role)
{
	return strncmp(role, ROLE_PREFIX, strlen(ROLE_PREFIX)) == 0 &&
		is_live(auth_get_user(store, role + strlen(ROLE_PREFIX)));
}

/* A second password would outlast a change of the one that has leaked */
static bool
has_password_of_login(const Authpb__User *user)
{
	return is_live(user) && user->application->verifier[0] != '\0';
}

/* The user has no permissions from now on, until it is granted roles */
static StoreError
start_by_hand(Store *store, Authpb__User *user,
			  const Etcdserverpb__AuthUserAddRequest *request)
{
	if (request->hashedpassword[0] != '\0')
	{
		if (has_password_of_login(user))
			return STORE_FOLLOWS_LOGIN;
		user->password = bytes_of_string(request->hashedpassword);
	}
	take_roles(store, request->name, user);
	save(store, request->name, user);
	return STORE_OK;
}

static bool
parts_from_login(Store *store, const Quorum__Command *command)
{
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_AUTH_USER_DELETE:
			return is_live(auth_get_user(store,
										 command->auth_user_delete->name));
		case QUORUM__COMMAND__OP_AUTH_USER_CHANGE_PASSWORD:
			return has_password_of_login(auth_get_user(store,
													   command->auth_user_change_password->name));
		case QUORUM__COMMAND__OP_AUTH_USER_GRANT_ROLE:
			return is_derived_role(store, command->auth_user_grant_role->role);
		case QUORUM__COMMAND__OP_AUTH_ROLE_ADD:
			return is_derived_role(store, command->auth_role_add->name);
		case QUORUM__COMMAND__OP_AUTH_ROLE_DELETE:
			return is_derived_role(store, command->auth_role_delete->role);
		case QUORUM__COMMAND__OP_AUTH_ROLE_GRANT_PERMISSION:
			return is_derived_role(store,
								   command->auth_role_grant_permission->name);
		case QUORUM__COMMAND__OP_AUTH_ROLE_REVOKE_PERMISSION:
			return is_derived_role(store,
								   command->auth_role_revoke_permission->role);
		default:
			return false;
	}
}

StoreError
application_apply_auth(Store *store, const Quorum__Command *command)
{
	if (command->op_case == QUORUM__COMMAND__OP_AUTH_USER_ADD)
	{
		const char *name = command->auth_user_add->name;
		Authpb__User *user = auth_get_user(store, name);

		if (is_live(user) && has_derived_role(user, name))
			return start_by_hand(store, user, command->auth_user_add);
	}
	if (command->op_case == QUORUM__COMMAND__OP_AUTH_USER_REVOKE_ROLE)
	{
		const char *name = command->auth_user_revoke_role->name;
		char	   *role = command->auth_user_revoke_role->role;
		Authpb__User *user = auth_get_user(store, name);

		/* by save(), so that no role stays that follows nothing */
		if (is_live(user) && has_derived_role(user, name) &&
			strcmp(role, role_of(name)) == 0)
		{
			set_role(user, role, false);
			save(store, name, user);
			return STORE_OK;
		}
	}
	if (parts_from_login(store, command))
		return STORE_FOLLOWS_LOGIN;
	if (command->op_case == QUORUM__COMMAND__OP_AUTH_USER_CHANGE_PASSWORD)
	{
		const char *name = command->auth_user_change_password->name;
		Authpb__User *user = auth_get_user(store, name);

		/* by save(), so that JSON Web Tokens of the old password end */
		if (is_live(user))
		{
			user->password =
				bytes_of_string(command->auth_user_change_password->hashedpassword);
			save(store, name, user);
			return STORE_OK;
		}
	}
	return auth_apply(store, command);
}

/* ----------------------------------------------------------------
 *	Imports
 * ----------------------------------------------------------------
 */

List *
application_items(Store *store)
{
	AuthTable  *users = &store->auth->tables[AUTH_USERS];
	AuthTable  *roles = &store->auth->tables[AUTH_ROLES];
	List	   *items = NIL;

	for (int i = 0; i < users->n; i++)
	{
		const Authpb__User *user = auth_get_user(store, users->items[i]->name);

		if (!is_live(user))
			continue;
		items = lappend(items, users->items[i]);
		for (size_t j = 0; j < user->n_roles; j++)
		{
			AuthItem   *role = auth_find(roles, user->roles[j],
										 strlen(user->roles[j]));

			if (role != NULL)
				items = lappend(items, role);
		}
	}
	return items;
}

void
application_suspend(Store *store, AuthItem *item)
{
	Authpb__User *user = find_application(store, item->name);

	if (user == NULL)
		return;
	if (user->application->privileges == QUORUM__LOGIN__PRIVILEGES__ADMIN &&
		has_derived_role(user, item->name))
		set_role(user, STORE_ROOT, false);
	user->application->privileges = LOGIN_DROPPED;
	user->application->next_verifier = "";
	auth_put(store, AUTH_USERS, item->name, &user->base);
}
