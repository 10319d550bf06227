/*-------------------------------------------------------------------------
 *
 * auth.c
 *	  SQL functions for the store's users, roles and permissions.
 *
 * Passwords: a function cannot hide the statement that calls it from
 * PostgreSQL.  It can only replace the text that is shown while the statement
 * runs, so that the password appears neither in pg_stat_activity nor next to
 * an error in the server log.  Settings that log whole statements
 * (log_statement, log_min_duration_statement) still log the password.  To
 * avoid this, a caller can pass a SCRAM verifier in place of the password, as
 * in CREATE ROLE.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/auth.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "tcop/tcopprot.h"
#include "utils/array.h"
#include "utils/backend_status.h"
#include "utils/builtins.h"

#include "util/bytes.h"
#include "json/pbjson.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "sql/sql.h"
#include "sql/prefixed.h"
#include "store/auth/access.h"
#include "store/auth/password.h"
#include "store/read/meta.h"

/* ----------------------------------------------------------------
 *	Arguments
 * ----------------------------------------------------------------
 */

/* A name, which must be neither NULL nor empty */
static char *
argument_name(FunctionCallInfo fcinfo, int argno, const char *name)
{
	char	   *value;

	sql_require_argument(fcinfo, argno, name);
	value = text_to_cstring(PG_GETARG_TEXT_PP(argno));
	if (value[0] == '\0')
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s must not be empty", name)));
	return value;
}

/*
 * sql_call_with_secret() -- see sql.h.
 */
Datum
sql_call_with_secret(PGFunction body, FunctionCallInfo fcinfo,
					 const char *shown)
{
	/* whoever catches an error restores this himself */
	ErrorContextCallback *context = error_context_stack;
	Datum		result;

	debug_query_string = shown;
	pgstat_report_activity(STATE_RUNNING, shown);
	error_context_stack = NULL;
	result = body(fcinfo);
	error_context_stack = context;
	return result;
}

static Datum
execute(ProtobufCMessage *request)
{
	(void) sql_execute(sql_command(request));
	PG_RETURN_BOOL(true);
}

/* ----------------------------------------------------------------
 *	Users
 * ----------------------------------------------------------------
 */

/*
 * user_add(name, password)
 *
 * A user without a password cannot log in.  It can only be used by PostgreSQL
 * roles that are mapped to it with user_map().
 */
SQL_FUNCTION_WITH_SECRET(quorum_user_add, "SELECT quorum.user_add(...)")
{
	Etcdserverpb__AuthUserAddRequest request =
		ETCDSERVERPB__AUTH_USER_ADD_REQUEST__INIT;

	sql_require_writable("user_add");
	request.name = argument_name(fcinfo, 0, "name");
	if (!PG_ARGISNULL(1))
		request.hashedpassword = password_verifier(sql_arg_string(fcinfo, 1));
	return execute(&request.base);
}

/* user_delete(name) */
SQL_FUNCTION(quorum_user_delete)
{
	Etcdserverpb__AuthUserDeleteRequest request =
		ETCDSERVERPB__AUTH_USER_DELETE_REQUEST__INIT;

	sql_require_writable("user_delete");
	request.name = argument_name(fcinfo, 0, "name");
	return execute(&request.base);
}

/* user_change_password(name, password): NULL removes the password */
SQL_FUNCTION_WITH_SECRET(quorum_user_change_password,
						 "SELECT quorum.user_change_password(...)")
{
	Etcdserverpb__AuthUserChangePasswordRequest request =
		ETCDSERVERPB__AUTH_USER_CHANGE_PASSWORD_REQUEST__INIT;

	sql_require_writable("user_change_password");
	request.name = argument_name(fcinfo, 0, "name");
	if (!PG_ARGISNULL(1))
		request.hashedpassword = password_verifier(sql_arg_string(fcinfo, 1));
	return execute(&request.base);
}

