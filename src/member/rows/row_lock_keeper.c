/*-------------------------------------------------------------------------
 *
 * row_lock_keeper.c
 *	  The raft worker keeps the row locks of this instance's sessions.
 *
 * A session may be idle or busy for long, so the worker renews its lasting
 * claims, those of all sessions together.  Shared memory says which are held.
 * Their keys can be many, so the worker copies each question as it passes, and
 * gives the copies to a new leader.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_lock_keeper.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "storage/shmem.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"

#include "member/links/peers.h"
#include "member/rows/row_lock_keeper.h"
#include "member/rows/row_lock_queue.h"
#include "member/rows/row_lock_wire.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"

#define SESSIONS_PER_QUESTION	\
	((int) (QUESTION_MAX_BYTES / ROW_LOCK_WORDS(RENEW_WORDS)))

/* The QUESTION_HOLD_ROWS of a lasting claim */
typedef struct Copy
{
	int64		number;
	uint32		len;
	char		question[FLEXIBLE_ARRAY_MEMBER];
} Copy;

typedef struct SessionCopies
{
	int64		session;		/* the key of the hash table */
	List	   *copies;			/* by their numbers */
	ClockTime	used_at;		/* it has last asked or held something */
} SessionCopies;

typedef enum Stage
{
	STAGE_RECLAIM,
	STAGE_REPORT,				/* the first renewal, even of nothing */
	STAGE_RENEW
} Stage;

/* The questions of one attempt to reclaim, on their way */
typedef struct Attempt
{
	uint64		term;
	int			pending;
	bool		failed;
} Attempt;

typedef struct RowLockKeeper
{
	HTAB	   *sessions;
	uint64		term;
	Stage		stage;			/* in that term */
	Timer		due;
	bool		rests;			/* there is nothing to renew or forget */
} RowLockKeeper;

/* A renewal on its way */
typedef struct Renewal
{
	uint64		term;
	ClockTime	sent;
	int			count;
	struct
	{
		HeldRows   *entry;
		int64		session;
		int64		serial;
	}			sessions[FLEXIBLE_ARRAY_MEMBER];
} Renewal;

Size
held_rows_shmem_size(void)
{
	return mul_size(MaxBackends, sizeof(HeldRows));
}

void
held_rows_shmem_init(void)
{
	bool		found;
	HeldRows   *entries = ShmemInitStruct("pg_quorum row locks",
										  held_rows_shmem_size(), &found);

	member_shared->held_rows = entries;
	if (found)
		return;
	memset(entries, 0, held_rows_shmem_size());
	for (int i = 0; i < MaxBackends; i++)
		SpinLockInit(&entries[i].mutex);
}

bool
row_lock_keeper_has_claims(void)
{
	bool		has = false;

	for (int i = 0; i < MaxBackends && !has; i++)
	{
		HeldRows   *entry = &member_shared->held_rows[i];

		SpinLockAcquire(&entry->mutex);
		has = entry->last != 0;
		SpinLockRelease(&entry->mutex);
	}
	return has;
}

