/*-------------------------------------------------------------------------
 *
 * logins_role.h
 *	  Reads and sets the access that one PostgreSQL role has.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_role.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_ROLE_H
#define PGQ_MEMBER_LOGINS_ROLE_H

#include "store/policy.h"

/* pg_hba.conf asks the members of this role for a certificate */
#define CERTIFICATE_ROLE	"quorum_certificate"

/* The access of a role, as far as a login decides it */
typedef struct RoleAccess
{
	bool		exists;
	bool		can_login;
	char	   *password;		/* a verifier, or "" */
	bool		takes_certificate;
	int			privileges;		/* a Login.Privileges; 0: none */
} RoleAccess;

/* Is the role a direct member of the group? */
extern bool logins_role_is_in(Oid role, const char *group);

/* The OIDs of the direct members of quorum_managed */
extern List *logins_role_list_managed(void);

/* What the role of this name has on this instance */
extern RoleAccess logins_role_read(const char *name);

/* What a login gives.  A dropped one shuts out a role that cannot be dropped. */
extern RoleAccess logins_role_wanted(const Quorum__Login *login);

extern bool logins_role_same(const RoleAccess *a, const RoleAccess *b);

/*
 * Create or change the role, unless it is not to exist; drop it; give it the
 * prefixes of its login.  These raise PostgreSQL's errors.
 */
extern void logins_role_set(char *name, const RoleAccess *wanted);
extern void logins_role_drop(const char *name);
extern void logins_role_set_prefixes(const Quorum__Login *login);

/* Would logins_role_set_prefixes() change nothing?  The role must exist. */
extern bool logins_role_has_prefixes(const Quorum__Login *login);

/* Is the present statement one of theirs? */
extern bool logins_role_is_changing(void);

#endif							/* PGQ_MEMBER_LOGINS_ROLE_H */
