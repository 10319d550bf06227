/*-------------------------------------------------------------------------
 *
 * logins.h
 *	  Makes the PostgreSQL roles of this instance follow the cluster's logins.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/logins.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_H
#define PGQ_MEMBER_LOGINS_H

#include "store/policy.h"

#define MANAGED_ROLE		"quorum_managed"

/* Does this instance take roles from its cluster?  Is this one of them? */
extern bool logins_are_followed(void);
extern bool logins_manage(Oid role);

/* Keep logins_apply() of others waiting until this transaction ends */
extern void logins_lock(void);

/*
 * Create, change and drop roles in the current transaction, as a superuser.
 * What fails for one role is a WARNING.  Returns whether there was none.
 */
extern bool logins_apply(void);

/* Replicate a prefix, from any database.  Errors as of member_execute(). */
extern void logins_store_prefix(Quorum__RolePrefix *prefix);

/*
 * The same for those that only this instance knows: they were set before
 * cluster version 3, or before the role was handed over.
 */
extern void logins_offer_prefixes(void);

/* ERROR unless this instance lets a login have the role of this name */
extern void logins_require_role(const char *name);

/* "reader", "writer" or "admin"; NULL for a dropped login */
extern const char *logins_privileges_name(Quorum__Login__Privileges privileges);

#endif							/* PGQ_MEMBER_LOGINS_H */
