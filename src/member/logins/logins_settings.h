/*-------------------------------------------------------------------------
 *
 * logins_settings.h
 *	  Gives the role of a login the same settings on all members.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_settings.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_SETTINGS_H
#define PGQ_MEMBER_LOGINS_SETTINGS_H

#include "store/policy.h"

/* Do the members share this setting of a role?  Not asked for its prefix. */
extern bool logins_setting_is_shared(const char *name);

/* Has the role such a setting here, for this database or InvalidOid? */
extern bool logins_settings_exist(Oid role, Oid database);

/* Let the role have those of its login.  Raises PostgreSQL's errors. */
extern void logins_settings_apply(const Quorum__Login *login);
extern bool logins_settings_are_applied(const Quorum__Login *login);

/*
 * Replicate what the catalog has for this setting; with "", for all that the
 * cluster knows.  In the store's database, after a read barrier.  False if the
 * cluster's version is too low.  Errors as of member_execute().
 */
extern bool logins_settings_store(Oid role, Oid database, const char *name);

/* The same for those that only this instance knows */
extern void logins_settings_offer(void);

#endif							/* PGQ_MEMBER_LOGINS_SETTINGS_H */
