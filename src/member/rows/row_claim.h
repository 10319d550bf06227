/*-------------------------------------------------------------------------
 *
 * row_claim.h
 *	  A session's questions to the leader about its claims on rows.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_claim.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROW_CLAIM_H
#define PGQ_MEMBER_ROW_CLAIM_H

#include "member/rows/row_locks.h"

/* Before the first claim */
extern void row_claim_begin_session(void);

/* As row_locks_acquire().  It replaces a claim that has this number. */
extern bool row_claim_make(int64 number, const RowLockList *rows, int options);

/* The number of the last lasting claim that is granted, or 0 */
extern int64 row_claim_last_held(void);

/* Have this claim and all later ones renewed no longer */
extern void row_claim_forget_from(int64 claim);

/* The same, and tell the leader, without waiting for it */
extern void row_claim_end_from(int64 number);

/* Names the last lasting claim as it was granted; and is such a grant held? */
extern int64 row_claim_last_grant(void);
extern bool row_claim_holds_grant(int64 grant);

/* By which the leader knows a row */
extern int64 row_claim_hash(ProtobufCBinaryData key);

#endif							/* PGQ_MEMBER_ROW_CLAIM_H */
