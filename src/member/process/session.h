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

/*
 * Have one function called whenever an SQL function of the extension has
 * succeeded.  It warns the client of locks that the session has lost.
 */
extern void session_at_end_of_call(void (*callback) (void));
extern void session_after_call(void);

#endif							/* PGQ_MEMBER_SESSION_H */
