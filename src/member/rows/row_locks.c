/*-------------------------------------------------------------------------
 *
 * row_locks.c
 *	  A session's locks on rows of quorum.keys.
 *
 * A lasting claim ends with the transaction, whose commit checks that it was
 * held throughout.  The other claims only put statements in order, so that none
 * starves, and they expire after deadlock_timeout.
 *
 * Not all writers obey the locks, so a write still compares its keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_locks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/ipc.h"
#include "utils/memutils.h"

#include "member/process/sent_write.h"
#include "member/requests/client.h"
#include "member/rows/held_keys.h"
#include "member/rows/row_claim.h"
#include "member/rows/row_lock_cycle.h"
#include "member/rows/row_locks.h"
#include "member/usage/timed_call.h"

static int64 number = 0;		/* of the last claim */
static bool in_statement = false;	/* that claim may be made again */
static SubTransactionId claimed_in = InvalidSubTransactionId;

/* The first claim that the leader may still have, or 0 */
static int64 oldest = 0;

/* The first claim of the last message to unlock; 0 once a claim has followed */
static int64 unlocked = 0;

/* The last lasting claim that a proxy will release itself, or 0 */
static int64 kept_for_proxy = 0;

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

bool
row_locks_are_marked(void)
{
	return marks != NULL;
}

/* ---------- the end of claims ---------- */

/* The message replaces one that is not sent yet, so it must not say less */
void
row_locks_release_from(int64 claim)
{
	if (claim <= 0 || oldest == 0 || (unlocked != 0 && unlocked <= claim))
		return;
	row_claim_end_from(claim);
	kept_for_proxy = Min(kept_for_proxy, row_claim_last_held());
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

/* A proxy commits after its member, and needs its claims until then */
static void
unlock_at_commit(void)
{
	int64		first = row_locks_unmark(TopSubTransactionId);

	if (first != 0)
		row_locks_release_from(Max(first, kept_for_proxy + 1));
	/* nothing else would end it, if a proxy has given up after a conflict */
	if (in_statement && row_claim_last_held() == number)
		row_locks_release();
}

/* A prepared transaction has no session whose claims the worker could renew */
void
row_locks_refuse_prepare(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			 errmsg("cannot PREPARE a transaction that has locked rows of quorum.keys"),
			 errdetail("Others could lock these rows before COMMIT PREPARED.")));
}

/*
 * It was registered later than sql/commit/xact_end.c's, so it precedes the
 * writes
 */
static void
on_transaction(XactEvent event, void *arg)
{
	/* a lone write has compared its rows itself, and cannot be undone */
	if (event == XACT_EVENT_PRE_COMMIT && marks != NULL && !sent_write_exists())
		row_locks_check();
	else if (event == XACT_EVENT_PRE_PREPARE && marks != NULL)
		row_locks_refuse_prepare();
	else if (event == XACT_EVENT_ABORT)
		unlock_from(TopSubTransactionId);
	else if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_PREPARE)
		unlock_at_commit();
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
	row_claim_begin_session();
	/* the last abort comes when the session has given up its request slot */
	member_prepare_requests();
	before_shmem_exit(on_session_end, (Datum) 0);
	RegisterXactCallback(on_transaction, NULL);
	RegisterSubXactCallback(on_subtransaction, NULL);
}

/* ---------- claims ---------- */

static void
begin_claim(void)
{
	static bool begun = false;

	if (!begun)
		begin_session();
	begun = true;
	member_await_detached();
	unlocked = 0;
	if (in_statement)
		row_claim_forget_from(number);
	else
		number++;
	if (oldest == 0)
		oldest = number;
	in_statement = true;
	claimed_in = GetCurrentSubTransactionId();
}

/* The wait for other sessions is not slow, however it ends */
static bool
make_claim(const RowLockList *rows, int options)
{
	volatile bool is_granted = false;

	PG_TRY();
	{
		is_granted = row_claim_make(number, rows, options);
	}
	PG_CATCH();
	{
		timed_call_note_wait();
		PG_RE_THROW();
	}
	PG_END_TRY();
	timed_call_note_wait();
	return is_granted;
}

bool
row_locks_acquire(const RowLockList *rows, int options)
{
	if (!in_statement && held_keys_cover(rows))
		return true;
	begin_claim();
	if ((options & (ROW_LOCK_LASTING | ROW_LOCK_FOR_PROXY)) == ROW_LOCK_LASTING)
		row_lock_cycle_note_holder();
	if (!make_claim(rows, options))
	{
		row_locks_release();
		return false;
	}
	if ((options & ROW_LOCK_LASTING) != 0)
		held_keys_add(rows);
	return true;
}

int64
row_locks_keep(void)
{
	int64		claim = in_statement ? number : 0;

	in_statement = false;
	kept_for_proxy = row_claim_last_held();
	return claim;
}

void
row_locks_hold(void)
{
	if (in_statement)
		row_locks_mark(number);
	in_statement = false;
}

void
row_locks_release(void)
{
	if (in_statement)
		row_locks_release_from(number);
}
