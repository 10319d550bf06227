/*-------------------------------------------------------------------------
 *
 * once.h
 *	  A key that only one caller creates.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/once.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_LOCKS_ONCE_H
#define PGQ_LOCKS_ONCE_H

#include "sql/commit/pending.h"

/*
 * As the time to keep a key: it gets no lease.  The libraries send this TTL, so
 * that a server which does not know its meaning keeps the key for centuries.
 */
#define ONCE_FOR_EVER			STORE_MAX_LEASE_TTL

/*
 * quorum.once(); keep is in s, and caller can be NULL.  Without may_wait, a
 * write that is sent at once ignores row locks, and so fails the commit of
 * their holder.
 */
extern bool once_claim(WriteMode mode, ProtobufCBinaryData key, int64 keep,
					   const char *caller, bool may_wait);

#endif							/* PGQ_LOCKS_ONCE_H */
