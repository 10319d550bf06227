/*-------------------------------------------------------------------------
 *
 * change_login.h
 *	  Changes a login without undoing what another session does at that time.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/change_login.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_CHANGE_LOGIN_H
#define PGQ_SQL_CHANGE_LOGIN_H

#include "store/policy.h"

/* What gives a login its user, and changes nothing else; palloc'd */
extern Quorum__UserForLogin *sql_user_for_login(void);

/*
 * Replicate a login that was derived from those read after this meta.  False if
 * one has changed since; the caller reads them again.  user may be NULL, and is
 * left out until all members know it.
 */
extern bool sql_change_login(Quorum__Login *login, Quorum__UserForLogin *user,
							 const Quorum__StoreMeta *meta);

#endif							/* PGQ_SQL_CHANGE_LOGIN_H */
