/*-------------------------------------------------------------------------
 *
 * questions.c
 *	  Questions to the leader that need no log entry.
 *
 * A backend or the worker itself asks.  The worker sends the question to the
 * leader over the express link, or handles it here if this member leads.
 *
 * A question is valid in one term.  A member that does not lead in that term
 * answers "again", and so does a leader that has too many questions.  A
 * backend's question without an answer is sent again when the term changes,
 * and when it seems lost (pending.c).  The leader may therefore receive it
 * twice, and handlers must allow for that.
 *
 * Some answers are promises, for example that a lease is still valid.  A
 * leader that was cut off and replaced must not give them.  Questions of a
 * kind with "confirm" set therefore wait for a read round (thesis, section
 * 6.4) that begins after they arrived.  The round proves that this member was
 * still the leader after that moment, and gives the index as of which the
 * handler must answer; that may not be applied yet.  All questions that wait
 * when a round starts share it.  A kind can exempt some of its questions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/questions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/peers.h"
#include "member/requests/requests_int.h"

/*
 * Limits for unanswered questions on the leader.  Beyond them the answer is
 * "again".
 */
#define QUESTIONS_MAX			16384
#define QUESTIONS_MAX_BYTES		((Size) 32 * 1024 * 1024)

/* A question of the worker itself that has no answer yet */
typedef struct OwnQuestion
{
	dlist_node	node;
	uint64		number;
	ClockTime	asked_at;
	QuestionCallback callback;
	void	   *arg;
} OwnQuestion;

typedef struct Questions
{
	const QuestionType *types;
	dlist_head	accepted;		/* on the leader, not answered yet */
	int			count;
	Size		bytes;
	dlist_head	own;			/* the oldest first */
} Questions;

void
questions_create(const QuestionType *types)
{
	worker->questions = palloc0(sizeof(Questions));
	worker->questions->types = types;
	dlist_init(&worker->questions->accepted);
	dlist_init(&worker->questions->own);
}

/* ---------- the leader's side ---------- */

/*
 * Send an answer to the member that asked.  bytes must remain valid until the
 * end of the turn.
 */
static void
give_answer(uint64 to, uint64 number, Quorum__Answer__Outcome outcome,
			const char *bytes, uint32 len, uint64 read_index)
{
	Quorum__Answer *answer = palloc(sizeof(*answer));
	Peer	   *peer;

	quorum__answer__init(answer);
	answer->number = number;
	answer->outcome = outcome;
	answer->payload.data = (uint8_t *) bytes;
	answer->payload.len = len;
	answer->read_index = read_index;
	if (to == worker->meta.member_id)
		questions_take_answer(to, answer);
	else if ((peer = peers_find(to)) != NULL)
		peers_queue_answer(peer, answer);
}

static void
question_answer(Question *question, Quorum__Answer__Outcome outcome,
				const char *bytes, uint32 len)
{
	give_answer(question->from, question->number, outcome, bytes, len,
				question->read_index);
	dlist_delete(&question->node);
	worker->questions->count--;
	worker->questions->bytes -= sizeof(Question) + question->len;
	if (question->state != NULL)
		pfree(question->state);
	pfree(question);
}

static bool
needs_round(const Question *question)
{
	const QuestionType *type = &worker->questions->types[question->kind];

	return type->confirm && (type->exempt == NULL || !type->exempt(question));
}

/*
 * Accept a question as the leader: store it until questions_run() can answer
 * it.
 */