/* user_check_password(name, password) */
SQL_FUNCTION_WITH_SECRET(quorum_user_check_password,
						 "SELECT quorum.user_check_password(...)")
{
	uint64		auth_revision;
	StoreError	error;
	Relation	store;
	char	   *name;

	name = argument_name(fcinfo, 0, "name");
	sql_require_argument(fcinfo, 1, "password");
	store = sql_begin_read(false);
	error = store_check_admin(store, sql_caller(store));
	if (error == STORE_OK)
		error = password_authenticate(store, name,
									  text_to_cstring(PG_GETARG_TEXT_PP(1)),
									  &auth_revision, NULL);
	sql_end_read(store);
	if (error != STORE_OK && error != STORE_AUTH_FAILED)
		sql_raise(error, 0, 0);
	PG_RETURN_BOOL(error == STORE_OK);
}

/* user_grant_role(name, role) */
SQL_FUNCTION(quorum_user_grant_role)
{
	Etcdserverpb__AuthUserGrantRoleRequest request =
		ETCDSERVERPB__AUTH_USER_GRANT_ROLE_REQUEST__INIT;

	sql_require_writable("user_grant_role");
	request.user = argument_name(fcinfo, 0, "name");
	request.role = argument_name(fcinfo, 1, "role");
	return execute(&request.base);
}

/* user_revoke_role(name, role) */
SQL_FUNCTION(quorum_user_revoke_role)
{
	Etcdserverpb__AuthUserRevokeRoleRequest request =
		ETCDSERVERPB__AUTH_USER_REVOKE_ROLE_REQUEST__INIT;

	sql_require_writable("user_revoke_role");
	request.name = argument_name(fcinfo, 0, "name");
	request.role = argument_name(fcinfo, 1, "role");
	return execute(&request.base);
}

/* user_map(role_name, user_name): a NULL user_name removes the mapping */
SQL_FUNCTION(quorum_user_map)
{
	Quorum__UserMapRequest request = QUORUM__USER_MAP_REQUEST__INIT;

	sql_require_writable("user_map");
	sql_require_argument(fcinfo, 0, "role_name");
	request.role_name = NameStr(*PG_GETARG_NAME(0));
	if (request.role_name[0] == '\0')
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s must not be empty", "role_name")));
	if (!PG_ARGISNULL(1))
		request.user_name = argument_name(fcinfo, 1, "user_name");
	return execute(&request.base);
}

/* ----------------------------------------------------------------
 *	Roles
 * ----------------------------------------------------------------
 */

/* role_add(name) */
SQL_FUNCTION(quorum_role_add)
{
	Etcdserverpb__AuthRoleAddRequest request =
		ETCDSERVERPB__AUTH_ROLE_ADD_REQUEST__INIT;

	sql_require_writable("role_add");
	request.name = argument_name(fcinfo, 0, "name");
	return execute(&request.base);
}

/* role_delete(name) */
SQL_FUNCTION(quorum_role_delete)
{
	Etcdserverpb__AuthRoleDeleteRequest request =
		ETCDSERVERPB__AUTH_ROLE_DELETE_REQUEST__INIT;

	sql_require_writable("role_delete");
	request.role = argument_name(fcinfo, 0, "name");
	return execute(&request.base);
}

static Authpb__Permission__Type
argument_permission(FunctionCallInfo fcinfo, int argno)
{
	char	   *name = argument_name(fcinfo, argno, "permission");

	if (pg_strcasecmp(name, "read") == 0)
		return AUTHPB__PERMISSION__TYPE__READ;
	if (pg_strcasecmp(name, "write") == 0)
		return AUTHPB__PERMISSION__TYPE__WRITE;
	if (pg_strcasecmp(name, "readwrite") == 0)
		return AUTHPB__PERMISSION__TYPE__READWRITE;
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("unrecognized value \"%s\" for permission", name),
			 errhint("Valid values are \"read\", \"write\", and \"readwrite\".")));
	return AUTHPB__PERMISSION__TYPE__READ;	/* keep compiler quiet */
}

