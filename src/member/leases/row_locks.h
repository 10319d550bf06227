/*-------------------------------------------------------------------------
 *
 * row_locks.h
 *	  A session's locks on rows of quorum.keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/row_locks.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROW_LOCKS_H
#define PGQ_MEMBER_ROW_LOCKS_H

#include "etcdserverpb.pb-c.h"

/* From this cluster version on, every leader has a queue of row locks */
#define CLUSTER_VERSION_ROW_LOCKS	((uint32) 3)

/*
 * Claim keys for a statement, for deadlock_timeout at most.  Returns false if
 * that needs a wait which is not wanted.  Raises 55P03 after lock_timeout, and
 * the errors of member_ask_leader().
 */
extern bool row_locks_acquire(const ProtobufCBinaryData *keys, int nkeys,
							  bool shared, bool wait);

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

#endif							/* PGQ_MEMBER_ROW_LOCKS_H */
