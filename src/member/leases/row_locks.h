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
 * Lock the keys that a statement's request compares, until the end of the
 * transaction or for deadlock_timeout.  Raises 55P03 after lock_timeout, and
 * the errors of member_ask_leader().
 */
extern void row_locks_acquire(const Etcdserverpb__TxnRequest *request);

/*
 * Until one of these ends the statement, a further row_locks_acquire() replaces
 * its locks, and they outlast a commit: a proxy makes each attempt in a
 * transaction of its own.  Neither waits or fails.
 */
extern void row_locks_hold(void);
extern void row_locks_release(void);

#endif							/* PGQ_MEMBER_ROW_LOCKS_H */