/* Read a key range for a permission; ERROR if the range contains no key */
static void
argument_permission_range(FunctionCallInfo fcinfo, int argno,
						  ProtobufCBinaryData *key, ProtobufCBinaryData *end)
{
	sql_arg_plain_range(fcinfo, argno, argno + 1, key, end);
	if (key->len == 0)
		sql_raise(STORE_EMPTY_KEY, 0, 0);
	if (end->len > 0 && !(end->len == 1 && end->data[0] == 0) &&
		bytes_order(*key, *end) >= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("range of a permission is empty"),
				 errdetail("range_end must be greater than key.")));
}

/* role_grant_permission(role, permission, key, range_end, prefix) */
SQL_FUNCTION(quorum_role_grant_permission)
{
	Etcdserverpb__AuthRoleGrantPermissionRequest request =
		ETCDSERVERPB__AUTH_ROLE_GRANT_PERMISSION_REQUEST__INIT;
	Authpb__Permission permission = AUTHPB__PERMISSION__INIT;

	sql_require_writable("role_grant_permission");
	request.name = argument_name(fcinfo, 0, "role");
	permission.permtype = argument_permission(fcinfo, 1);
	argument_permission_range(fcinfo, 2, &permission.key,
							  &permission.range_end);
	request.perm = &permission;
	return execute(&request.base);
}

/* role_revoke_permission(role, key, range_end, prefix) */
SQL_FUNCTION(quorum_role_revoke_permission)
{
	Etcdserverpb__AuthRoleRevokePermissionRequest request =
		ETCDSERVERPB__AUTH_ROLE_REVOKE_PERMISSION_REQUEST__INIT;

	sql_require_writable("role_revoke_permission");
	request.role = argument_name(fcinfo, 0, "role");
	argument_permission_range(fcinfo, 1, &request.key,
							  &request.range_end);
	return execute(&request.base);
}

/* ----------------------------------------------------------------
 * Enabling and disabling authentication
 * ----------------------------------------------------------------
 */

SQL_FUNCTION(quorum_auth_enable)
{
	Etcdserverpb__AuthEnableRequest request =
		ETCDSERVERPB__AUTH_ENABLE_REQUEST__INIT;

	sql_require_writable("auth_enable");
	return execute(&request.base);
}

/* auth_close(): false until all members know how to */
SQL_FUNCTION(quorum_auth_close)
{
	Quorum__AuthClose request = QUORUM__AUTH_CLOSE__INIT;
	Relation	store;
	uint32		cluster_version;

	sql_require_writable("auth_close");
	store = sql_begin_import_read(false);
	cluster_version = store_read_meta(store)->format;
	sql_end_read(store);
	if (cluster_version < APPLICATION_CLUSTER_VERSION)
		PG_RETURN_BOOL(false);
	return execute(&request.base);
}

SQL_FUNCTION(quorum_auth_disable)
{
	Etcdserverpb__AuthDisableRequest request =
		ETCDSERVERPB__AUTH_DISABLE_REQUEST__INIT;

	sql_require_writable("auth_disable");
	return execute(&request.base);
}

static Relation
begin_read(void)
{
	return sql_begin_read(setting_keys_consistency == KEYS_SERIALIZABLE);
}

/* auth_status(): (enabled, auth_revision) */
SQL_FUNCTION(quorum_auth_status)
{
	Relation	store = begin_read();
	uint64		auth_revision;
	SqlRow		row = {0};

	row_add(&row, BoolGetDatum(store_auth_enabled(store, &auth_revision)));
	row_add_int64(&row, auth_revision);
	sql_end_read(store);
	return row_result(fcinfo, &row);
}

/* ----------------------------------------------------------------
 *	Views
 * ----------------------------------------------------------------
 */

