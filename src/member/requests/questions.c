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
 * and after an election timeout.  The leader may therefore receive it twice,
 * and handlers must allow for that.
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

#include "miscadmin.h"
#include "utils/memutils.h"

#include "member/links/peers.h"
#include "member/requests/questions.h"
#include "member/requests/requests.h"
#include "settings/settings.h"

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

static const QuestionType *question_types;

static dlist_head accepted;		/* on the leader */
static int	nquestions;
static Size question_bytes;

/* The side that asks */
static dlist_head own;
/* some slot may contain an unanswered question */
static bool slots_ask;
static ClockTime next_retry;

/*
 * Discard all questions.  Called when the consensus core has been created.
 */
void
questions_start(const QuestionType *types)
{
	question_types = types;
	dlist_init(&accepted);
	dlist_init(&own);
	nquestions = 0;
	question_bytes = 0;
	slots_ask = true;
}

/* ---------- the leader's side ---------- */

static const QuestionType *
type_of(uint32 kind)
{
	if (kind >= QUESTION_KINDS || question_types[kind].handler == NULL)
		return NULL;
	return &question_types[kind];
}

/*
 * Send an answer to the member that asked.  bytes must remain valid until the
 * end of the turn.
 */
static void
give_answer(uint64 to, uint64 number, Quorum__Answer__Outcome outcome,
			const char *bytes, uint32 len)
{
	Quorum__Answer *answer = palloc(sizeof(*answer));
	Peer	   *peer;

	quorum__answer__init(answer);
	answer->number = number;
	answer->outcome = outcome;
	answer->payload.data = (uint8_t *) bytes;
	answer->payload.len = len;
	if (to == worker->meta.member_id)
		questions_take_answer(answer);
	else if ((peer = peers_find(to)) != NULL)
		peers_queue_answer(peer, answer);
}

static void
question_free(Question *question)
{
	dlist_delete(&question->node);
	nquestions--;
	question_bytes -= sizeof(Question) + question->len;
	if (question->state != NULL)
		pfree(question->state);
	pfree(question);
}

static void
question_answer(Question *question, Quorum__Answer__Outcome outcome,
				const char *bytes, uint32 len)
{
	uint64		from = question->from;
	uint64		number = question->number;

	question_free(question);
	give_answer(from, number, outcome, bytes, len);
}

static bool
needs_round(const Question *question)
{
	const QuestionType *type = &question_types[question->kind];

	return type->confirm && (type->exempt == NULL || !type->exempt(question));
}

/*
 * questions_is_of_gateway() -- has the gateway of this member asked this?
 */
bool
questions_is_of_gateway(const Question *question)
{
	uint64		index = SLOT_INDEX(question->number);

	return question->from == worker->meta.member_id &&
		index != QUESTION_OF_WORKER && slot_is_of_gateway(&member_slots[index]);
}

/*
 * Accept a question as the leader: store it until questions_run() can answer
 * it.
 */
static void
question_accept(uint64 from, uint64 number, uint64 term, uint32 kind,
				const char *payload, uint32 len)
{
	Question   *question;

	if (type_of(kind) == NULL)
	{
		give_answer(from, number, QUORUM__ANSWER__OUTCOME__UNKNOWN_KIND, NULL,
					0);
		return;
	}
	if (len > QUESTION_MAX_BYTES || nquestions >= QUESTIONS_MAX ||
		question_bytes >= QUESTIONS_MAX_BYTES)
	{
		give_answer(from, number, QUORUM__ANSWER__OUTCOME__AGAIN, NULL, 0);
		return;
	}
	question = MemoryContextAlloc(worker->context, sizeof(Question) + len);
	memset(question, 0, sizeof(Question));
	question->from = from;
	question->number = number;
	question->term = term;
	question->kind = kind;
	question->len = len;
	if (len > 0)
		memcpy(question->payload, payload, len);
	nquestions++;
	question_bytes += sizeof(Question) + len;
	if (needs_round(question))
		question->ticket = rounds_next();
	dlist_push_tail(&accepted, &question->node);
}

/*
 * questions_take() -- receive a question from another member.
 *
 * It is only stored here, since messages are also received while a batch is
 * being applied.  questions_run() answers it.
 */
