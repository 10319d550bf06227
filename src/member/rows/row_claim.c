/*-------------------------------------------------------------------------
 *
 * row_claim.c
 *	  A session's questions to the leader about its claims on rows.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_claim.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "libpq/libpq.h"
#include "libpq/pqformat.h"
#include "storage/proc.h"
#include "utils/memutils.h"

#include "member/admission/seats.h"
#include "member/leases/client_watch.h"
#include "member/leases/session_lease.h"
#include "member/rows/row_claim.h"
#include "member/rows/row_lock_cycle.h"
#include "member/rows/row_lock_keeper.h"
#include "member/rows/row_lock_wire.h"
#include "member/shmem/shared.h"
#include "member/shmem/usage.h"
#include "member/state/timeouts.h"
#include "settings/settings.h"
#include "util/bytes.h"
#include "util/compat.h"
#include "util/reason.h"

/* A session that waits asks so often, and so notices locks that expire */
#define ASK_EVERY_MS		100

static int64 session = 0;		/* random; 0 before the first lock */

/* See HOLD_SERIAL */
static int64 serial = 0;

/* A claim that is made again keeps its number, but gets a new serial */
typedef struct Grant
{
	int64		number;
	int64		serial;
} Grant;

/* The lasting claims that are granted, ascending */
static Grant *held = NULL;
static int	nheld = 0;
static int	max_held = 0;

/* A claim on its way */
typedef struct Claim
{
	char	   *question;		/* a QUESTION_HOLD_ROWS */
	uint32		len;
	int			nkeys;
	int64		number;
	bool		lasting;
	ClockTime	began;
	ClockTime	next_look;		/* see look_around() */
} Claim;

/* ---------- what the raft worker renews ---------- */

static HeldRows *
own_entry(void)
{
	return &member_shared->held_rows[pgq_my_procno()];
}

int64
row_claim_last_held(void)
{
	return nheld > 0 ? held[nheld - 1].number : 0;
}

int64
row_claim_last_grant(void)
{
	Assert(nheld > 0);
	return held[nheld - 1].serial;
}

static int
compare_grants(const void *left, const void *right)
{
	int64		a = ((const Grant *) left)->serial;
	int64		b = ((const Grant *) right)->serial;

	return (a > b) - (a < b);
}

bool
row_claim_holds_grant(int64 grant)
{
	Grant		wanted = {.serial = grant};

	return nheld > 0 &&
		bsearch(&wanted, held, nheld, sizeof(Grant), compare_grants) != NULL;
}

int64
row_claim_hash(ProtobufCBinaryData key)
{
	return (int64) hash_bytes_extended(key.data, (int) key.len, 0);
}

void
row_claim_forget_from(int64 claim)
{
	HeldRows   *entry = own_entry();

	while (nheld > 0 && row_claim_last_held() >= claim)
		nheld--;
	serial++;
	SpinLockAcquire(&entry->mutex);
	entry->session = session;
	entry->serial = serial;
	entry->last = row_claim_last_held();
	entry->awaited = false;
	SpinLockRelease(&entry->mutex);
	client_watch_rows(nheld > 0);
}

static void
make_room_for_one(void)
{
	int			size = Max(2 * max_held, 16);

	if (nheld < max_held)
		return;
	held = held != NULL ? repalloc(held, size * sizeof(Grant)) :
		MemoryContextAlloc(TopMemoryContext, size * sizeof(Grant));
	max_held = size;
}

/*
 * The leader of this term has granted a claim, which was sent at this
 * time.  Returns false if the worker has meanwhile told a later leader what
 * this session holds.  Then that leader must be asked.
 */
static bool
remember_grant(int64 number, uint64 term, ClockTime sent)
{
	HeldRows   *entry = own_entry();
	ClockTime	until = clock_plus_ms(sent, ROW_LOCK_TTL_MS);
	bool		in_time;

	make_room_for_one();
	SpinLockAcquire(&entry->mutex);
	in_time = term >= entry->reclaimed_in;
	if (in_time)
	{
		held[nheld++] = (Grant) {number, serial};
		entry->session = session;
		entry->serial = serial;
		entry->last = number;
		entry->term = term;
		entry->known_until = until;
	}
	SpinLockRelease(&entry->mutex);
	client_watch_rows(nheld > 0);
	return in_time;
}

