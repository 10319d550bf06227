/*-------------------------------------------------------------------------
 *
 * second_name.h
 *	  Lets a login have two passwords during a planned change.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/second_name.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SECOND_NAME_H
#define PGQ_MEMBER_SECOND_NAME_H

#include "store/policy.h"

struct Port;

/* ERROR unless the login of this name can have a second one on this member */
extern void second_name_require(const char *name);

/*
 * Make, change or lock the second role of a login, and drop a locked one.  That
 * is apart because a grant to the role makes it fail, with PostgreSQL's error.
 */
extern void second_name_apply(const Quorum__Login *login);
extern void second_name_drop_unused(const Quorum__Login *login);
extern bool second_name_is_applied(const Quorum__Login *login);

/* The name of the login if this role is its second one; else NULL */
extern char *second_name_owner(const char *role);

/*
 * In the authentication hook, before anything else looks at the user: let a
 * client that has logged in under a second name go on as the login's role.
 */
extern void second_name_enter(struct Port *port);

#endif							/* PGQ_MEMBER_SECOND_NAME_H */
