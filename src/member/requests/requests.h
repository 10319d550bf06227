/*-------------------------------------------------------------------------
 *
 * requests.h
 *	  The raft worker's side of client requests.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/requests.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REQUESTS_H
#define PGQ_MEMBER_REQUESTS_H

#include "member/requests/questions.h"

/* What an operator has requested for this member */
typedef enum WayOut
{
	WAY_OUT_NONE,
	WAY_OUT_REJOIN,				/* join the cluster as a fresh member */
	WAY_OUT_JOIN_ANY,			/* the same, whichever cluster answers */
	WAY_OUT_NEW_CLUSTER			/* found a new cluster with its data */
} WayOut;

/* requests.c */
extern void requests_create(const QuestionType *types);
extern WayOut requests_take(void);
extern ClockTime requests_taken_at(void);

/* propose.c */
extern bool requests_propose(Quorum__Command *command);
extern void requests_take_forward(uint64 from, const Quorum__Forward *forward);
extern void requests_give_receipt(uint64 to, uint64 number);
extern void requests_refused(uint64 attempt, Quorum__Refusal__Reason reason);

/* reads.c */
extern void reads_answer(void);
extern void reads_start_round(void);

/* answers.c */
extern bool requests_result_wanted(uint64 number);
extern Size requests_note_result(uint64 number, uint64 index,
								 const Quorum__Result *result);
extern void requests_answer(uint64 number);
extern void requests_wake_clients(void);

/* pending.c */
extern void requests_adopt(uint64 applied, uint64 applied_term);
extern void requests_worker_leaves(void);
extern void requests_take_receipt(const Quorum__Receipt *receipt);
extern void requests_lost_before(uint64 term);
extern void requests_overtaken(void);
extern void requests_abandon(void);
extern void requests_suspended(void);
extern void requests_store_gone(void);
extern bool requests_under_way(void);

/* way_out.c */
extern WayOut requests_take_way_out(void);
extern void requests_joined(void);
extern void requests_not_joined(void);

#endif							/* PGQ_MEMBER_REQUESTS_H */
