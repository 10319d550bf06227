/*-------------------------------------------------------------------------
 *
 * application.h
 *	  The users that follow the cluster's logins.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/application.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_APPLICATION_H
#define PGQ_STORE_APPLICATION_H

#include "store/auth/auth.h"

/* Is Command.user_for_login absent or valid?  Any process may call this. */
extern bool application_command_is_valid(const Quorum__Command *command);

/*
 * Apply a command of store/policy.c, and make its user follow.  A prefix that
 * the user's permissions exceed is refused with STORE_FOLLOWS_LOGIN.
 */
extern StoreError application_apply_policy(Store *store,
										   const Quorum__Command *command);

/*
 * Apply a command about users and roles, unless it would part a user from its
 * login.  Its permission has been checked.
 */
extern StoreError application_apply_auth(Store *store,
										 const Quorum__Command *command);

/*
 * The AuthItems that an import leaves as they are, because it leaves the logins:
 * the users that follow one, and their roles.
 */
extern List *application_items(Store *store);

/* Let a user from a copy wait for its login, if it is one that follows any */
extern void application_suspend(Store *store, AuthItem *item);

#endif							/* PGQ_STORE_APPLICATION_H */
