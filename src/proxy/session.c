/*-------------------------------------------------------------------------
 *
 * session.c
 *	  Gives the member's session the prefix of this one, its role, its caller,
 *	  and pg_quorum.keys_consistency.
 *
 * The member adds and removes the prefix, as for a session of its own.  But
 * watches and read sets have the keys of the store, so the proxy must know the
 * prefix of its login too.  A session keeps the one that it has learned first.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/session.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "migration/proxy_prefix.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "util/reason.h"

/* A prefix without placeholders */
typedef struct KnownPrefix
{
	bool		is_known;
	char		text[MAX_PREFIX_BYTES + 1];
} KnownPrefix;

typedef struct SharedPrefix
{
	slock_t		mutex;
	KnownPrefix login;			/* at the last connection of any process */
} SharedPrefix;

/* The session on the member */
typedef struct Remote
{
	KnownPrefix login;
	bool		may_set_prefix; /* the next two are from ProxyLogin */
	bool		knows_proxies;

	/* what it has been given; nothing is certain unless the prefix is known */
	KnownPrefix prefix;
	int			consistency;
	Oid			role;			/* in a member's other databases */
	Oid			caller;
	char		application[NAMEDATALEN];
} Remote;

static SharedPrefix *shared;
static Remote there;
static KnownPrefix first_login; /* the prefix on which this session relies */

Size
proxy_session_size(void)
{
	return sizeof(SharedPrefix);
}

void
proxy_session_init(void)
{
	bool		found;

	shared = ShmemInitStruct("pg_quorum proxy prefix", sizeof(*shared), &found);
	if (found)
		return;
	memset(shared, 0, sizeof(*shared));
	SpinLockInit(&shared->mutex);
}

/* ---------- the caller ---------- */

/* The role of SET ROLE, and not the owner of a SECURITY DEFINER function */
static Oid
calling_role(void)
{
	return OidIsValid(MyDatabaseId) && IsTransactionState() ?
		GetOuterUserId() : InvalidOid;
}

/* See client.c.  Empty for a worker. */
static char *
describe_caller(void)
{
	const char *role = OidIsValid(calling_role()) ?
		GetUserNameFromId(calling_role(), true) : NULL;
	StringInfoData caller;

	initStringInfo(&caller);
	if (role == NULL)
		return caller.data;
	prefix_append_name(&caller, role);
	appendStringInfoChar(&caller, '@');
	prefix_append_name(&caller, get_database_name(MyDatabaseId));
	if (application_name[0] != '\0')
		appendStringInfo(&caller, " %s", application_name);
	return caller.data;
}

char *
proxy_session_introduction(void)
{
	const char *caller = describe_caller();
	char		name[NAMEDATALEN];	/* a longer one would cause a notice */

	snprintf(name, sizeof(name), PROXY_APPLICATION "%s%s",
			 caller[0] != '\0' ? " " : "", caller);
	return psprintf("(set_config('" PROXY_CALLER_SETTING "', %s, false) ||"
					" set_config('application_name', %s, false))",
					quote_literal_cstr(caller), quote_literal_cstr(name));
}

static void
note_caller(void)
{
	there.caller = calling_role();
	strlcpy(there.application, application_name, sizeof(there.application));
}

static bool
knows_caller(void)
{
	return !there.knows_proxies ||
		(there.caller == calling_role() &&
		 strcmp(there.application, application_name) == 0);
}

/* ---------- the prefix ---------- */

static void
note_prefix(KnownPrefix *known, ProtobufCBinaryData prefix)
{
	strlcpy(known->text, (const char *) prefix.data, sizeof(known->text));
	known->is_known = true;
}

/* Its watches and locks would be in one place, and its next writes in another */
static void
require_first_login(void)
{
	if (!first_login.is_known)
		first_login = there.login;
	if (strcmp(first_login.text, there.login.text) != 0)
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("prefix_mismatch"),
				 errmsg("the login of this proxy has another prefix than when this session began"),
				 errhint("Connect again.  If that happens at each change of member, \"pg_quorum doctor\" names the step.")));
}