void
questions_take(uint64 from, const Quorum__Question *question)
{
	struct raft_status status;

	raft_status(worker->raft, &status);
	if (status.role != RAFT_LEADER || status.term != question->term)
		give_answer(from, question->number, QUORUM__ANSWER__OUTCOME__AGAIN,
					NULL, 0);
	else
		question_accept(from, question->number, question->term, question->kind,
						(char *) question->payload.data, question->payload.len);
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
	struct raft_status status;
	dlist_mutable_iter iter;
	uint64		term;

	if (nquestions == 0)
		return;
	raft_status(worker->raft, &status);
	term = status.role == RAFT_LEADER ? status.term : 0;
	dlist_foreach_modify(iter, &accepted)
	{
		Question   *question = dlist_container(Question, node, iter.cur);
		QuestionVerdict verdict = QUESTION_WAITS;
		char	   *answer = NULL;
		uint32		len = 0;

		if (question->term != term)
			verdict = QUESTION_AGAIN;	/* it is then sent to the new leader */
		else if (is_ready(question))
			verdict = question_types[question->kind].handler(question, &answer,
															 &len);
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
static bool
ask(uint64 number, QuestionKind kind, const char *payload, uint32 len,
	const struct raft_status *status)
{
	Peer	   *leader;
	Quorum__Question *question;

	if (status->role == RAFT_LEADER)
	{
		question_accept(worker->meta.member_id, number, status->term, kind,
						payload, len);
		return true;
	}
	if (status->leader == 0 || (leader = peers_find(status->leader)) == NULL)
		return false;
	question = palloc(sizeof(*question));
	quorum__question__init(question);
	question->term = status->term;
	question->number = number;
	question->kind = kind;
	question->payload.data = (uint8_t *) payload;
	question->payload.len = len;
	return peers_queue_question(leader, question);
}

/*
 * questions_ask_slot() -- send the question in a slot to the leader.
 *
 * The slot is TAKING on entry and PROPOSED afterwards, even if the question
 * could not be sent; questions_tick() then sends it again.
 */
void
questions_ask_slot(RequestSlot *slot, const char *payload,
				   const struct raft_status *status)
{
	uint64		number = slot->number;
	QuestionKind kind = slot->question;
	uint32		len = slot->len;

	slots_ask = true;
	/*
	 * Set the state first, since the answer may come at once.  The slot may
	 * belong to another request after that.
	 */
	slot->term = status->term;
	pg_atomic_write_u32(&slot->state, SLOT_PROPOSED);
	if (!ask(number, kind, payload, len, status))
		requests_ask_again(number);
}

/*
 * questions_ask_self() -- ask the leader on behalf of the worker.
 *
 * The callback is called exactly once, possibly before this function returns.
 * answered is false if there was no answer.
 */
void
questions_ask_self(QuestionKind kind, const char *payload, uint32 len,
				   QuestionCallback callback, void *arg)
{
	struct raft_status status;
	OwnQuestion *question = MemoryContextAllocZero(worker->context,
												   sizeof(OwnQuestion));
	/* the answer to a question of an earlier worker may still arrive */
	uint64		n = pg_atomic_fetch_add_u64(&member_shared->next_number, 1);
	uint64		number = (n << SLOT_INDEX_BITS) | QUESTION_OF_WORKER;

	question->number = number;
	question->asked_at = clock_now();
	question->callback = callback;
	question->arg = arg;
	dlist_push_tail(&own, &question->node);

	raft_status(worker->raft, &status);
	if (!ask(number, kind, payload, len, &status))
	{
		dlist_delete(&question->node);
		pfree(question);
		callback(false, NULL, 0, arg);
	}
}

static void
take_own_answer(const Quorum__Answer *answer)
{
	dlist_iter	iter;

	dlist_foreach(iter, &own)
	{
		OwnQuestion *question = dlist_container(OwnQuestion, node, iter.cur);

		if (question->number == answer->number)
		{
			QuestionCallback callback = question->callback;
			void	   *arg = question->arg;

			dlist_delete(&question->node);
			pfree(question);
			callback(answer->outcome == QUORUM__ANSWER__OUTCOME__ANSWERED,
					 (char *) answer->payload.data, answer->payload.len, arg);
			return;
		}
	}
}

/*
 * questions_take_answer() -- receive the answer to a question.
 */
void
questions_take_answer(const Quorum__Answer *answer)
{
	if (SLOT_INDEX(answer->number) == QUESTION_OF_WORKER)
		take_own_answer(answer);
	else if (answer->outcome == QUORUM__ANSWER__OUTCOME__ANSWERED)
		requests_complete(answer->number, OUTCOME_RESULT,
						  (char *) answer->payload.data, answer->payload.len);
	else if (answer->outcome == QUORUM__ANSWER__OUTCOME__UNKNOWN_KIND)
		requests_complete(answer->number, OUTCOME_UNKNOWN_KIND, NULL, 0);
	else
		requests_ask_again(answer->number);
}

/*
 * questions_tick() -- ask again the questions of slots that have no answer.
 *
 * That happens at the next tick if the term has changed or the answer was
 * "again", otherwise after an election timeout.  Questions of the worker
 * itself end without an answer after the default request timeout, or two
 * election timeouts if that is longer.  The worker repeats them much earlier.
 * But it must accept late answers, since a slow leader gives no others.
 */
void
questions_tick(void)
{
	ClockTime	now = clock_now();
	struct raft_status status;
	dlist_mutable_iter iter;
	bool		overdue = now >= next_retry;

	if (!slots_ask && dlist_is_empty(&own))
		return;
	raft_status(worker->raft, &status);
	if (overdue)
		next_retry = clock_plus_ms(now, setting_election_timeout);
	if (slots_ask)
		slots_ask = requests_retry_questions(status.term, overdue);

	dlist_foreach_modify(iter, &own)
	{
		OwnQuestion *question = dlist_container(OwnQuestion, node, iter.cur);

		if (clock_exceeds(question->asked_at, now,
						  Max(2 * setting_election_timeout,
							  DEFAULT_REQUEST_TIMEOUT)))
		{
			QuestionCallback callback = question->callback;
			void	   *arg = question->arg;

			dlist_delete(&question->node);
			pfree(question);
			callback(false, NULL, 0, arg);
		}
	}
}
