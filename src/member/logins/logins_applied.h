/*-------------------------------------------------------------------------
 *
 * logins_applied.h
 *	  The logins that this instance has last applied to its roles.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_applied.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_APPLIED_H
#define PGQ_MEMBER_LOGINS_APPLIED_H

#include "nodes/pg_list.h"

typedef struct AppliedLogin
{
	char	   *name;
	int			privileges;		/* 0: dropped, but the role has stayed */
	uint64		salt;			/* from logins_salt_of() */
} AppliedLogin;

/*
 * A hash of a SCRAM verifier's salt, which tells passwords apart and nothing
 * about them.  0 for any other text.
 */
extern uint64 logins_salt_of(const char *verifier);

/*
 * Read the list of AppliedLogin *, in any database.  Returns false, and an empty
 * list, if none was ever written or it is lost.
 */
extern bool logins_applied_read(List **applied);

/* Replace it in this transaction.  The caller holds logins_lock(). */
extern void logins_applied_write(List *applied);

/*
 * After COMMENT has replaced the list "earlier": add those of its entries whose
 * names the new comment lacks.  That of a dump describes the dump's roles.
 */
extern void logins_applied_merge(List *earlier);

/* The entry of this name, or NULL */
extern AppliedLogin *logins_applied_find(List *applied, const char *name);

/* Add an entry to the list, or change that of this name */
extern List *logins_applied_set(List *applied, const char *name,
								int privileges, uint64 salt);

#endif							/* PGQ_MEMBER_LOGINS_APPLIED_H */
