/*-------------------------------------------------------------------------
 *
 * session_keeper.c
 *	  The raft worker renews and ends the leases of this instance's sessions.
 *
 * When a third of a lease's TTL has passed since its last renewal, it is
 * renewed, together with all leases for which at least a sixth has passed.
 * They all go to the leader in one question.  In this way the renewals of all
 * sessions soon happen together, no matter when the sessions began.
 *
 * Leases that were given up are revoked in the same way, at once.  The request
 * is repeated until the leader confirms that they are gone, or their time is
 * over.
 *
 * The worker also tells a session when a key of its locks is deleted.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/session_keeper.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "member/leases/client_watch.h"
#include "member/leases/lease_wire.h"
#include "member/leases/session_keeper.h"
#include "member/reports/serving.h"
#include "member/reports/staleness.h"
#include "member/requests/questions.h"
#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"

/* The leases of one question */
typedef struct Batch
{
	int64		sent;
	int			n;
	int64		ids[LEASES_PER_QUESTION];
	SessionLease *leases[LEASES_PER_QUESTION];
} Batch;

static int64
patience_ms(const SessionLease *lease)
{
	return Max(lease->ttl * 1000, SESSION_STALL_MS);
}

/*
 * session_lease_is_blind() -- may the session have held a lock for long without
 * knowing it?  It can know only what this member knew "staleness" microseconds
 * ago.
 */
bool
session_lease_is_blind(const SessionLease *lease, int64 now, int64 staleness)
{
	return lease->doubt != DOUBT_NONE &&
		Min(staleness / 1000, now - lease->doubt_since) > patience_ms(lease);
}

/*
 * session_lease_is_wanted() -- has the session lately shown that it lives, and
 * does its lease block no lock unawares?
 */
bool
session_lease_is_wanted(SessionLease *lease, int64 now, int64 staleness,
						bool reaches_leader)
{
	bool		leaves = lease->doubt == DOUBT_LEAVING && reaches_leader;

	if (lease->kept ||
		(!leaves && session_lease_is_blind(lease, now, staleness)))
		return false;
	return now - (int64) gauge_get(&lease->seen_alive) <= patience_ms(lease);
}

/*
 * session_lease_renewed() -- note the answer to a renewal that was sent at that
 * time in ms.  ttl is 0 if the lease is gone.
 */
void
session_lease_renewed(SessionLease *lease, int64 id, int64 sent, int64 ttl)
{
	int			loser = -1;
	int			pid = 0;

	SpinLockAcquire(&lease->mutex);
	/* the entry may belong to another session by now */
	if (lease->state == SESSION_LEASE_HELD && lease->id == id)
	{
		if (ttl > 0)
			session_lease_confirm(lease, sent, ttl);
		else
		{
			lease->state = SESSION_LEASE_LOST;
			gauge_set(&lease->known_until, 0);
			loser = lease->procno;
			pid = lease->pid;
		}
	}
	SpinLockRelease(&lease->mutex);
	wake_procno(loser);
	if (pid != 0)
		client_watch_signal(pid);
}

SessionLease *
session_lease_find(int64 id)
{
	SessionLeases *table = member_shared->session_leases;

	for (int i = 0; i < table->size; i++)
		if ((int64) gauge_get(&table->ids[i]) == id)
			return &table->entries[i];
	return NULL;
}

/* The lease of a session with which a key ends, as in queue_key(); or 0 */
static int64
lease_in_name(const char *key, uint32 key_len)
{
	char		digits[SESSION_LEASE_DIGITS + 1] = {0};
	const char *start;

	if (key_len <= SESSION_LEASE_DIGITS)
		return 0;
	start = key + key_len - SESSION_LEASE_DIGITS;
	if (start[-1] != '/' || start[0] != '1')
		return 0;
	memcpy(digits, start, SESSION_LEASE_DIGITS);
	if (strspn(digits, "0123456789abcdef") != SESSION_LEASE_DIGITS)
		return 0;
	return strtoi64(digits, NULL, 16);
}

/* Tell the session of an entry, if it still has this lease.  token 0: any */
static void
tell_session(SessionLease *lease, int64 id, int64 token)
{
	int			pid = 0;
	int			i = 0;

	SpinLockAcquire(&lease->mutex);
	if (lease->id == id && lease->state == SESSION_LEASE_HELD)
	{
		while (i < SESSION_DELETIONS && gauge_get(&lease->deleted[i]) != 0)
			i++;
		if (token != 0 && i < SESSION_DELETIONS)
			gauge_set(&lease->deleted[i], token);
		else
			gauge_set(&lease->deletions_missed, 1);
		pid = lease->pid;
	}
	SpinLockRelease(&lease->mutex);
	if (pid != 0)
		client_watch_signal(pid);
}

void
sessions_note_unknown_keys(int64 id)
{
	SessionLeases *table = member_shared->session_leases;

	for (int i = 0; i < table->size; i++)
		tell_session(&table->entries[i], id, 0);
}

void
sessions_note_deletion(const char *key, uint32 key_len, int64 token)
{
	SessionLeases *table = member_shared->session_leases;
	int64		id;

	if (key == NULL)
	{
		for (int i = 0; i < table->size; i++)
			tell_session(&table->entries[i], gauge_get(&table->ids[i]), 0);
		return;
	}
	id = lease_in_name(key, key_len);
	if (likely(id == 0))
		return;
	if (token == 0)
		token = DELETED_WITH_LEASE;
	/* a proxy's former session can still have the lease too */
	for (int i = 0; i < table->size; i++)
		if ((int64) gauge_get(&table->ids[i]) == id &&
			(int64) gauge_get(&table->entries[i].released) != token)
			tell_session(&table->entries[i], id, token);
}

