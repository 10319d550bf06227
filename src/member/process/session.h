/*-------------------------------------------------------------------------
 *
 * session.h
 *	  The end of a client session, and of what belongs to it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/session.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SESSION_H
#define PGQ_MEMBER_SESSION_H

/*
 * End the session if its client has disconnected.  Nothing else detects that
 * while the session waits.  Does nothing in a background worker.
 */
extern void session_check_client(void);

/*
 * ERROR 25000 in a parallel worker.  It has neither the pending writes nor the
 * locks of its session, and its own would end with it.  The commit mode does
 * not tell whether writes are pending, because it can change in a transaction.
 */
extern void session_refuse_parallel_worker(void);

#endif							/* PGQ_MEMBER_SESSION_H */
