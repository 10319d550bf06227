/*-------------------------------------------------------------------------
 *
 * logins_sessions.h
 *	  Refuses and ends the SQL sessions whose access was withdrawn.
 *
 * A login is a role that the cluster replicates.  A session must end if its
 * certificate is revoked or the registry refuses it, or if its login is revoked
 * or has lower privileges than when the session began.
 *
 * The lists are of Quorum__Login * and Quorum__Revocation *, as store/policy.h
 * reads them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_sessions.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_SESSIONS_H
#define PGQ_MEMBER_LOGINS_SESSIONS_H

#include "nodes/pg_list.h"

struct Port;

extern Size logins_sessions_shmem_size(void);
extern void logins_sessions_shmem_init(void);

/*
 * In the authentication hook: note the role and the certificate of this session.
 * FATAL if the certificate is refused, or if that cannot be told, and for a
 * login on a member that was removed.  "privileges" is the Login.Privileges of
 * its role, a rank, or 0 if the role has no login.
 */
extern void logins_sessions_enter(struct Port *port, int privileges);

/* FATAL if this session must end */
extern void logins_sessions_check_own(List *logins, List *revocations);

/* Treat a role's open sessions as admitted with at least these privileges */
extern void logins_sessions_note_privileges(const char *role, int privileges);

/* Send SIGTERM to all sessions that must end.  Does not wait for them. */
extern void logins_sessions_end(List *logins, List *revocations);

/*
 * On a member that was removed, end the sessions of all logins.  A pool would
 * otherwise keep connections on which every call fails.
 */
extern void logins_sessions_end_if_outside(void);

/* Is there still a session that must end? */
extern bool logins_sessions_remain(List *logins, List *revocations);

#endif							/* PGQ_MEMBER_LOGINS_SESSIONS_H */
