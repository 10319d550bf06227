/*-------------------------------------------------------------------------
 *
 * questions.h
 *	  Questions that only the leader may answer, without a log entry.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/questions.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_QUESTIONS_H
#define PGQ_MEMBER_QUESTIONS_H

#include "lib/ilist.h"

#include "member/requests/rounds.h"
#include "member/requests/slots.h"
#include "peer.pb-c.h"
#include "raft.h"

/*
 * A question that the leader has received and not answered yet.
 */
typedef struct Question
{
	dlist_node	node;
	/* id of the member that asks; may be this one */
	uint64		from;
	uint64		number;
	uint64		term;			/* term in which it was asked */
	QuestionKind kind;
	bool		of_gateway;		/* asked for a client of etcd's API */
	ReadTicket	ticket;			/* none if it needs no read round */
	/* call the handler when this index is applied */
	uint64		apply_index;
	/* the handler may set it for its answer; see Answer in peer.proto */
	uint64		read_index;

	/*
	 * Private data of the handler, allocated in worker->context; freed with the
	 * question.
	 */
	void	   *state;
	uint32		len;
	char		payload[FLEXIBLE_ARRAY_MEMBER];
} Question;

typedef enum QuestionVerdict
{
	QUESTION_ANSWERED,
	QUESTION_WAITS,
	QUESTION_AGAIN
} QuestionVerdict;

typedef QuestionVerdict (*QuestionHandler) (Question *question, char **answer,
											uint32 *len);

typedef struct QuestionType
{
	bool		confirm;		/* call the handler only after a read round */
	QuestionHandler handler;	/* NULL if the kind does not exist */
	/* does this question need no round, in spite of confirm?  May be NULL */
	bool		(*exempt) (const Question *question);
	/* called on the member that asks, while it has no leader.  May be NULL */
	void		(*unled) (const char *payload, uint32 len);

	/* called on the member that asks, each time.  May be NULL */
	void		(*asked) (const char *payload, uint32 len);
} QuestionType;

extern void questions_create(const QuestionType *types);
extern bool questions_ask(uint64 number, QuestionKind kind, const char *payload,
						  uint32 len, const struct raft_status *status);

/*
 * Questions of the worker itself have this value in place of a slot's index.
 * They are not repeated automatically: the callback learns that there was no
 * answer.
 */
#define QUESTION_OF_WORKER		((UINT64CONST(1) << SLOT_INDEX_BITS) - 1)
typedef void (*QuestionCallback) (bool answered, const char *answer, uint32 len,
								  void *arg);

extern void questions_ask_self(QuestionKind kind, const char *payload,
							   uint32 len, QuestionCallback callback,
							   void *arg);

extern void questions_take(uint64 from, const Quorum__Question *question);
extern void questions_take_answer(uint64 from, const Quorum__Answer *answer);
extern void questions_run(void);

#endif							/* PGQ_MEMBER_QUESTIONS_H */
