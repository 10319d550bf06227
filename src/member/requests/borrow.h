/*-------------------------------------------------------------------------
 *
 * borrow.h
 *	  Answering questions in the place of the raft worker.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/borrow.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_BORROW_H
#define PGQ_MEMBER_BORROW_H

#include "member/requests/client.h"

/*
 * These are for one process besides the raft worker, which may go on at any
 * moment.  The process must have called slots_attach().
 */

/*
 * If the slot with this index has an unanswered question of this kind, copy it
 * to "question", which has room for QUESTION_MAX_BYTES.  Returns the number of
 * the request, or 0.
 */
extern uint64 borrow_question(int index, QuestionKind kind, char *question,
							  uint32 *len);

/* Answer that request, unless it has an answer or its owner has given up */
extern void borrow_answer(uint64 number, QuestionKind kind, const char *answer,
						  uint32 len);

#endif							/* PGQ_MEMBER_BORROW_H */
