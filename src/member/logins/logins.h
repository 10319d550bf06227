/*-------------------------------------------------------------------------
 *
 * logins.h
 *	  Makes the PostgreSQL roles of this instance follow the cluster's logins.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_H
#define PGQ_MEMBER_LOGINS_H

#include "store/policy.h"

#define MANAGED_ROLE		"quorum_managed"

/* Not while the store has nothing from its cluster, or awaits an import */
static inline bool
logins_are_known(const Quorum__StoreMeta *meta)
{
	return meta->applied_index > 1 && !meta->awaits_contents;
}

/* Does this instance take roles from its cluster?  Is this one of them? */
extern bool logins_are_followed(void);
extern bool logins_manage(Oid role);

/*
 * Has this role a login, so that the cluster decides its access?  One that is
 * handed over has none until "pg_quorum role" has run.  In any database.
 */
extern bool logins_govern(Oid role);

/* The highest privileges of such a role here; 0 for any other role */
extern int	logins_privileges_of(const char *name);

/* Keep logins_apply() of others waiting until this transaction ends */
extern void logins_lock(void);

/*
 * Create, change and drop roles in the current transaction, as a superuser.
 * What fails for one role is a WARNING.  Returns whether there was none.
 */
extern bool logins_apply(void);

/* Only refuse revoked certificates, and end the sessions that may not go on */
extern void logins_shut_out(void);

/* FATAL if this is such a session, though the logins worker has not run yet */
extern void logins_check_session(void);

typedef struct LoginProblem
{
	const char *name;			/* of the role; NULL if it is about none */
	const char *problem;		/* see quorum.login_problems() */
} LoginProblem;

/*
 * Where this instance differs from its store, as a list of LoginProblem *.
 * *pending tells whether the logins worker has something left to do.
 */
extern List *logins_problems(bool *pending);

/* Replicate a prefix, from any database.  Errors as of member_execute(). */
extern void logins_store_prefix(Quorum__RolePrefix *prefix);

/*
 * The same for those that only this instance knows, such as one that was set
 * before the role was handed over.
 */
extern void logins_offer_prefixes(void);

/* ERROR unless this instance lets a login have the role of this name */
extern void logins_require_role(const char *name);

/* "reader", "writer" or "admin"; NULL for a dropped login */
extern const char *logins_privileges_name(Quorum__Login__Privileges privileges);

#endif							/* PGQ_MEMBER_LOGINS_H */
