/*-------------------------------------------------------------------------
 *
 * client.c
 *	  On a member: a session whose client is a proxy.
 *
 * The proxy says who calls it, as "role@database application".  The names are
 * percent-encoded, so the text is ASCII.  The member cannot verify it: it is
 * the claim of the login.
 *
 * The proxy also sets the prefix of its session, which lies below that of the
 * login.  That takes no privilege, since it leads to no other keys.  But any
 * client can pose as a proxy, and must not choose the keys of a view, a policy, a
 * trigger or a SECURITY DEFINER function.  A real proxy uses none of these.  So
 * that prefix is refused in the rights of another role, and in a transaction that
 * has used a relation of the database's users.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/client.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/parallel.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_authid.h"
#include "executor/executor.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "member/requests/author.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "util/compat.h"
#include "util/reason.h"

static char *setting_inner_prefix = "";

/* Only sessions that log in as a proxy pay for the hooks */
static bool has_hooks = false;
static ExecutorCheckPerms_hook_type next_check;
static emit_log_hook_type next_log;

static bool has_used_relation = false;	/* in this transaction */

/* ---------- who calls ---------- */

static bool
is_name_of_proxy(const char *name)
{
	size_t		len = strlen(PROXY_APPLICATION);

	return name != NULL && strncmp(name, PROXY_APPLICATION, len) == 0 &&
		(name[len] == '\0' || name[len] == ' ');
}

bool
proxy_is_client(void)
{
	return is_name_of_proxy(application_name);
}

const char *
proxy_caller_at_login(void)
{
	const char *name = MyProcPort->application_name;

	return is_name_of_proxy(name) ? name : NULL;
}

bool
proxy_is_loopback_client(const PgBackendStatus *session)
{
	return session->st_userid == BOOTSTRAP_SUPERUSERID &&
		session->st_clientaddr.addr.ss_family == AF_UNIX &&
		is_name_of_proxy(session->st_appname);
}

/* A line break would let a client forge lines of the log */
static bool
check_caller(char **value, void **extra, GucSource source)
{
	for (const char *p = *value; *p != '\0'; p++)
	{
		if (*p < ' ' || *p > '~')
			return false;
	}
	return true;
}

/* emit_log_hook: the default of log_line_prefix has no application name */
static void
name_caller(ErrorData *error)
{
	if (setting_proxy_caller[0] != '\0')
		error->context = psprintf("%s%scall through a proxy by %s",
								  error->context != NULL ? error->context : "",
								  error->context != NULL ? "\n" : "",
								  setting_proxy_caller);
	if (next_log != NULL)
		next_log(error);
}

/* ---------- the prefix of the proxy's session ---------- */

static bool
check_inner_prefix(char **value, void **extra, GucSource source)
{
	if (**value == '\0' || IsParallelWorker())
		return true;
	if (!has_hooks || source != PGC_S_SESSION)
	{
		GUC_check_errcode(ERRCODE_INSUFFICIENT_PRIVILEGE);
		GUC_check_errmsg("permission denied to set parameter \"%s\"",
						 PROXY_PREFIX_SETTING);
		GUC_check_errhint("A proxy that connects through a pooler needs GRANT SET ON PARAMETER %s.",
						  PREFIX_SETTING);
		return false;
	}
	return prefix_is_valid(*value) && strchr(*value, '{') == NULL;
}

/* For prefix_hook */
static ProtobufCBinaryData
add_inner_prefix(ProtobufCBinaryData own)
{
	if (has_used_relation || InLocalUserIdChange() ||
		InSecurityRestrictedOperation())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errreason("permission_denied"),
				 errmsg("\"%s\" is only for the calls of a proxy",
						PROXY_PREFIX_SETTING)));
	return prefix_join(own, bytes_of_string(setting_inner_prefix));
}

static void
assign_inner_prefix(const char *value, void *extra)
{
	prefix_hook = value[0] != '\0' ? add_inner_prefix : NULL;
}

static void
forget_relations(void *arg)
{
	has_used_relation = false;
}

static bool
has_relation_of_users(List *range_table)
{
	for (int i = 0; i < list_length(range_table); i++)
	{
		Oid			relation = ((RangeTblEntry *) list_nth(range_table, i))->relid;

		if (relation >= FirstNormalObjectId &&
			get_rel_namespace(relation) != get_namespace_oid("quorum", true))
			return true;
	}
	return false;
}

/* ExecutorCheckPerms_hook, which sees views and COPY too */
static bool
note_relations(List *range_table PGQ_SINCE_16(List *permissions), bool report)
{
	static MemoryContextCallback at_end = {.func = forget_relations};

	if (!has_used_relation && has_relation_of_users(range_table))
	{
		has_used_relation = true;
		MemoryContextRegisterResetCallback(TopTransactionContext, &at_end);
	}
	return next_check == NULL ||
		next_check(range_table PGQ_SINCE_16(permissions), report);
}

/* ---------- the start ---------- */

void
proxy_client_note_login(void)
{
	if (!is_name_of_proxy(MyProcPort->application_name))
		return;
	has_hooks = true;
	next_check = ExecutorCheckPerms_hook;
	ExecutorCheckPerms_hook = note_relations;
	next_log = emit_log_hook;
	emit_log_hook = name_caller;
}

void
proxy_client_install(void)
{
	const int	flags = GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE;

	DefineCustomStringVariable(PROXY_CALLER_SETTING,
							   "Names the role, the database and the application that call a proxy.",
							   "For internal use.",
							   &setting_proxy_caller, "", PGC_USERSET, flags,
							   check_caller, NULL, NULL);
	DefineCustomStringVariable(PROXY_PREFIX_SETTING,
							   "Sets the prefix of a proxy's session, below that of its login.",
							   "For internal use.",
							   &setting_inner_prefix, "", PGC_USERSET, flags,
							   check_inner_prefix, assign_inner_prefix, NULL);
}