/* ---------- asking the leader ---------- */

void
row_locks_raise_lost(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errreason("row_lock_lost"),
			 errmsg("transaction has lost its row locks on quorum.keys"),
			 errdetail("It was out of touch with the leader, and others may have locked the rows."),
			 errhint("Run the transaction again.")));
}

static void
raise_refusal(HoldOutcome outcome)
{
	if (outcome == HOLD_DEADLOCK)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_DEADLOCK_DETECTED),
				 errmsg("deadlock detected"),
				 errdetail("Transactions wait for each other's rows of quorum.keys."),
				 errhint("Run the transaction again.")));
	if (outcome == HOLD_NO_ROOM || outcome == HOLD_NO_SHARE)
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
				 errreason("too_many_row_locks"),
				 errmsg("too many rows of quorum.keys are locked"),
				 outcome == HOLD_NO_ROOM ? 0 :
				 errdetail("Role \"%s\" has locked its share of them. The remaining room is reserved for others.",
						   usage_name(usage_of_session())),
				 errhint("Use shorter transactions, or one quorum.lock() for many rows.")));
	row_locks_raise_lost();
}

static void
put_claim_word(Claim *claim, int i, int64 word)
{
	lease_put_word(claim->question, HOLD_CLAIM + i, word);
}

/* The new serial makes the leader replace a claim that it has */
static void
put_locks(Claim *claim, const RowLock *locks)
{
	char	   *modes = claim->question +
		ROW_LOCK_WORDS(HOLD_CLAIM + CLAIM_KEYS + claim->nkeys);

	lease_put_word(claim->question, HOLD_SERIAL, ++serial);
	for (int i = 0; i < mode_words(claim->nkeys); i++)
		lease_put_word(modes, i, session);
	for (int i = 0; i < claim->nkeys; i++)
	{
		put_claim_word(claim, CLAIM_KEYS + i, row_claim_hash(locks[i].key));
		put_mode(modes, i, locks[i].mode);
	}
}

static Claim
make_claim(int64 number, const RowLock *locks, int nlocks, int options)
{
	Claim		claim = {
		.len = ROW_LOCK_WORDS(HOLD_CLAIM + CLAIM_KEYS + nlocks +
							  mode_words(nlocks)),
		.nkeys = nlocks,
		.number = number,
		.lasting = (options & ROW_LOCK_LASTING) != 0,
		.began = clock_now()
	};

	claim.next_look = clock_plus_ms(claim.began,
									Min(DeadlockTimeout, RECHECK_MS));
	claim.question = palloc0(claim.len);
	lease_put_word(claim.question, HOLD_PREVIOUS, row_claim_last_held());
	lease_put_word(claim.question, HOLD_TTL_MS, ROW_LOCK_TTL_MS);
	put_claim_word(&claim, CLAIM_SESSION, session);
	put_claim_word(&claim, CLAIM_NUMBER, number);
	put_claim_word(&claim, CLAIM_APPLICATION,
				   row_claim_hash(bytes_of_string(usage_name(usage_of_session()))));
	put_claim_word(&claim, CLAIM_TTL_MS, DeadlockTimeout);
	put_locks(&claim, locks);
	return claim;
}

static int64
flags_of(const Claim *claim)
{
	int64		flags = HOLD_HAS_MODES | HOLD_HAS_APPLICATION |
		(claim->lasting ? HOLD_LASTING : 0);

	if (clock_exceeds(claim->began, clock_now(), DeadlockTimeout))
		flags |= HOLD_IS_LATE;
	if (member_session_lease_id() != 0)
		flags |= HOLD_HAS_LEASE;
	return flags;
}

/* Ask once.  The leader waits so long for other claims to end. */
static bool
is_granted(Claim *claim, long wait_ms)
{
	lease_put_word(claim->question, HOLD_FLAGS, flags_of(claim));
	put_claim_word(claim, CLAIM_WAIT_MS, wait_ms);
	for (;;)
	{
		ClockTime	sent = clock_now();
		uint32		len;
		char	   *answer = member_ask_leader(QUESTION_HOLD_ROWS,
											   claim->question, claim->len, -1,
											   &len);
		HoldOutcome outcome;
		uint64		term;

		if (len < ROW_LOCK_WORDS(HELD_WORDS))
			elog(ERROR, "the leader's answer about row locks is too short");
		outcome = (HoldOutcome) lease_get_word(answer, HELD_OUTCOME);
		term = (uint64) lease_get_word(answer, HELD_TERM);
		pfree(answer);
		if (outcome == HOLD_BLOCKED)
			return false;
		if (outcome != HOLD_GRANTED)
			raise_refusal(outcome);
		if (!claim->lasting || remember_grant(claim->number, term, sent))
			return true;
	}
}

