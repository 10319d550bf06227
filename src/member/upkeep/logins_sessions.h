/*-------------------------------------------------------------------------
 *
 * logins_sessions.h
 *	  Refuses and ends the SQL sessions whose access was withdrawn.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/logins_sessions.h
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
 * Note with what this session has been authenticated.  FATAL if its certificate
 * is revoked.  privileges are those that its role has from a login, or 0.
 */
extern void logins_sessions_enter(const struct Port *port, int privileges);

/* FATAL if these logins and revocations end this session */
extern void logins_sessions_check_own(List *logins, List *revocations);

/* Terminate all such sessions.  Is there still one? */
extern void logins_sessions_end(List *logins, List *revocations);
extern bool logins_sessions_remain(List *logins, List *revocations);

#endif							/* PGQ_MEMBER_LOGINS_SESSIONS_H */
