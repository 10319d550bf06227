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

#include "clock.h"
#include "member/requests/slots.h"
#include "peer.pb-c.h"
#include "raft.h"

/* What an operator has requested for this member */
typedef enum WayOut
{
	WAY_OUT_NONE,
	WAY_OUT_REJOIN,				/* join the cluster as a fresh member */
	WAY_OUT_NEW_CLUSTER			/* found a new cluster with its data */
} WayOut;

/* at start: slots that an earlier worker left */
extern void requests_adopt(uint64 applied, uint64 applied_term);
/* at exit */
extern void requests_worker_leaves(void);
extern WayOut requests_take(void);

/* The same, but only these requests, before the consensus core exists */
extern WayOut requests_take_way_out(void);
extern void requests_take_forward(uint64 from, const Quorum__Forward *forward);
extern void requests_refused(uint64 number, uint64 term,
							 Quorum__Refusal__Reason reason);
extern void requests_complete(uint64 number, SlotOutcome outcome,
							  const char *result, uint32 len);

/*
 * Answering a command that was applied: its result is built only if wanted,
 * and noted before the store is committed; then the client is answered.
 */
extern bool requests_result_wanted(uint64 number);
extern Size requests_note_result(uint64 number, uint64 index,
								 const Quorum__Result *result);
extern void requests_answer(uint64 number);

extern void requests_lost_before(uint64 term);
extern void requests_repeat_detached(void);

/* Linearizable reads (reads.c) */
extern void reads_create(void);
extern void reads_add(uint64 number);
extern void reads_answer(void);
extern void reads_start_round(void);

/* When the worker last found requests in the queue */
extern ClockTime requests_taken_at(void);
extern void requests_overtaken(void);

/* Propose a command of the worker itself */
extern bool requests_propose(Quorum__Command *command);
extern void requests_store_gone(void);
/* send a question again at the next tick */
extern void requests_ask_again(uint64 number);
extern bool requests_retry_questions(uint64 term, bool overdue);
extern void requests_joined(void);
extern void requests_not_joined(void);
extern void requests_abandon(void);
extern bool requests_under_way(void);
extern void requests_suspended(void);
extern void requests_wake_clients(void);

#endif							/* PGQ_MEMBER_REQUESTS_H */