static void
question_accept(uint64 from, const Quorum__Question *asked)
{
	uint32		len = asked->payload.len;
	Question   *question;

	if (asked->kind >= QUESTION_KINDS ||
		worker->questions->types[asked->kind].handler == NULL)
	{
		give_answer(from, asked->number, QUORUM__ANSWER__OUTCOME__UNKNOWN_KIND,
					NULL, 0, 0);
		return;
	}
	if (len > QUESTION_MAX_BYTES ||
		worker->questions->count >= QUESTIONS_MAX ||
		worker->questions->bytes >= QUESTIONS_MAX_BYTES)
	{
		give_answer(from, asked->number, QUORUM__ANSWER__OUTCOME__AGAIN, NULL,
					0, 0);
		return;
	}
	question = MemoryContextAlloc(worker->context, sizeof(Question) + len);
	memset(question, 0, sizeof(Question));
	question->from = from;
	question->number = asked->number;
	question->term = asked->term;
	question->kind = asked->kind;
	question->of_gateway = asked->of_gateway;
	question->len = len;
	if (len > 0)
		memcpy(question->payload, asked->payload.data, len);
	worker->questions->count++;
	worker->questions->bytes += sizeof(Question) + len;
	if (needs_round(question))
		question->ticket = rounds_next();
	dlist_push_tail(&worker->questions->accepted, &question->node);
}

/*
 * questions_take() -- receive a question from another member.
 */
void
questions_take(uint64 from, const Quorum__Question *question)
{
	struct raft_status status;

	raft_status(worker->raft, &status);
	if (status.role != RAFT_LEADER || status.term != question->term)
		give_answer(from, question->number, QUORUM__ANSWER__OUTCOME__AGAIN,
					NULL, 0, 0);
	else
		question_accept(from, question);
}

/* May the handler be called? */
static bool
is_ready(Question *question)
{
	return question->apply_index <= worker->applied &&
		(question->ticket.round == 0 || rounds_confirmed(&question->ticket));
}

/*
 * questions_run() -- answer the questions that can be answered now.
 */
void
questions_run(void)
{
	const QuestionType *types = worker->questions->types;
	struct raft_status status;
	dlist_mutable_iter iter;
	uint64		term;

	if (worker->questions->count == 0)
		return;
	raft_status(worker->raft, &status);
	term = status.role == RAFT_LEADER ? status.term : 0;
	dlist_foreach_modify(iter, &worker->questions->accepted)
	{
		Question   *question = dlist_container(Question, node, iter.cur);
		QuestionVerdict verdict = QUESTION_WAITS;
		char	   *answer = NULL;
		uint32		len = 0;

		if (question->term != term)
			verdict = QUESTION_AGAIN;	/* it is then sent to the new leader */
		else if (is_ready(question))
			verdict = types[question->kind].handler(question, &answer, &len);
		else if (question->ticket.round == rounds_next().round)
			(void) rounds_join();
		switch (verdict)
		{
			case QUESTION_ANSWERED:
				question_answer(question, QUORUM__ANSWER__OUTCOME__ANSWERED,
								answer, len);
				break;
			case QUESTION_WAITS:
				break;
			case QUESTION_AGAIN:
				question_answer(question, QUORUM__ANSWER__OUTCOME__AGAIN, NULL,
								0);
				break;
		}
	}
}

/* ---------- the asking side ---------- */

/*
 * Send a question to the leader, or accept it if this member leads.  Returns
 * false if there is no leader that can be reached.  payload must remain valid
 * until the end of the turn.
 */
bool
questions_ask(uint64 number, QuestionKind kind, const char *payload, uint32 len,
			  const struct raft_status *status)
{
	Quorum__Question *question = palloc(sizeof(*question));
	int			index = SLOT_INDEX(number);
	Peer	   *leader;

	quorum__question__init(question);
	question->term = status->term;
	question->number = number;
	question->kind = kind;
	question->of_gateway = index != QUESTION_OF_WORKER && index >= MaxBackends;
	question->payload.data = (uint8_t *) payload;
	question->payload.len = len;
	if (worker->questions->types[kind].asked != NULL)
		worker->questions->types[kind].asked(payload, len);
	if (status->role == RAFT_LEADER)
	{
		question_accept(worker->meta.member_id, question);
		return true;
	}
	if (status->leader == 0 && worker->questions->types[kind].unled != NULL)
		worker->questions->types[kind].unled(payload, len);
	if (status->leader == 0 || (leader = peers_find(status->leader)) == NULL)
		return false;
	return peers_queue_question(leader, question);
}