/* A proxy must not take a long wait for a hang, and looks for deadlocks too */
static void
tell_proxy(long waited_ms)
{
	StringInfoData message;
	char		value[32];

	snprintf(value, sizeof(value), "%ld", waited_ms);
	pq_beginmessage(&message, 'S');
	pq_sendstring(&message, ROW_LOCK_WAIT_PARAMETER);
	pq_sendstring(&message, value);
	pq_endmessage(&message);
	(void) pq_flush();
}

/* What a session that waits does once in a while */
static void
look_around(Claim *claim, bool for_proxy)
{
	ClockTime	now = clock_now();
	long		waited_ms = clock_ms_between(claim->began, now);

	if (now < claim->next_look)
		return;
	claim->next_look = clock_plus_ms(now, RECHECK_MS);
	if (for_proxy)
		tell_proxy(waited_ms);
	else if (waited_ms >= DeadlockTimeout)
		row_lock_cycle_give_way();
}

static void
await_grant(Claim *claim, const RowLockList *rows, bool for_proxy)
{
	int			timeout = setting_proxy_lock_timeout > 0 ?
		setting_proxy_lock_timeout : LockTimeout;
	ClockTime	deadline = timeout == 0 ? CLOCK_NEVER :
		clock_plus_ms(clock_now(), timeout);
	int			period = Min(ASK_EVERY_MS,
							 Min(DeadlockTimeout, setting_request_timeout / 2));

	do
	{
		long		left = clock_ms_between(clock_now(), deadline);

		if (is_granted(claim, Min(period, left)))
			return;
		seats_leave();
		elog(DEBUG1, "still waiting for a row of quorum.keys");
		look_around(claim, for_proxy);
		if (rows->revise != NULL && rows->revise(rows->arg))
			put_locks(claim, rows->locks);
	} while (clock_now() < deadline);
	ereport(ERROR,
			(errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			 errmsg("canceling statement due to lock timeout"),
			 errdetail("Another transaction has locked the same rows of quorum.keys.")));
}

void
row_claim_begin_session(void)
{
	if (!pg_strong_random(&session, sizeof(session)))
		elog(ERROR, "could not generate a random number");
	session |= 1;
}

bool
row_claim_make(int64 number, const RowLockList *rows, int options)
{
	Claim		claim = make_claim(number, rows->locks, rows->count, options);

	if ((options & ROW_LOCK_NOWAIT) != 0)
		return is_granted(&claim, 0);
	await_grant(&claim, rows, (options & ROW_LOCK_FOR_PROXY) != 0);
	return true;
}

void
row_claim_end_from(int64 number)
{
	char		question[ROW_LOCK_WORDS(CLAIM_KEYS)] = {0};

	row_claim_forget_from(number);
	lease_put_word(question, CLAIM_SESSION, session);
	lease_put_word(question, CLAIM_NUMBER, number);
	member_tell_leader(QUESTION_UNLOCK_ROWS, question, sizeof(question));
}

void
row_locks_check(void)
{
	Claim		claim;

	if (nheld == 0)
		return;
	claim = make_claim(0, NULL, 0, 0);
	if (!is_granted(&claim, 0))
		row_locks_raise_lost();
}

void
row_locks_give_way(const char *what)
{
	HeldRows   *entry = own_entry();
	bool		awaited;

	if (nheld == 0)
		return;
	SpinLockAcquire(&entry->mutex);
	awaited = entry->awaited;
	SpinLockRelease(&entry->mutex);
	if (awaited)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_DEADLOCK_DETECTED),
				 errmsg("%s was not obtained, because another session waits for this transaction",
						what),
				 errdetail("It waits for a row of quorum.keys, and may hold what this one waits for."),
				 errhint("Run the transaction again.")));
}
