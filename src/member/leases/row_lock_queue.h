/*-------------------------------------------------------------------------
 *
 * row_lock_queue.h
 *	  The leader's queue of row locks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/row_lock_queue.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROW_LOCK_QUEUE_H
#define PGQ_MEMBER_ROW_LOCK_QUEUE_H

#include "member/leases/lease_wire.h"
#include "member/requests/questions.h"

/*
 * The words of a question.  The answer to QUESTION_LOCK_ROWS is empty unless
 * the claim is granted.  QUESTION_UNLOCK_ROWS ends the session's claims whose
 * number is at least the one given.
 */
enum
{
	CLAIM_SESSION,
	CLAIM_NUMBER,
	CLAIM_SHARED,
	CLAIM_TTL_MS,
	CLAIM_WAIT_MS,				/* for the answer */
	CLAIM_KEYS					/* their hashes follow, in ascending order */
};

static inline int
compare_hashes(const void *left, const void *right)
{
	int64		a = *(const int64 *) left;
	int64		b = *(const int64 *) right;

	return (a > b) - (a < b);
}

/* QuestionHandlers */
extern QuestionVerdict row_lock_queue_enter(Question *question, char **answer,
											uint32 *len);
extern QuestionVerdict row_lock_queue_leave(Question *question, char **answer,
											uint32 *len);

#endif							/* PGQ_MEMBER_ROW_LOCK_QUEUE_H */