static void
read_auth(StoreAuthList *list)
{
	Relation	store = begin_read();
	StoreError	error = store_read_auth(store, sql_caller(store), list);

	sql_end_read(store);
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
}

/*
 * A name as text.  A name that is not valid in the database encoding is shown
 * as hexadecimal bytes, as in bytea output.
 */
static char *
shown_name(ProtobufCBinaryData name)
{
	return pbjson_is_text(name.data, name.len) ?
		(char *) bytes_copy(name.data, name.len).data :
		unconstify(char *, proxy_bytea(name.data, name.len));
}

/* The PostgreSQL roles that the user map assigns to this user */
static Datum
mapped_roles(const StoreAuthList *list, const Authpb__User *user)
{
	List	   *roles = NIL;
	ListCell   *lc;

	foreach(lc, list->map)
	{
		const Quorum__UserMapRequest *entry = lfirst(lc);

		if (bytes_are(user->name.data, user->name.len, entry->user_name))
			roles = lappend(roles,
							shown_name(bytes_of_string(entry->role_name)));
	}
	return sql_text_array(roles);
}

/* get_users(): the rows of quorum.users */
SQL_FUNCTION(quorum_get_users)
{
	StoreAuthList list;
	SqlRowSink	sink;
	ListCell   *lc;

	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	read_auth(&list);
	foreach(lc, list.users)
	{
		const Authpb__User *user = lfirst(lc);
		List	   *roles = NIL;
		SqlRow		row = {0};

		for (size_t i = 0; i < user->n_roles; i++)
			roles = lappend(roles, shown_name(bytes_of_string(user->roles[i])));
		row_add_text(&row, shown_name(user->name));
		row_add(&row, sql_text_array(roles));
		row_add(&row, BoolGetDatum(user->password.len > 0));
		row_add(&row, mapped_roles(&list, user));
		sql_sink_row(&sink, row.values, row.isnull);
	}
	sql_sink_end(&sink);
	return (Datum) 0;
}

static const char *
permission_name(Authpb__Permission__Type type)
{
	switch (type)
	{
		case AUTHPB__PERMISSION__TYPE__READ:
			return "read";
		case AUTHPB__PERMISSION__TYPE__WRITE:
			return "write";
		default:
			return "readwrite";
	}
}

static Datum
users_with_role(const StoreAuthList *list, ProtobufCBinaryData role)
{
	List	   *users = NIL;
	ListCell   *lc;

	foreach(lc, list->users)
	{
		const Authpb__User *user = lfirst(lc);

		for (size_t i = 0; i < user->n_roles; i++)
		{
			if (bytes_are(role.data, role.len, user->roles[i]))
				users = lappend(users, shown_name(user->name));
		}
	}
	return sql_text_array(users);
}

/*
 * get_roles(): the rows of quorum.roles, one for each permission.  A role
 * without permissions has one row.
 */
SQL_FUNCTION(quorum_get_roles)
{
	StoreAuthList list;
	SqlRowSink	sink;
	ListCell   *lc;

	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	read_auth(&list);
	foreach(lc, list.roles)
	{
		const Authpb__Role *role = lfirst(lc);
		size_t		i = 0;

		do
		{
			static const Authpb__Permission none = AUTHPB__PERMISSION__INIT;
			bool		any = role->n_keypermission > 0;
			const Authpb__Permission *p = any ? role->keypermission[i] : &none;
			SqlRow		row = {0};

			row_add_text(&row, shown_name(role->name));
			row_add_text(&row, any ? permission_name(p->permtype) : NULL);
			row_add_if(&row, any, sql_bytes_datum(&p->key, SQL_BYTES));
			row_add_if(&row, p->range_end.len > 0,
					   sql_bytes_datum(&p->range_end, SQL_BYTES));
			row_add(&row, users_with_role(&list, role->name));
			sql_sink_row(&sink, row.values, row.isnull);
		} while (++i < role->n_keypermission);
	}
	sql_sink_end(&sink);
	return (Datum) 0;
}