/*
 * Callback for a question that renews leases.  Without an answer it is
 * repeated after RETRY_MS.
 */
static void
renewed(bool answered, const char *answer, uint32 len, void *arg)
{
	Batch	   *batch = arg;
	int			i;

	answered = answered && len == batch->n * sizeof(int64);
	ereport(DEBUG1,
			(errmsg_internal(answered ? "renewed the leases of %d sessions" :
							 "could not renew the leases of %d sessions",
							 batch->n)));
	for (i = 0; answered && i < batch->n; i++)
		session_lease_renewed(batch->leases[i], batch->ids[i], batch->sent,
							  lease_get_word(answer, i));
	pfree(batch);
}

/*
 * Callback for a question that ends leases: they are gone if it was answered.
 */
static void
ended(bool answered, const char *answer, uint32 len, void *arg)
{
	Batch	   *batch = arg;
	int			i;

	for (i = 0; answered && i < batch->n; i++)
	{
		SessionLease *lease = batch->leases[i];

		SpinLockAcquire(&lease->mutex);
		if (lease->state == SESSION_LEASE_ENDING && lease->id == batch->ids[i])
			lease->state = SESSION_LEASE_FREE;
		SpinLockRelease(&lease->mutex);
	}
	pfree(batch);
}

/*
 * Send a batch to the leader; the next batch_add() begins a new one.
 */
static void
send_batch(Batch **batch, QuestionKind kind)
{
	Batch	   *b = *batch;
	char	   *payload;
	int			i;

	*batch = NULL;
	if (b == NULL)
		return;
	if (worker->raft == NULL)
	{
		pfree(b);
		return;
	}
	payload = palloc(b->n * sizeof(int64));
	for (i = 0; i < b->n; i++)
		lease_put_word(payload, i, b->ids[i]);
	questions_ask_self(kind, payload, b->n * sizeof(int64),
					   kind == QUESTION_LEASE_KEEPALIVE ? renewed : ended, b);
}

static void
batch_add(Batch **batch, SessionLease *lease, int64 id, int64 now,
		  QuestionKind kind)
{
	if (*batch == NULL)
	{
		*batch = MemoryContextAlloc(worker->context, sizeof(Batch));
		(*batch)->n = 0;
		(*batch)->sent = now;
	}
	(*batch)->ids[(*batch)->n] = id;
	(*batch)->leases[(*batch)->n++] = lease;
	if ((*batch)->n == LEASES_PER_QUESTION)
		send_batch(batch, kind);
}

/*
 * When the next lease is due to be renewed, or also to be ended; in ms.
 */
static int64
first_try(bool held_only)
{
	SessionLeases *table = member_shared->session_leases;
	int64		first = PG_INT64_MAX;

	for (int i = 0; i < table->size; i++)
	{
		SessionLease *lease = &table->entries[i];

		SpinLockAcquire(&lease->mutex);
		if ((lease->state == SESSION_LEASE_HELD && !lease->kept) ||
			(lease->state == SESSION_LEASE_ENDING && !held_only))
			first = Min(first, lease->next_try);
		SpinLockRelease(&lease->mutex);
	}
	return first;
}

/*
 * sessions_run() -- renew and end the leases that are due.  In a turn.
 */
void
sessions_run(void)
{
	SessionLeases *table = member_shared->session_leases;
	Batch	   *renew = NULL;
	Batch	   *end = NULL;
	int64		now;
	int64		staleness;
	bool		reaches_leader;
	bool		changed;
	bool		due;

	SpinLockAcquire(&table->mutex);
	changed = table->changed;
	table->changed = false;
	SpinLockRelease(&table->mutex);
	if (timer_is_set(&worker->sessions_due) && !changed)
		return;
	now = clock_now_ms();
	staleness = member_staleness();
	reaches_leader = member_reaches_leader();
	due = first_try(true) <= now;
	for (int i = 0; i < table->size; i++)
	{
		SessionLease *lease = &table->entries[i];
		bool		renews;
		bool		ends;
		int64		id = 0;

		SpinLockAcquire(&lease->mutex);
		if (lease->state == SESSION_LEASE_ENDING &&
			(lease->id == 0 || now > (int64) gauge_get(&lease->known_until)))
			lease->state = SESSION_LEASE_FREE;
		renews = lease->state == SESSION_LEASE_HELD && due &&
			lease->next_try - lease->ttl * 1000 / 6 <= now;
		ends = lease->state == SESSION_LEASE_ENDING && lease->next_try <= now;
		if (renews || ends)
		{
			id = lease->id;
			lease->next_try = now + RETRY_MS;
		}
		renews = renews &&
			session_lease_is_wanted(lease, now, staleness, reaches_leader);
		SpinLockRelease(&lease->mutex);

		if (renews)
			batch_add(&renew, lease, id, now, QUESTION_LEASE_KEEPALIVE);
		else if (ends)
			batch_add(&end, lease, id, now, QUESTION_LEASE_EXPIRE);
	}
	send_batch(&renew, QUESTION_LEASE_KEEPALIVE);
	send_batch(&end, QUESTION_LEASE_EXPIRE);
	worker_wake_at(&worker->sessions_due,
				   Min(first_try(false), CLOCK_NEVER / 1000) * 1000);
}
