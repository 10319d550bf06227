/*-------------------------------------------------------------------------
 *
 * author.c
 *	  Who is recorded as the author of a session's writes.
 *
 * It is the role that has called, and not the owner of a view or of a SECURITY
 * DEFINER function.  If that role has not logged in itself, the login follows
 * its name: what a proxy says of its caller is only as true as the proxy.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/author.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/inval.h"
#include "utils/syscache.h"

#include "member/requests/author.h"
#include "store/provenance/block.h"

#define VIA						" via "

/* No claim is so long that it leaves no room for the login */
#define MAX_CLAIM				((int) (PROVENANCE_MAX_AUTHOR - NAMEDATALEN - sizeof(VIA)))

char	   *setting_proxy_caller = "";

/* The author, and what it was made from */
static char author[PROVENANCE_MAX_AUTHOR + 1];
static Oid	named_role = InvalidOid;
static Oid	named_login;
static char named_claim[MAX_CLAIM + 1];

static void
forget_names(Datum arg, int cache, uint32 hash)
{
	named_role = InvalidOid;
}

static const char *
name_of(Oid role)
{
	const char *name = GetUserNameFromId(role, true);

	return name != NULL ? name : "(dropped role)";
}

static void
make_author(Oid role, Oid login, const char *claim)
{
	if (claim[0] != '\0')
		snprintf(author, sizeof(author), "%s" VIA "%s", claim, name_of(login));
	else if (role != login)
		snprintf(author, sizeof(author), "%s" VIA "%s", name_of(role), name_of(login));
	else
		strlcpy(author, name_of(role), sizeof(author));
}

char *
session_author(void)
{
	static bool is_registered = false;
	size_t		claim_len = Min(strcspn(setting_proxy_caller, " "), MAX_CLAIM);

	if (!IsTransactionState() ||
		(named_role == GetOuterUserId() && named_login == GetSessionUserId() &&
		 bytes_are(setting_proxy_caller, claim_len, named_claim)))
		return author;
	if (!is_registered)
		CacheRegisterSyscacheCallback(AUTHOID, forget_names, (Datum) 0);
	is_registered = true;
	named_role = InvalidOid;
	named_login = GetSessionUserId();
	strlcpy(named_claim, setting_proxy_caller, claim_len + 1);
	make_author(GetOuterUserId(), named_login, named_claim);
	named_role = GetOuterUserId();
	return author;
}
