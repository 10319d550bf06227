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

/* Start a worker for logins_apply() if the logins have changed.  In a turn. */
extern void logins_tick(void);
PGDLLEXPORT extern void member_logins_main(Datum arg);

/*
 * Create, change and drop roles in the current transaction, as a superuser.
 * What fails for one role is a WARNING.  Returns whether there was none.
 */
extern bool logins_apply(void);

/* ERROR unless this instance lets a login have the role of this name */
extern void logins_require_role(const char *name);

/* "reader", "writer" or "admin"; NULL for a dropped login */
extern const char *logins_privileges_name(Quorum__Login__Privileges privileges);

#endif							/* PGQ_MEMBER_LOGINS_H */
