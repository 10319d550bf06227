/*-------------------------------------------------------------------------
 *
 * logins_inherit.h
 *	  Keeps the prefix of a database or server from splitting a cluster's role.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_inherit.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_INHERIT_H
#define PGQ_MEMBER_LOGINS_INHERIT_H

/*
 * Before a statement changes the prefix of all roles in this database, in all
 * databases (InvalidOid), or of the server: ERROR if a role of the cluster
 * would get it on this member only.
 */
extern void logins_inherit_check_change(Oid database, bool of_server);

/*
 * For a session of such a role without a prefix of its own: FATAL 57P03 if it
 * has got one that the members do not agree on.
 */
extern void logins_inherit_check_session(void);

#endif							/* PGQ_MEMBER_LOGINS_INHERIT_H */
