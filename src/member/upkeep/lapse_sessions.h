/*-------------------------------------------------------------------------
 *
 * lapse_sessions.h
 *	  The SQL sessions that want to end when this member cannot serve.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/lapse_sessions.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LAPSE_SESSIONS_H
#define PGQ_MEMBER_LAPSE_SESSIONS_H

extern Size lapse_sessions_shmem_size(void);
extern void lapse_sessions_shmem_init(void);

/* At the login, before it may be refused: log no FATAL that a lapse causes */
extern void lapse_sessions_spare_log(void);

/* At the login: let this session be one of them */
extern void lapse_sessions_enter(void);

/* For the watchdog: end them, if the member's service has lapsed */
extern void lapse_sessions_end(void);

#endif							/* PGQ_MEMBER_LAPSE_SESSIONS_H */
