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

#include "member/leases/row_lock_queue.h"
#include "member/leases/row_locks.h"
#include "settings/settings.h"

/* A session that waits asks so often, and so notices locks that expire */
#define ASK_EVERY_MS		100

static int64 session = 0;		/* random; 0 before the first lock */
static int64 number = 0;		/* of the last claim */
static bool in_statement = false;	/* that claim may be made again */
static SubTransactionId claimed_in = InvalidSubTransactionId;

/* No claim of an earlier statement is of a later subtransaction than this */
static SubTransactionId held_in = InvalidSubTransactionId;

static void
unlock(int64 first_number, SubTransactionId first_subtransaction)
{
	char		question[CLAIM_KEYS * sizeof(int64)] = {0};

	lease_put_word(question, CLAIM_SESSION, session);
	lease_put_word(question, CLAIM_NUMBER, first_number);
	lease_put_word(question, CLAIM_SUBTRANSACTION, first_subtransaction);
	member_tell_leader(QUESTION_UNLOCK_ROWS, question, sizeof(question));
}

/* Unlock what this subtransaction and later ones have locked */
static void
unlock_from(SubTransactionId id)
{
	bool		has_statement = in_statement && claimed_in >= id;

	if (held_in >= id || has_statement)
		unlock(0, id);
	held_in = Min(held_in, id - 1);
	in_statement &= !has_statement;
}

static void
on_transaction(XactEvent event, void *arg)
{
	if (event == XACT_EVENT_ABORT ||
		(event == XACT_EVENT_COMMIT && held_in != InvalidSubTransactionId))
		unlock_from(TopSubTransactionId);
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
	unlock_from(TopSubTransactionId);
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
		uint32		answer_len;

		lease_put_word(question, CLAIM_WAIT_MS, Min(period, left));
		pfree(member_ask_leader(QUESTION_LOCK_ROWS, question, len, -1,
								&answer_len));
		if (answer_len > 0)
			return;
	} while (clock_now() < deadline);
	ereport(ERROR,
			(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			 errmsg("canceling statement due to lock timeout"),
			 errdetail("Another transaction is changing the same rows of quorum.keys.")));
}

void
row_locks_acquire(const Etcdserverpb__TxnRequest *request)
{
	int			nkeys = (int) request->n_compare;
	int64	   *hashes = palloc(nkeys * sizeof(int64));
	uint32		len = (CLAIM_KEYS + nkeys) * sizeof(int64);
	char	   *question = palloc(len);

	if (session == 0)
		begin_session();
	if (!in_statement)
		number++;
	in_statement = true;
	claimed_in = GetCurrentSubTransactionId();
	lease_put_word(question, CLAIM_SESSION, session);
	lease_put_word(question, CLAIM_NUMBER, number);
	lease_put_word(question, CLAIM_SUBTRANSACTION, claimed_in);
	lease_put_word(question, CLAIM_TTL_MS, DeadlockTimeout);
	for (int i = 0; i < nkeys; i++)
	{
		ProtobufCBinaryData key = request->compare[i]->key;

		hashes[i] = (int64) hash_bytes_extended(key.data, (int) key.len, 0);
	}
	qsort(hashes, nkeys, sizeof(int64), compare_hashes);
	for (int i = 0; i < nkeys; i++)
		lease_put_word(question, CLAIM_KEYS + i, hashes[i]);
	await_grant(question, len);
}

void
row_locks_hold(void)
{
	if (in_statement)
		held_in = Max(held_in, claimed_in);
	in_statement = false;
}

void
row_locks_release(void)
{
	if (in_statement)
		unlock(number, InvalidSubTransactionId);
	in_statement = false;
}
