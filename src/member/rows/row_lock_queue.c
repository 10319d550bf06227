/*-------------------------------------------------------------------------
 *
 * row_lock_queue.c
 *	  The leader's answers to questions about row locks.
 *
 * The locks are only in the leader's memory.  A new leader has none, and grants
 * none until the members have reclaimed those of their sessions.  The README
 * says why that is safe.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_lock_queue.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "fairness/share.h"
#include "member/reports/reach.h"
#include "member/rows/row_lock_queue.h"
#include "member/rows/row_lock_table.h"
#include "member/rows/row_lock_wire.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"

/* Lasting claims get this much memory, and the others as much again */
#define MAX_TABLE_BYTES		((Size) 32 * 1024 * 1024)

typedef struct RowLockQueue
{
	/* the term of this member's last entry when it entered noted_term */
	uint64		noted_term;
	uint64		term_before;

	uint64		term;			/* of the rest */
	RowLockTable *table;
	bool		grants;			/* it is too late to reclaim */
	ClockTime	grants_by;
	int			ndone;
	uint64		done[MEMBER_MAX_PEERS + 1]; /* these members have reclaimed */
	Timer		next_answer;
} RowLockQueue;

/* A QUESTION_HOLD_ROWS */
typedef struct Asked
{
	RowClaimRequest claim;
	int64		previous;
	int64		flags;
	int			hold_ms;
	int			ttl_ms;
	int			wait_ms;
} Asked;

/* Question.state */
typedef struct Wait
{
	ClockTime	until;
	uint64		departures;		/* when the claim was last found blocked */
} Wait;

/* Returns false if the bytes are too few */
static bool
parse(const char *bytes, uint32 len, Asked *asked)
{
	int			nwords = (int) (len / sizeof(int64));

	if (nwords < HOLD_CLAIM + CLAIM_KEYS)
		return false;
	asked->claim.serial = lease_get_word(bytes, HOLD_SERIAL);
	asked->previous = lease_get_word(bytes, HOLD_PREVIOUS);
	asked->flags = lease_get_word(bytes, HOLD_FLAGS);
	asked->hold_ms = (int32) lease_get_word(bytes, HOLD_TTL_MS);

	bytes += ROW_LOCK_WORDS(HOLD_CLAIM);
	asked->claim.session = lease_get_word(bytes, CLAIM_SESSION);
	asked->claim.application = (asked->flags & HOLD_HAS_APPLICATION) == 0 ? 0 :
		lease_get_word(bytes, CLAIM_APPLICATION);
	asked->claim.number = lease_get_word(bytes, CLAIM_NUMBER);
	asked->claim.lasting = (asked->flags & HOLD_LASTING) != 0;
	asked->claim.nkeys = keys_in_words(nwords - HOLD_CLAIM - CLAIM_KEYS);
	asked->claim.keys = bytes + ROW_LOCK_WORDS(CLAIM_KEYS);
	asked->claim.modes = asked->claim.keys + ROW_LOCK_WORDS(asked->claim.nkeys);
	asked->ttl_ms = (int32) lease_get_word(bytes, CLAIM_TTL_MS);
	asked->wait_ms = (int32) lease_get_word(bytes, CLAIM_WAIT_MS);
	return true;
}

static ClockTime
from_now(int ms)
{
	return clock_plus_ms(clock_now(), ms);
}

/* ---------- the beginning of a term ---------- */

static RowLockQueue *
the_queue(void)
{
	if (worker->row_locks == NULL)
		worker->row_locks = MemoryContextAllocZero(worker->context,
												   sizeof(RowLockQueue));
	return worker->row_locks;
}

void
row_lock_queue_note_term(const struct raft_status *status)
{
	RowLockQueue *queue = the_queue();

	if (queue->table != NULL && queue->term != status->term)
	{
		MemoryContextDelete(queue->table->context);
		queue->table = NULL;
	}
	if (status->last_term == status->term)
		return;
	queue->noted_term = status->term;
	queue->term_before = status->last_term;
}

/* No leader between that term and this one has let a transaction commit */
static uint64
previous_leaders_term(const RowLockQueue *queue)
{
	return queue->noted_term == queue->term ? queue->term_before :
		queue->term - 1;
}

