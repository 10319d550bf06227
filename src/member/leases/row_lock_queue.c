/*-------------------------------------------------------------------------
 *
 * row_lock_queue.c
 *	  The leader's queue of row locks.
 *
 * A claim asks for all keys of a change at once, so single changes cannot
 * deadlock.  Claims that conflict are granted in the order of their arrival.
 * They expire, which resolves deadlocks and the death of a session's machine.
 *
 * No write relies on a lock (row_locks.c).  So the queue is only in memory, and
 * a new leader begins without one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/row_lock_queue.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/leases/row_lock_queue.h"
#include "member/state/worker_state.h"

/* Beyond this size, which bounds the work of a turn, claims are not kept */
#define MAX_QUEUE_BYTES		((Size) 1024 * 1024)

typedef struct Claim
{
	dlist_node	node;
	int64		session;
	int64		number;
	ClockTime	expires;
	bool		shared;
	bool		granted;
	int			nkeys;
	int64		keys[FLEXIBLE_ARRAY_MEMBER];
} Claim;

#define CLAIM_BYTES(nkeys)	(sizeof(Claim) + (nkeys) * sizeof(int64))

typedef struct RowLockQueue
{
	uint64		term;
	dlist_head	claims;			/* the oldest first */
	Size		bytes;
	int64		departures;		/* that may have let a claim through */
	Timer		next_answer;
} RowLockQueue;

/* Question.state */
typedef struct Wait
{
	ClockTime	until;
	int64		departures;		/* when the claim was last found blocked */
} Wait;

static int64
word(const Question *question, int i)
{
	return lease_get_word(question->payload, i);
}

static ClockTime
from_now(const Question *question, int i)
{
	return clock_plus_ms(clock_now(), (int32) word(question, i));
}

/* Negative if the question is too short */
static int
count_keys(const Question *question)
{
	return (int) (question->len / sizeof(int64)) - CLAIM_KEYS;
}

static void
drop(Claim *claim)
{
	worker->row_locks->bytes -= CLAIM_BYTES(claim->nkeys);
	dlist_delete(&claim->node);
	pfree(claim);
}

/* The questions that wait may have had their turn already */
static void
note_departure(void)
{
	worker->row_locks->departures++;
	if (!dlist_is_empty(&worker->row_locks->claims))
		worker_again();
}

static bool
is_asked(const Claim *claim, const Question *question)
{
	return claim->session == word(question, CLAIM_SESSION) &&
		claim->number == word(question, CLAIM_NUMBER);
}

static bool
has_ended(const Claim *claim, const Question *question, ClockTime now)
{
	if (worker->row_locks->term != question->term)
		return true;
	if (question->kind == QUESTION_LOCK_ROWS)
		return claim->expires <= now && !is_asked(claim, question);
	return claim->session == word(question, CLAIM_SESSION) &&
		claim->number >= word(question, CLAIM_NUMBER);
}

/* The first step for each question */
static void
drop_ended(const Question *question)
{
	ClockTime	now = clock_now();
	dlist_mutable_iter iter;

	if (worker->row_locks == NULL)
		worker->row_locks = MemoryContextAllocZero(worker->context,
												   sizeof(RowLockQueue));
	dlist_foreach_modify(iter, &worker->row_locks->claims)
	{
		Claim	   *claim = dlist_container(Claim, node, iter.cur);

		if (has_ended(claim, question, now))
		{
			drop(claim);
			note_departure();
		}
	}
	worker->row_locks->term = question->term;
}

static Claim *
find(const Question *question)
{
	dlist_iter	iter;

	dlist_foreach(iter, &worker->row_locks->claims)
	{
		Claim	   *claim = dlist_container(Claim, node, iter.cur);

		if (is_asked(claim, question))
			return claim;
	}
	return NULL;
}

/* A claim that is made again keeps its place, even with other keys */
static void
add(const Question *question)
{
	RowLockQueue *queue = worker->row_locks;
	Claim	   *former = find(question);
	int			nkeys = count_keys(question);
	Claim	   *claim;

	if (former == NULL && queue->bytes > MAX_QUEUE_BYTES)
		return;
	claim = MemoryContextAllocZero(worker->context, CLAIM_BYTES(nkeys));
	claim->session = word(question, CLAIM_SESSION);
	claim->number = word(question, CLAIM_NUMBER);
	claim->shared = word(question, CLAIM_SHARED) != 0;
	claim->expires = clock_plus_ms(from_now(question, CLAIM_WAIT_MS),
								   (int32) word(question, CLAIM_TTL_MS));
	claim->nkeys = nkeys;
	for (int i = 0; i < nkeys; i++)
		claim->keys[i] = word(question, CLAIM_KEYS + i);
	queue->bytes += CLAIM_BYTES(nkeys);
	if (former == NULL)
	{
		dlist_push_tail(&queue->claims, &claim->node);
		return;
	}
	dlist_insert_after(&former->node, &claim->node);
	if (former->granted)
		note_departure();
	drop(former);
}

static bool
conflict(const Claim *a, const Claim *b)
{
	const Claim *few = a->nkeys < b->nkeys ? a : b;
	const Claim *many = few == a ? b : a;

	if (a->shared && b->shared)
		return false;
	for (int i = 0; i < few->nkeys; i++)
	{
		if (bsearch(&few->keys[i], many->keys, many->nkeys, sizeof(int64),
					compare_hashes) != NULL)
			return true;
	}
	return false;
}

/* A session that has locks passes those that wait, who may be waiting for it */
static bool
is_blocked(const Claim *claim)
{
	bool		earlier = true;
	bool		behind = false;
	bool		has_locks = false;
	dlist_iter	iter;

	dlist_foreach(iter, &worker->row_locks->claims)
	{
		const Claim *other = dlist_container(Claim, node, iter.cur);

		if (other == claim)
			earlier = false;
		if (other->session == claim->session)
			has_locks |= other->granted;
		else if (other->granted && conflict(claim, other))
			return true;
		else if (!other->granted && earlier && !behind)
			behind = conflict(claim, other);
	}
	return behind && !has_locks;
}

/* A claim that is not in the queue has nothing to wait for */
static bool
try_to_grant(const Question *question)
{
	Claim	   *claim = find(question);

	if (claim == NULL)
		return true;
	if (is_blocked(claim))
		return false;
	claim->granted = true;
	claim->expires = from_now(question, CLAIM_TTL_MS);
	return true;
}

QuestionVerdict
row_lock_queue_enter(Question *question, char **answer, uint32 *len)
{
	Wait	   *wait = question->state;
	RowLockQueue *queue;

	if (count_keys(question) < 0)
		return QUESTION_ANSWERED;
	if (wait == NULL)
	{
		drop_ended(question);
		add(question);
		question->state = wait = MemoryContextAlloc(worker->context,
													sizeof(Wait));
		wait->until = from_now(question, CLAIM_WAIT_MS);
		wait->departures = -1;
	}
	queue = worker->row_locks;
	if (wait->departures != queue->departures && try_to_grant(question))
	{
		*answer = palloc0(1);
		*len = 1;
		return QUESTION_ANSWERED;
	}
	wait->departures = queue->departures;
	if (wait->until <= clock_now())
		return QUESTION_ANSWERED;
	if (!timer_is_set(&queue->next_answer) ||
		wait->until < queue->next_answer.at)
		worker_wake_at(&queue->next_answer, wait->until);
	return QUESTION_WAITS;
}

QuestionVerdict
row_lock_queue_leave(Question *question, char **answer, uint32 *len)
{
	if (count_keys(question) >= 0)
		drop_ended(question);
	return QUESTION_ANSWERED;
}
