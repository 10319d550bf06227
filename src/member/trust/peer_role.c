/*-------------------------------------------------------------------------
 *
 * peer_role.c
 *	  Which sessions of this server belong to other members.
 *
 * Any client can give itself the name of a member.  So a session belongs to a
 * member only if its role may act as one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/peer_role.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/acl.h"

#include "member/trust/peer_role.h"

/*
 * peer_role_is_granted() -- has the role the privileges of quorum_peer?
 *
 * Superusers have them, if quorum_peer exists.
 */
bool
peer_role_is_granted(Oid role)
{
	Oid			peer_role = get_role_oid(PEER_ROLE, true);

	return OidIsValid(role) && OidIsValid(peer_role) &&
		has_privs_of_role(role, peer_role);
}

/*
 * peer_role_is_member() -- does a session with this role and application_name
 * belong to another member?
 *
 * The name alone proves nothing.  It only distinguishes members from other
 * sessions of such a role.  application_name may be NULL.
 */
bool
peer_role_is_member(Oid role, const char *application_name)
{
	return application_name != NULL &&
		strncmp(application_name, PEER_APPLICATION,
				strlen(PEER_APPLICATION)) == 0 &&
		peer_role_is_granted(role);
}