/* The first step for each question */
static RowLockQueue *
queue_for(const Question *question)
{
	RowLockQueue *queue = the_queue();

	if (queue->table != NULL && queue->term == question->term)
		return queue;
	if (queue->table != NULL)
		MemoryContextDelete(queue->table->context);
	queue->table = row_table_create(worker->context);
	queue->term = question->term;
	queue->grants = false;
	queue->grants_by = from_now(RECLAIM_ROWS_MS);
	queue->ndone = 0;
	return queue;
}

static bool
has_reclaimed(const RowLockQueue *queue, uint64 member)
{
	for (int i = 0; i < queue->ndone; i++)
	{
		if (queue->done[i] == member)
			return true;
	}
	return false;
}

/* A member that is down, as the former leader may be, holds nobody up */
static bool
awaits_reclaims(const RowLockQueue *queue)
{
	if (queue->grants || clock_now() >= queue->grants_by)
		return false;
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];

		if (reach_is_reached(peer) && !has_reclaimed(queue, peer->id))
			return true;
	}
	return !has_reclaimed(queue, worker->meta.member_id);
}

/* ---------- the end of claims ---------- */

static void
answer_by(RowLockQueue *queue, ClockTime time)
{
	if (!timer_is_set(&queue->next_answer) || time < queue->next_answer.at)
		worker_wake_at(&queue->next_answer, time);
}

/* The questions that wait may have had their turn already */
static void
wake_after_departures(RowLockTable *table, uint64 departures_before)
{
	if (table->departures != departures_before &&
		!dlist_is_empty(&table->all_holders))
		worker_again();
}

static RowHolder *
find_overdue(RowLockTable *table)
{
	ClockTime	now = clock_now();
	dlist_iter	iter;

	dlist_foreach(iter, &table->all_holders)
	{
		RowHolder  *holder = dlist_container(RowHolder, node, iter.cur);

		if (holder->nlasting > 0 && holder->expires <= now)
			return holder;
	}
	return NULL;
}

/*
 * Lasting claims expire only after a read round.  So a leader that has stood
 * still first takes the renewals that wait, or learns that it was replaced.
 */
bool
row_lock_queue_is_certain(const Question *question)
{
	Asked		asked;

	if (!parse(question->payload, question->len, &asked))
		return true;
	return asked.claim.nkeys > 0 &&
		find_overdue(queue_for(question)->table) == NULL;
}

/* The claim that is asked for again keeps its place */
static void
drop_expired(RowLockTable *table, const Question *question,
			 const RowClaimRequest *asked)
{
	ClockTime	now = clock_now();
	RowHolder  *holder;
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &table->brief)
	{
		RowClaim   *claim = dlist_container(RowClaim, brief_node, iter.cur);
		bool		is_asked = claim->holder->session == asked->session &&
			claim->number == asked->number;

		if (claim->expires <= now && !is_asked)
			row_table_drop(table, claim);
	}
	if (question->ticket.round == 0)
		return;
	while ((holder = find_overdue(table)) != NULL)
		row_table_drop_from(table, holder->session, PG_INT64_MIN);
}

/* ---------- claims ---------- */

/* Only a session's last claims are ever dropped, so it has the earlier ones */
static RowHolder *
holder_of(RowLockTable *table, int64 session, int64 last)
{
	RowClaim   *claim = row_table_find_claim(table, session, last);

	return claim != NULL && claim->granted && claim->lasting ?
		claim->holder : NULL;
}

static bool
holds_previous(RowLockTable *table, const Asked *asked)
{
	return asked->previous == 0 ||
		holder_of(table, asked->claim.session, asked->previous) != NULL;
}

static void
renew(RowHolder *holder, int ttl_ms)
{
	holder->ttl_ms = ttl_ms;
	holder->expires = from_now(ttl_ms);
}

/* Returns HOLD_BLOCKED if there is room */
static HoldOutcome
check_room(RowLockTable *table, const RowClaimRequest *claim)
{
	Size		total = (claim->lasting ? 1 : 2) * MAX_TABLE_BYTES;
	Size		used = table->bytes;
	Size		wanted = row_table_claim_bytes(claim->nkeys);

	if (used + wanted > total)
		return HOLD_NO_ROOM;
	if (claim->application != 0 &&
		!share_has_room(row_table_bytes_of(table, claim->application), used,
						wanted, total))
		return HOLD_NO_SHARE;
	return HOLD_BLOCKED;
}

