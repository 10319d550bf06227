/*-------------------------------------------------------------------------
 *
 * session.c
 *	  Gives the member's session the prefix of this one, its role, and
 *	  pg_quorum.keys_consistency.
 *
 * The member adds and removes the prefix, as for a session of its own.  Only
 * quorum.pull() takes the keys of the store, since it serves all watches.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/session.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "util/reason.h"

static bool login_has_prefix;	/* there, before this session has set any */

/* What the member's session has; NULL if that is not known */
static char *prefix_there = NULL;
static Oid	role_there;
static int	consistency_there;

static void
note_prefix(const char *prefix)
{
	if (prefix_there != NULL)
		pfree(prefix_there);
	prefix_there = NULL;
	if (prefix != NULL)
		prefix_there = MemoryContextStrdup(TopMemoryContext, prefix);
}

void
proxy_session_begins(const char *prefix)
{
	login_has_prefix = prefix[0] != '\0';
	note_prefix(prefix);
	role_there = InvalidOid;
	consistency_there = KEYS_LINEARIZABLE;	/* the greeting has set it */
}

char *
proxy_session_change(void)
{
	const char *prefix = (const char *) prefix_current().data;
	char	   *set;

	if (likely(prefix_there != NULL && strcmp(prefix_there, prefix) == 0 &&
			   consistency_there == setting_keys_consistency &&
			   (!proxy_loopback || role_there == GetUserId())))
		return NULL;
	/* to remove it would let this session out of the keys that it was given */
	if (login_has_prefix && prefix[0] == '\0')
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("prefix_mismatch"),
				 errmsg("the login of this proxy has a prefix on the member, but this session has none"),
				 errhint("Set \"%s\" on the proxy, not on the members.",
						 PREFIX_SETTING)));
	note_prefix(NULL);
	set = psprintf("SET " PREFIX_SETTING " = %s;"
				   " SET pg_quorum.keys_consistency = %s",
				   quote_literal_cstr(prefix),
				   setting_keys_consistency == KEYS_LINEARIZABLE ?
				   "linearizable" : "serializable");
	if (!proxy_loopback)
		return set;

	/*
	 * a name would be converted between encodings, and could be another
	 * role's
	 */
	return psprintf("SET ROLE NONE; %s;"
					" SELECT FROM set_config('role', pg_get_userbyid('%u'), false)",
					set, GetUserId());
}

void
proxy_session_changed(void)
{
	/* a rollback would undo it */
	if (!proxy_is_open())
		note_prefix((const char *) prefix_current().data);
	role_there = GetUserId();
	consistency_there = setting_keys_consistency;
}

char *
proxy_session_reset(void)
{
	return proxy_loopback && OidIsValid(role_there) ? "SET ROLE NONE" : NULL;
}

void
proxy_session_was_reset(void)
{
	role_there = InvalidOid;
}

void
proxy_require_prefix(void)
{
	if (proxy_loopback && !prefix_is_set())
		proxy_refuse_database();
}
