/*-------------------------------------------------------------------------
 *
 * session_locks.h
 *	  A session that has lost a lock ends.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/session_locks.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SESSION_LOCKS_H
#define PGQ_MEMBER_SESSION_LOCKS_H

#include "lockfree/gauge.h"

struct SessionLease;

typedef enum LockLoss
{
	LOSS_NONE,
	LOSS_KEY_DELETED,
	LOSS_STORE_REPLACED,
	LOSS_LEASE_GONE,
	LOSS_LEASE_OVERDUE,
	LOSS_LEASE_ABANDONED,
	LOSS_CONNECTION
} LockLoss;

/* Where a loss shows.  The timer of client_watch.c reads all of this. */
typedef struct LockWatch
{
	struct SessionLease *entry; /* has the tokens of deleted keys; or NULL */
	Gauge	   *known_until;	/* of the lease; or NULL */
	bool		(*is_cut_off) (void);	/* has a signal handler's limits; or
										 * NULL */
} LockWatch;

extern void session_locks_watch(LockWatch watch);

/*
 * The session holds a lock, a leadership or a place in a semaphore.  Remove it
 * before the session deletes the key, or the deletion counts as a loss.
 */
extern void session_locks_add(int64 token);
extern void session_locks_remove(int64 token);

/* The session gives up all of them */
extern void session_locks_forget(void);

extern int	session_locks_count(void);
extern int64 session_locks_token(int i);
extern bool session_locks_have(int64 token);

/* If the session holds any, it ends at the next interrupt.  Raises no error. */
extern void session_locks_lose(LockLoss cause);
extern LockLoss session_locks_loss(void);

/* FATAL if one may be lost, as far as this server knows.  Sends no message. */
extern void session_locks_check(void);

/* Is this member's state too old to show that a key was deleted? */
extern bool session_locks_member_lags(void);

/*
 * Called when the library is loaded, after all others that register callbacks
 */
extern void session_locks_init(void);

#endif							/* PGQ_MEMBER_SESSION_LOCKS_H */
