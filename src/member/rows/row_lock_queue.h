/*-------------------------------------------------------------------------
 *
 * row_lock_queue.h
 *	  The leader's answers to questions about row locks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_lock_queue.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROW_LOCK_QUEUE_H
#define PGQ_MEMBER_ROW_LOCK_QUEUE_H

#include "member/requests/questions.h"

/* QuestionHandlers; row_lock_wire.h describes the questions */
extern QuestionVerdict row_lock_queue_enter(Question *question, char **answer,
											uint32 *len);
extern QuestionVerdict row_lock_queue_leave(Question *question, char **answer,
											uint32 *len);
extern QuestionVerdict row_lock_queue_renew(Question *question, char **answer,
											uint32 *len);
extern QuestionVerdict row_lock_queue_reclaim(Question *question, char **answer,
											  uint32 *len);

/* Can row_lock_queue_enter() answer this question without a read round? */
extern bool row_lock_queue_is_certain(const Question *question);

/* To be called on each member, in the turns with which a term begins */
extern void row_lock_queue_note_term(const struct raft_status *status);

#endif							/* PGQ_MEMBER_ROW_LOCK_QUEUE_H */