/* Enter the claim, or keep it.  Returns HOLD_BLOCKED if it is in the table. */
static HoldOutcome
enter_claim(RowLockTable *table, const Asked *asked)
{
	const RowClaimRequest *request = &asked->claim;
	RowClaim   *claim = row_table_find_claim(table, request->session,
											 request->number);
	HoldOutcome room = claim == NULL ? check_room(table, request) : HOLD_BLOCKED;
	RowHolder  *holder;

	if (room != HOLD_BLOCKED)
		return room;
	if (claim == NULL || claim->serial != request->serial)
		claim = row_table_add(table, request);
	claim->expires = clock_plus_ms(from_now(asked->wait_ms), asked->ttl_ms);

	/* the message that has released these may have been lost */
	holder = claim->holder;
	renew(holder, asked->hold_ms);
	row_table_drop_lasting(table, request->session, asked->previous + 1,
						   request->serial - 1);
	return HOLD_BLOCKED;
}

/* Has the session given this question up, and made a later claim? */
static bool
is_outdated(RowLockTable *table, const RowClaimRequest *request)
{
	RowHolder  *holder = row_table_find_holder(table, request->session);

	return holder != NULL && request->serial < holder->serial;
}

/* The question has just arrived.  Returns HOLD_BLOCKED if it makes a claim. */
static HoldOutcome
begin_claim(RowLockTable *table, const Question *question, const Asked *asked)
{
	drop_expired(table, question, &asked->claim);
	if (!holds_previous(table, asked) || is_outdated(table, &asked->claim))
		return HOLD_LOST;
	if (asked->claim.nkeys == 0)
		return HOLD_GRANTED;
	return enter_claim(table, asked);
}

/*
 * A session with a lease may hold a lock for which a blocker waits in a queue.
 * Only the blocker knows that, so it is told.
 */
static HoldOutcome
look_for_deadlock(RowLockTable *table, RowClaim *claim, const Asked *asked)
{
	List	   *blockers;

	if (row_table_is_deadlocked(table, claim))
	{
		row_table_drop(table, claim);
		return HOLD_DEADLOCK;
	}
	if ((asked->flags & HOLD_HAS_LEASE) == 0)
		return HOLD_BLOCKED;
	blockers = row_table_blockers(table, claim);
	for (int i = 0; i < list_length(blockers); i++)
	{
		RowHolder  *blocker = list_nth(blockers, i);

		blocker->awaited_until = from_now(RECHECK_MS);
	}
	return HOLD_BLOCKED;
}

static HoldOutcome
try_claim(RowLockTable *table, const Asked *asked, bool is_new)
{
	RowClaim   *claim = row_table_find_claim(table, asked->claim.session,
											 asked->claim.number);

	if (claim == NULL || claim->serial != asked->claim.serial)
		return HOLD_BLOCKED;	/* if the session still waits, it asks again */
	if (row_table_try_grant(table, claim, asked->wait_ms > 0))
	{
		claim->expires = from_now(asked->ttl_ms);
		return HOLD_GRANTED;
	}
	if (is_new && (asked->flags & HOLD_IS_LATE) != 0)
		return look_for_deadlock(table, claim, asked);
	return HOLD_BLOCKED;
}

static HoldOutcome
decide(RowLockTable *table, Question *question, const Asked *asked)
{
	Wait	   *wait = question->state;
	bool		is_new = wait == NULL;
	HoldOutcome outcome = HOLD_BLOCKED;

	if (is_new)
	{
		wait = MemoryContextAlloc(worker->context, sizeof(Wait));
		wait->until = from_now(asked->wait_ms);
		question->state = wait;
		outcome = begin_claim(table, question, asked);
	}
	else if (wait->departures == table->departures)
		return HOLD_BLOCKED;
	wait->departures = table->departures;
	if (outcome != HOLD_BLOCKED)
		return outcome;
	return try_claim(table, asked, is_new);
}

static void
write_answer(const Question *question, HoldOutcome outcome, char **answer,
			 uint32 *len)
{
	*len = ROW_LOCK_WORDS(HELD_WORDS);
	*answer = palloc(*len);
	lease_put_word(*answer, HELD_OUTCOME, outcome);
	lease_put_word(*answer, HELD_TERM, (int64) question->term);
}

