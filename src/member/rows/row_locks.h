/*-------------------------------------------------------------------------
 *
 * row_locks.h
 *	  A session's locks on rows of quorum.keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_locks.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROW_LOCKS_H
#define PGQ_MEMBER_ROW_LOCKS_H

#include "etcdserverpb.pb-c.h"
#include "member/rows/row_mode.h"

/* A ParameterStatus for a proxy: the ms for which its statement has waited */
#define ROW_LOCK_WAIT_PARAMETER		"pg_quorum.row_lock_wait"

typedef struct RowLock
{
	ProtobufCBinaryData key;
	RowMode		mode;
} RowLock;

/* The rows of a claim, in the order in which it takes them */
typedef struct RowLockList
{
	RowLock    *locks;
	int			count;

	/*
	 * called while the claim waits; true if it has changed modes.  May be
	 * NULL
	 */
	bool		(*revise) (void *arg);
	void	   *arg;
} RowLockList;

/* Options of a claim */
#define ROW_LOCK_NOWAIT		0x01
#define ROW_LOCK_LASTING	0x02	/* else it ends after deadlock_timeout */
#define ROW_LOCK_FOR_PROXY	0x04	/* the client is a proxy */

/*
 * Claim rows for a statement.  Returns false if that needs a wait which is not
 * wanted.  Raises 55P03 after lock_timeout, 40P01 in a deadlock, 40001 if
 * earlier claims were lost, and the errors of member_ask_leader().
 */
extern bool row_locks_acquire(const RowLockList *rows, int options);

/* ERROR 40001 unless the session has held its lasting claims until now */
extern void row_locks_check(void);

/*
 * For a session that waits in the queue of a lock: ERROR 40P01 if one that may
 * hold this lock waits for its rows.  "what" is as for procedure_give_way().
 */
extern void row_locks_give_way(const char *what);

/*
 * The claim ends now; with the transaction; or when the number that is returned
 * is released.  Until one of these is called, a further row_locks_acquire()
 * replaces the claim, and it outlasts a commit: a proxy makes each attempt in a
 * transaction of its own.
 */
extern void row_locks_release(void);
extern void row_locks_hold(void);
extern int64 row_locks_keep(void);

/* End this claim and all later ones; 0 is none.  Neither waits nor fails. */
extern void row_locks_release_from(int64 claim);

/*
 * Also for a proxy: note that the current subtransaction holds a claim.  When
 * one aborts, or the transaction ends, take the first of its claims, or 0.
 */
extern void row_locks_mark(int64 claim);
extern int64 row_locks_unmark(SubTransactionId id);
extern bool row_locks_are_marked(void);

/* Also for a proxy: ERROR 40001 and 0A000, for a transaction with marks */
extern void row_locks_raise_lost(void);
extern void row_locks_refuse_prepare(void);

#endif							/* PGQ_MEMBER_ROW_LOCKS_H */
