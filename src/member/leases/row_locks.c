/*-------------------------------------------------------------------------
 *
 * row_locks.c
 *	  A session's locks on rows of quorum.keys.
 *
 * The locks only put statements in order, so that none starves, and none makes
 * the commit of another fail.  A write still compares its keys.  So a lock that
 * is lost can cause a conflict, but no lost update.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/row_locks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/hashfn.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "utils/memutils.h"

#include "member/leases/row_lock_queue.h"
#include "member/leases/row_locks.h"
#include "settings/settings.h"

/* A session that waits asks so often, and so notices locks that expire */
#define ASK_EVERY_MS		100

static int64 session = 0;		/* random; 0 before the first lock */
static int64 number = 0;		/* of the last claim */
static bool in_statement = false;	/* that claim may be made again */
static SubTransactionId claimed_in = InvalidSubTransactionId;

/* The first claim that the leader may still have, or 0 */
static int64 oldest = 0;

/* The first claim of the last message to unlock; 0 once a claim has followed */
static int64 unlocked = 0;

/* The first claim that a subtransaction holds */
typedef struct Mark
{
	SubTransactionId subtransaction;
	int64		claim;
	struct Mark *earlier;
} Mark;

static Mark *marks = NULL;

/* Later subtransactions have greater numbers, as do later claims */
void
row_locks_mark(int64 claim)
{
	SubTransactionId current = GetCurrentSubTransactionId();
	Mark	   *mark;

	if (marks != NULL && marks->subtransaction >= current)
		return;
	mark = MemoryContextAlloc(TopTransactionContext, sizeof(Mark));
	*mark = (Mark) {current, claim, marks};
	marks = mark;
}

int64
row_locks_unmark(SubTransactionId id)
{
	int64		first = 0;

	for (; marks != NULL && marks->subtransaction >= id; marks = marks->earlier)
		first = marks->claim;
	return first;
}

/* The message replaces one that is not sent yet, so it must not say less */
void
row_locks_release_from(int64 claim)
{
	char		question[CLAIM_KEYS * sizeof(int64)] = {0};

	if (claim <= 0 || oldest == 0 || (unlocked != 0 && unlocked <= claim))
		return;
	lease_put_word(question, CLAIM_SESSION, session);
	lease_put_word(question, CLAIM_NUMBER, claim);
	member_tell_leader(QUESTION_UNLOCK_ROWS, question, sizeof(question));
	unlocked = claim;
	in_statement = false;
	if (claim <= oldest)
		oldest = 0;
}

/* Unlock what this subtransaction and later ones have locked */
static void
unlock_from(SubTransactionId id)
{
	row_locks_release_from(row_locks_unmark(id));
	if (claimed_in >= id)
		row_locks_release();
}

static void
on_transaction(XactEvent event, void *arg)
{
	if (event == XACT_EVENT_ABORT)
		unlock_from(TopSubTransactionId);
	else if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_PREPARE)
		row_locks_release_from(row_locks_unmark(TopSubTransactionId));
}

static void
on_subtransaction(SubXactEvent event, SubTransactionId id,
				  SubTransactionId parent, void *arg)
{
	if (event == SUBXACT_EVENT_ABORT_SUB)
		unlock_from(id);
}

static void
on_session_end(int code, Datum arg)
{
	row_locks_release_from(oldest);
}

static void
begin_session(void)
{
	if (!pg_strong_random(&session, sizeof(session)))
		elog(ERROR, "could not generate a random number");
	session |= 1;
	/* the last abort comes when the session has given up its request slot */
	member_prepare_requests();
	before_shmem_exit(on_session_end, (Datum) 0);
	RegisterXactCallback(on_transaction, NULL);
	RegisterSubXactCallback(on_subtransaction, NULL);
}

static bool
is_granted(char *question, uint32 len, long wait_ms)
{
	uint32		answer_len;

	lease_put_word(question, CLAIM_WAIT_MS, wait_ms);
	pfree(member_ask_leader(QUESTION_LOCK_ROWS, question, len, -1,
							&answer_len));
	return answer_len > 0;
}

static void
await_grant(char *question, uint32 len)
{
	ClockTime	deadline = LockTimeout == 0 ? CLOCK_NEVER :
		clock_plus_ms(clock_now(), LockTimeout);
	int			period = Min(ASK_EVERY_MS,
							 Min(DeadlockTimeout, setting_request_timeout / 2));

	do
	{
		long		left = clock_ms_between(clock_now(), deadline);

		if (is_granted(question, len, Min(period, left)))
			return;
	} while (clock_now() < deadline);
	ereport(ERROR,
			(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			 errmsg("canceling statement due to lock timeout"),
			 errdetail("Another transaction has locked the same rows of quorum.keys.")));
}

static void
begin_claim(void)
{
	if (session == 0)
		begin_session();
	member_await_detached();
	unlocked = 0;
	if (!in_statement)
		number++;
	if (oldest == 0)
		oldest = number;
	in_statement = true;
	claimed_in = GetCurrentSubTransactionId();
}

bool
row_locks_acquire(const ProtobufCBinaryData *keys, int nkeys, bool shared,
				  bool wait)
{
	int64	   *hashes = palloc(nkeys * sizeof(int64));
	uint32		len = (CLAIM_KEYS + nkeys) * sizeof(int64);
	char	   *question = palloc(len);

	begin_claim();
	lease_put_word(question, CLAIM_SESSION, session);
	lease_put_word(question, CLAIM_NUMBER, number);
	lease_put_word(question, CLAIM_SHARED, shared);
	lease_put_word(question, CLAIM_TTL_MS, DeadlockTimeout);
	for (int i = 0; i < nkeys; i++)
		hashes[i] = (int64) hash_bytes_extended(keys[i].data, (int) keys[i].len,
												0);
	qsort(hashes, nkeys, sizeof(int64), compare_hashes);
	for (int i = 0; i < nkeys; i++)
		lease_put_word(question, CLAIM_KEYS + i, hashes[i]);
	if (wait)
		await_grant(question, len);
	else if (!is_granted(question, len, 0))
	{
		row_locks_release();
		return false;
	}
	return true;
}

int64
row_locks_keep(void)
{
	int64		claim = in_statement ? number : 0;

	in_statement = false;
	return claim;
}

void
row_locks_hold(void)
{
	if (in_statement)
		row_locks_mark(row_locks_keep());
}

void
row_locks_release(void)
{
	if (in_statement)
		row_locks_release_from(number);
}