static RowLockKeeper *
the_keeper(void)
{
	HASHCTL		control;

	if (likely(worker->row_lock_keeper != NULL))
		return worker->row_lock_keeper;
	control.keysize = sizeof(int64);
	control.entrysize = sizeof(SessionCopies);
	control.hcxt = worker->context;
	worker->row_lock_keeper = MemoryContextAllocZero(worker->context,
													 sizeof(RowLockKeeper));
	worker->row_lock_keeper->sessions =
		hash_create("pg_quorum claims of sessions", 64, &control,
					HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	return worker->row_lock_keeper;
}

static void
run_again_in(RowLockKeeper *keeper, int ms)
{
	keeper->rests = false;
	worker_wake_at(&keeper->due, clock_plus_ms(clock_now(), ms));
}

/* ---------- the copies ---------- */

static SessionCopies *
find_copies(RowLockKeeper *keeper, int64 session)
{
	return hash_search(keeper->sessions, &session, HASH_FIND, NULL);
}

static void
forget_after(SessionCopies *own, int64 number)
{
	while (own->copies != NIL && ((Copy *) llast(own->copies))->number > number)
	{
		pfree(llast(own->copies));
		own->copies = list_delete_last(own->copies);
	}
}

void
row_lock_keeper_note(const char *question, uint32 len)
{
	RowLockKeeper *keeper = the_keeper();
	int64		session = lease_get_word(question, HOLD_CLAIM + CLAIM_SESSION);
	SessionCopies *own;
	MemoryContext old;
	Copy	   *copy;
	bool		found;

	if ((lease_get_word(question, HOLD_FLAGS) & HOLD_LASTING) == 0)
		return;
	own = hash_search(keeper->sessions, &session, HASH_ENTER, &found);
	if (!found)
		own->copies = NIL;
	own->used_at = clock_now();
	forget_after(own, lease_get_word(question, HOLD_PREVIOUS));

	old = MemoryContextSwitchTo(worker->context);
	copy = palloc(offsetof(Copy, question) + len);
	copy->number = lease_get_word(question, HOLD_CLAIM + CLAIM_NUMBER);
	copy->len = len;
	memcpy(copy->question, question, len);
	own->copies = lappend(own->copies, copy);
	MemoryContextSwitchTo(old);

	if (keeper->rests)
		run_again_in(keeper, RENEW_ROWS_MS);
}

static void
forget_unused(RowLockKeeper *keeper)
{
	HASH_SEQ_STATUS scan;
	SessionCopies *own;

	hash_seq_init(&scan, keeper->sessions);
	while ((own = hash_seq_search(&scan)) != NULL)
	{
		if (!clock_exceeds(own->used_at, clock_now(), ROW_LOCK_TTL_MS))
			continue;
		forget_after(own, 0);
		(void) hash_search(keeper->sessions, &own->session, HASH_REMOVE, NULL);
	}
}

static void
append_word(StringInfo question, int64 word)
{
	char		bytes[sizeof(int64)];

	lease_put_word(bytes, 0, word);
	appendBinaryStringInfo(question, bytes, sizeof(bytes));
}

/* ---------- reclaiming ---------- */

/* QuestionCallback.  On a slow link, only earlier attempts are answered. */
static void
reclaimed(bool answered, const char *answer, uint32 len, void *arg)
{
	RowLockKeeper *keeper = the_keeper();
	Attempt    *attempt = arg;

	attempt->failed |= !answered;
	if (--attempt->pending > 0)
		return;
	if (!attempt->failed && attempt->term == keeper->term &&
		keeper->stage == STAGE_RECLAIM)
	{
		keeper->stage = STAGE_REPORT;
		run_again_in(keeper, 0);
	}
	pfree(attempt);
}

/* Add a claim to the last of the questions, or to a new one */
static List *
add_reclaim(List *questions, const Copy *copy, uint64 term)
{
	uint32		bytes = ROW_LOCK_WORDS(RECLAIM_HOLD) + copy->len;
	StringInfo	question = questions != NIL ? llast(questions) : NULL;

	if (question == NULL || question->len + bytes > QUESTION_MAX_BYTES)
	{
		question = makeStringInfo();
		questions = lappend(questions, question);
	}
	append_word(question, (int64) term);
	append_word(question, copy->len);
	appendBinaryStringInfo(question, copy->question, (int) copy->len);
	return questions;
}

/* After known_until, the former leader may have given the rows to another */
static List *
add_reclaims_of(List *questions, RowLockKeeper *keeper, HeldRows *entry)
{
	SessionCopies *own;
	HeldRows	held;

	SpinLockAcquire(&entry->mutex);
	entry->reclaimed_in = keeper->term;
	held = *entry;
	SpinLockRelease(&entry->mutex);
	if (held.last == 0 || clock_now() >= held.known_until)
		return questions;
	own = find_copies(keeper, held.session);
	for (int i = 0; own != NULL && i < list_length(own->copies); i++)
	{
		const Copy *copy = list_nth(own->copies, i);

		if (copy->number <= held.last)
			questions = add_reclaim(questions, copy, held.term);
	}
	return questions;
}

static void
reclaim_all(RowLockKeeper *keeper)
{
	List	   *questions = NIL;
	Attempt    *attempt;

	for (int i = 0; i < MaxBackends; i++)
		questions = add_reclaims_of(questions, keeper,
									&member_shared->held_rows[i]);
	if (questions == NIL)
	{
		keeper->stage = STAGE_REPORT;
		return;
	}
	attempt = MemoryContextAllocZero(worker->context, sizeof(Attempt));
	attempt->term = keeper->term;
	attempt->pending = list_length(questions);
	for (int i = 0; i < list_length(questions); i++)
	{
		StringInfo	question = list_nth(questions, i);

		questions_ask_self(QUESTION_RECLAIM_ROWS, question->data, question->len,
						   reclaimed, attempt);
	}
}

/* ---------- renewing ---------- */

static void
note_outcome(const Renewal *renewal, int i, RenewOutcome outcome)
{
	HeldRows   *entry = renewal->sessions[i].entry;
	ClockTime	until = clock_plus_ms(renewal->sent, ROW_LOCK_TTL_MS);

	/* a former leader may answer after its successor */
	SpinLockAcquire(&entry->mutex);
	if (entry->session == renewal->sessions[i].session &&
		entry->term <= renewal->term)
	{
		if (outcome != RENEW_LOST)
		{
			entry->term = renewal->term;
			entry->known_until = Max(entry->known_until, until);
		}
		if (entry->serial == renewal->sessions[i].serial)
			entry->awaited = outcome == RENEW_AWAITED;
	}
	SpinLockRelease(&entry->mutex);
}

/* QuestionCallback */
static void
renewed(bool answered, const char *answer, uint32 len, void *arg)
{
	Renewal    *renewal = arg;

	answered = answered && len == ROW_LOCK_WORDS(renewal->count);
	for (int i = 0; answered && i < renewal->count; i++)
		note_outcome(renewal, i, (RenewOutcome) lease_get_word(answer, i));
	pfree(renewal);
}

/* Renew for the backends from first to before end; returns how many hold any */
static int
renew_some(RowLockKeeper *keeper, int first, int end)
{
	Renewal    *renewal = MemoryContextAlloc(worker->context,
											 offsetof(Renewal, sessions) +
											 (end - first) *
											 sizeof(renewal->sessions[0]));
	StringInfo	question = makeStringInfo();
	int			count = 0;

	renewal->term = keeper->term;
	renewal->sent = clock_now();
	for (int i = first; i < end; i++)
	{
		HeldRows   *entry = &member_shared->held_rows[i];
		SessionCopies *own;
		HeldRows	held;

		SpinLockAcquire(&entry->mutex);
		held = *entry;
		SpinLockRelease(&entry->mutex);
		if (held.last == 0)
			continue;
		if ((own = find_copies(keeper, held.session)) != NULL)
			own->used_at = renewal->sent;
		renewal->sessions[count].entry = entry;
		renewal->sessions[count].session = held.session;
		renewal->sessions[count++].serial = held.serial;
		append_word(question, held.session);
		append_word(question, held.serial);
		append_word(question, held.last);
	}
	renewal->count = count;
	if (count > 0 || keeper->stage == STAGE_REPORT)
		questions_ask_self(QUESTION_RENEW_ROWS, question->data, question->len,
						   renewed, renewal);
	else
		pfree(renewal);
	return count;
}

static void
renew_all(RowLockKeeper *keeper)
{
	int			count = 0;

	for (int i = 0; i < MaxBackends; i += SESSIONS_PER_QUESTION)
		count += renew_some(keeper, i,
							Min(i + SESSIONS_PER_QUESTION, MaxBackends));
	forget_unused(keeper);

	/* a report that is lost only makes the leader wait, for a limited time */
	keeper->stage = STAGE_RENEW;
	keeper->rests = count == 0 && hash_get_num_entries(keeper->sessions) == 0;
	if (keeper->rests)
		timer_clear(&keeper->due);
	else
		run_again_in(keeper, RENEW_ROWS_MS);
}

/* Can a question reach a leader now? */
static bool
reaches_leader(const struct raft_status *status)
{
	Peer	   *leader = peers_find(status->leader);

	return status->role == RAFT_LEADER ||
		(leader != NULL && peers_connected(leader));
}

void
row_lock_keeper_run(void)
{
	RowLockKeeper *keeper = the_keeper();
	struct raft_status status;

	raft_status(worker->raft, &status);
	if (keeper->term != status.term)
	{
		row_lock_queue_note_term(&status);
		keeper->term = status.term;
		keeper->stage = STAGE_RECLAIM;
		keeper->rests = false;
		timer_clear(&keeper->due);
	}
	if (keeper->rests || timer_is_set(&keeper->due) || !reaches_leader(&status))
		return;
	if (keeper->stage == STAGE_RECLAIM)
	{
		run_again_in(keeper, Min(REPEAT_REQUEST_MS, RENEW_ROWS_MS));
		reclaim_all(keeper);
	}
	if (keeper->stage != STAGE_RECLAIM)
		renew_all(keeper);
}