QuestionVerdict
row_lock_queue_enter(Question *question, char **answer, uint32 *len)
{
	RowLockQueue *queue = queue_for(question);
	uint64		departures = queue->table->departures;
	HoldOutcome outcome;
	const Wait *wait;
	Asked		asked;

	if (!parse(question->payload, question->len, &asked))
		return QUESTION_ANSWERED;
	if (awaits_reclaims(queue))
	{
		answer_by(queue, queue->grants_by);
		return QUESTION_WAITS;
	}
	queue->grants = true;
	outcome = decide(queue->table, question, &asked);
	wake_after_departures(queue->table, departures);
	wait = question->state;
	if (outcome == HOLD_BLOCKED && clock_now() < wait->until)
	{
		answer_by(queue, wait->until);
		return QUESTION_WAITS;
	}
	write_answer(question, outcome, answer, len);
	return QUESTION_ANSWERED;
}

QuestionVerdict
row_lock_queue_leave(Question *question, char **answer, uint32 *len)
{
	RowLockTable *table = queue_for(question)->table;
	uint64		departures = table->departures;

	if (question->len >= ROW_LOCK_WORDS(CLAIM_KEYS))
		row_table_drop_from(table,
							lease_get_word(question->payload, CLAIM_SESSION),
							lease_get_word(question->payload, CLAIM_NUMBER));
	wake_after_departures(table, departures);
	return QUESTION_ANSWERED;
}

/* ---------- the questions of the members' workers ---------- */

static RenewOutcome
renew_session(RowLockTable *table, const char *words)
{
	int64		session = lease_get_word(words, RENEW_SESSION);
	int64		last = lease_get_word(words, RENEW_LAST);
	RowHolder  *holder = holder_of(table, session, last);

	if (holder == NULL)
		return RENEW_LOST;
	row_table_drop_lasting(table, session, last + 1,
						   lease_get_word(words, RENEW_SERIAL));
	renew(holder, holder->ttl_ms);
	return clock_now() < holder->awaited_until ? RENEW_AWAITED : RENEW_HELD;
}

QuestionVerdict
row_lock_queue_renew(Question *question, char **answer, uint32 *len)
{
	RowLockQueue *queue = queue_for(question);
	uint64		departures = queue->table->departures;
	int			count = (int) (question->len / ROW_LOCK_WORDS(RENEW_WORDS));

	*len = ROW_LOCK_WORDS(count);
	*answer = palloc(*len);
	for (int i = 0; i < count; i++)
	{
		const char *words = question->payload + ROW_LOCK_WORDS(i * RENEW_WORDS);

		lease_put_word(*answer, i, renew_session(queue->table, words));
	}
	wake_after_departures(queue->table, departures);

	if (!has_reclaimed(queue, question->from) &&
		queue->ndone < (int) lengthof(queue->done))
	{
		queue->done[queue->ndone++] = question->from;
		worker_again();
	}
	return QUESTION_ANSWERED;
}

/*
 * A claim that is sent again is not looked for, which would take quadratic
 * time
 */
static void
reclaim(RowLockTable *table, const char *hold, uint32 len)
{
	RowClaim   *claim;
	Asked		asked;

	if (!parse(hold, len, &asked) || is_outdated(table, &asked.claim) ||
		!holds_previous(table, &asked) ||
		holder_of(table, asked.claim.session, asked.claim.number) != NULL)
		return;
	claim = row_table_add(table, &asked.claim);
	renew(claim->holder, asked.hold_ms);
	if (!row_table_try_grant(table, claim, false))
		row_table_drop(table, claim);
}

QuestionVerdict
row_lock_queue_reclaim(Question *question, char **answer, uint32 *len)
{
	RowLockQueue *queue = queue_for(question);
	const char *next = question->payload;
	const char *end = next + question->len;

	while (!queue->grants && end - next >= ROW_LOCK_WORDS(RECLAIM_HOLD))
	{
		uint64		term = (uint64) lease_get_word(next, RECLAIM_TERM);
		int64		bytes = lease_get_word(next, RECLAIM_BYTES);
		const char *hold = next + ROW_LOCK_WORDS(RECLAIM_HOLD);

		if (bytes < 0 || bytes > end - hold)
			break;
		if (term >= previous_leaders_term(queue))
			reclaim(queue->table, hold, (uint32) bytes);
		next = hold + bytes;
	}
	return QUESTION_ANSWERED;
}