ProtobufCBinaryData
proxy_whole_prefix(ProtobufCBinaryData own)
{
	if (unlikely(!first_login.is_known))
	{
		session_refuse_parallel_worker();
		proxy_require_database();
		proxy_begin_waits(NULL);
		proxy_connect();
		require_first_login();
	}
	return prefix_join(bytes_of_string(first_login.text), own);
}

ProtobufCBinaryData
proxy_known_prefix(ProtobufCBinaryData own)
{
	KnownPrefix login = first_login;

	if (!setting_is_proxy)
		return own;
	if (!login.is_known)
	{
		SpinLockAcquire(&shared->mutex);
		login = shared->login;
		SpinLockRelease(&shared->mutex);
	}
	return login.is_known ? prefix_join(bytes_of_string(login.text), own) :
		proxy_whole_prefix(own);
}

/* A session that is not known as a proxy's needs the privilege for a prefix */
static void
append_prefix(StringInfo sql, const char *prefix)
{
	if (there.knows_proxies && !there.may_set_prefix)
		appendStringInfo(sql, "SET " PROXY_PREFIX_SETTING " = %s; ",
						 quote_literal_cstr(prefix));
	else if (there.may_set_prefix || prefix[0] != '\0')
		appendStringInfo(sql, "SET " PREFIX_SETTING " = %s; ",
						 quote_literal_cstr(psprintf("%s%s", there.login.text,
													 prefix)));
}

/* ---------- the member's session; see internal.h ---------- */

void
proxy_session_begins(const ProxyLogin *login)
{
	there = (Remote) {
		.may_set_prefix = login->may_set_prefix,
		.knows_proxies = login->knows_proxies,
		.consistency = KEYS_LINEARIZABLE	/* the greeting has set it */
	};
	note_caller();

	/* the superuser's prefix does not concern a member's other databases */
	if (proxy_loopback)
		return;
	note_prefix(&there.prefix, bytes_of("", 0));
	note_prefix(&there.login, prefix_in_database(login->prefix, login->database));
	SpinLockAcquire(&shared->mutex);
	shared->login = there.login;
	SpinLockRelease(&shared->mutex);
}

char *
proxy_session_change(void)
{
	const char *prefix = setting_prefix[0] != '\0' ?
		(const char *) prefix_own().data : "";
	StringInfoData sql;

	require_first_login();
	if (likely(there.prefix.is_known && strcmp(there.prefix.text, prefix) == 0 &&
			   there.consistency == setting_keys_consistency && knows_caller() &&
			   (!proxy_loopback || there.role == GetUserId())))
		return NULL;
	proxy_prefix_require_one_meaning(there.login.text, prefix,
									 there.may_set_prefix);
	there.prefix.is_known = false;
	initStringInfo(&sql);
	if (proxy_loopback)
		appendStringInfoString(&sql, "SET ROLE NONE; ");
	append_prefix(&sql, prefix);
	appendStringInfo(&sql, "SET pg_quorum.keys_consistency = %s",
					 setting_keys_consistency == KEYS_LINEARIZABLE ?
					 "linearizable" : "serializable");
	if (there.knows_proxies)
		appendStringInfo(&sql, "; SELECT %s", proxy_session_introduction());

	/*
	 * a name would be converted between encodings, and could be another
	 * role's
	 */
	if (proxy_loopback)
		appendStringInfo(&sql, "; SELECT FROM set_config('role', pg_get_userbyid('%u'), false)",
						 GetUserId());
	return sql.data;
}

void
proxy_session_changed(void)
{
	/* a rollback would undo it */
	if (!proxy_is_open())
		note_prefix(&there.prefix, prefix_own());
	there.role = GetUserId();
	there.consistency = setting_keys_consistency;
	note_caller();
}

char *
proxy_session_reset(void)
{
	return proxy_loopback && OidIsValid(there.role) ? "SET ROLE NONE" : NULL;
}

void
proxy_session_was_reset(void)
{
	there.role = InvalidOid;
}
