/*-------------------------------------------------------------------------
 *
 * logins_role.h
 *	  Makes one PostgreSQL role follow its login, and compares the two.
 *
 * "last" is what this instance has last applied to the role, or NULL.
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

#include "member/logins/logins_applied.h"
#include "store/policy.h"

/* pg_hba.conf asks the members of this role for a certificate */
#define CERTIFICATE_ROLE	"quorum_certificate"

/* The problem of a role that the logins worker has yet to change */
#define LOGIN_PENDING		"pending"

/* Is the role a direct member of the group? */
extern bool logins_role_is_in(Oid role, const char *group);

/* Of a role that need not exist.  The password is "" if it has none. */
extern bool logins_role_can_login(const char *name);
extern const char *logins_role_password(const char *name);

/*
 * Create or change the role.  For a dropped login this shuts it out, in case it
 * cannot be dropped.  These two raise PostgreSQL's errors.
 */
extern void logins_role_set(const Quorum__Login *login,
							const AppliedLogin *last);
extern void logins_role_drop(const Quorum__Login *login,
							 const AppliedLogin *last);

/* Is the present statement one of theirs? */
extern bool logins_role_is_changing(void);

/* How the role differs, as a list of the words of quorum.login_problems() */
extern List *logins_role_problems(const Quorum__Login *login,
								  const AppliedLogin *last);

#endif							/* PGQ_MEMBER_LOGINS_ROLE_H */
