/*-------------------------------------------------------------------------
 *
 * peer_role.h
 *	  Which sessions of this server belong to other members.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/peer_role.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PEER_ROLE_H
#define PGQ_MEMBER_PEER_ROLE_H

/* Members log in as roles with the privileges of this one */
#define PEER_ROLE				"quorum_peer"

/* Members set their application_name to this, followed by their name */
#define PEER_APPLICATION		"pg_quorum/"

extern bool peer_role_is_granted(Oid role);
extern bool peer_role_is_member(Oid role, const char *application_name);

#endif							/* PGQ_MEMBER_PEER_ROLE_H */
