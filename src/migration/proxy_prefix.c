/*-------------------------------------------------------------------------
 *
 * proxy_prefix.c
 *	  Refuses the prefixes of a proxy that meant other keys in release 1.4.0.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/migration/proxy_prefix.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "migration/proxy_prefix.h"
#include "util/reason.h"

/*
 * Up to release 1.4.0, the session's prefix took the place of the login's.  That
 * worked if both were equal, or if the login could set any prefix.
 */
void
proxy_prefix_require_one_meaning(const char *login, const char *prefix,
								 bool may_set_prefix)
{
	if (login[0] == '\0' || prefix[0] == '\0')
		return;
	if (strncmp(prefix, login, strlen(login)) == 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("prefix_mismatch"),
				 errmsg("the prefix \"%s\" of this session repeats that of the proxy's login",
						prefix),
				 errhint("It lies below that of the login.  Take \"%s\" out of \"quorum.prefix\" on the proxy.",
						 login)));
	if (may_set_prefix)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("prefix_mismatch"),
				 errmsg("the login of this proxy has the prefix \"%s\", but may choose any other",
						login),
				 errhint("For the keys below \"%s%s\", use a login that may not set \"quorum.prefix\" on the members.  For those below \"%s\", reset the prefix of the login.",
						 login, prefix, prefix)));
}