/* answer is NULL if there is none */
static void
own_end(OwnQuestion *question, const ProtobufCBinaryData *answer)
{
	dlist_delete(&question->node);
	question->callback(answer != NULL, answer ? (char *) answer->data : NULL,
					   answer ? answer->len : 0, question->arg);
	pfree(question);
}

/*
 * The worker repeats its questions early.  But it must accept late answers for
 * long, since a slow leader gives no others.
 */
static void
own_expire(void)
{
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &worker->questions->own)
	{
		OwnQuestion *question = dlist_container(OwnQuestion, node, iter.cur);

		if (!clock_exceeds(question->asked_at, clock_now(),
						   Max(ELECTION_OVER_MS, DEFAULT_REQUEST_TIMEOUT)))
			break;
		own_end(question, NULL);
	}
}

/*
 * questions_ask_self() -- ask the leader on behalf of the worker.
 *
 * The callback is called once, possibly before this function returns.  answered
 * is false if there was no answer; it may learn that only when a later question
 * is asked.  It must not ask one itself.
 */
void
questions_ask_self(QuestionKind kind, const char *payload, uint32 len,
				   QuestionCallback callback, void *arg)
{
	struct raft_status status;
	OwnQuestion *question = MemoryContextAlloc(worker->context,
											   sizeof(OwnQuestion));

	own_expire();
	question->number = slot_new_number(QUESTION_OF_WORKER);
	question->asked_at = clock_now();
	question->callback = callback;
	question->arg = arg;
	dlist_push_tail(&worker->questions->own, &question->node);
	raft_status(worker->raft, &status);
	if (!questions_ask(question->number, kind, payload, len, &status))
		own_end(question, NULL);
}

/*
 * Only the present leader's answer about a change of the membership counts.  It
 * is asked again, and may grant what an earlier one has refused.
 */
static bool
is_overtaken(uint64 from, uint64 number)
{
	RequestSlot *slot = slot_begin_filling(number);
	QuestionKind kind;
	struct raft_status status;

	if (slot == NULL)
		return false;
	kind = slot->head.question;
	slot_set(slot, SLOT_PROPOSED);
	if (kind != QUESTION_MEMBER_CHANGE)
		return false;
	raft_status(worker->raft, &status);
	return from != status.leader;
}

/*
 * Hand an answer to the client.  It never waits for the apply, which may hang on
 * this member's disk.
 */
static void
complete_question(const Quorum__Answer *answer)
{
	RequestSlot *slot = slot_begin_filling(answer->number);

	if (slot == NULL)
		return;
	slot->is_barrier = answer->read_index != 0 &&
		answer->read_index <= worker->applied;
	slot_set(slot, SLOT_PROPOSED);
	requests_complete(answer->number, MEMBER_CALL_DONE,
					  (char *) answer->payload.data, answer->payload.len);
}

/*
 * questions_take_answer() -- receive the answer to a question.
 */
void
questions_take_answer(uint64 from, const Quorum__Answer *answer)
{
	bool		answered = answer->outcome == QUORUM__ANSWER__OUTCOME__ANSWERED;
	dlist_mutable_iter iter;

	if (SLOT_INDEX(answer->number) == QUESTION_OF_WORKER)
	{
		dlist_foreach_modify(iter, &worker->questions->own)
		{
			OwnQuestion *own = dlist_container(OwnQuestion, node, iter.cur);

			if (own->number == answer->number)
				own_end(own, answered ? &answer->payload : NULL);
		}
	}
	else if (answered && !is_overtaken(from, answer->number))
		complete_question(answer);
	else if (answer->outcome == QUORUM__ANSWER__OUTCOME__UNKNOWN_KIND)
		requests_complete(answer->number, MEMBER_CALL_UNSUPPORTED, NULL, 0);
	else
		pending_ask_again(answer->number);
}
