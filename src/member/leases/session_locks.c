/*-------------------------------------------------------------------------
 *
 * session_locks.c
 *	  A session that has lost a lock ends.
 *
 * A program that holds an advisory lock need not check it: the lock ends only
 * with the session.  The same must hold for our locks, or a former holder would
 * commit beside the next one.
 *
 * So each commit and each write of keys first looks at the time for which the
 * lease is known, and at the deletions that the raft worker has noted.  For a
 * session that is idle or busy, the timer of client_watch.c does the same in
 * its signal handler, and ends the session as pg_terminate_backend() does.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/session_locks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/memutils.h"

#include "member/leases/client_watch.h"
#include "member/leases/session_keeper.h"
#include "member/leases/session_locks.h"
#include "member/leases/session_report.h"
#include "member/leases/stakes.h"
#include "member/process/sent_write.h"
#include "member/reports/staleness.h"
#include "member/requests/client.h"
#include "member/shmem/status.h"
#include "settings/settings.h"
#include "util/clock.h"
#include "util/reason.h"

static const char *const causes[] = {
	[LOSS_KEY_DELETED] = "The key of the lock was deleted, or the lease of the session has ended.",
	[LOSS_STORE_REPLACED] = "The member cannot tell whether the key of the lock still exists, because its store was replaced or many keys were deleted.",
	[LOSS_LEASE_GONE] = "The lease of the session has expired or was revoked.",
	[LOSS_LEASE_OVERDUE] = "The lease of the session could not be renewed within its time to live.",
	[LOSS_LEASE_ABANDONED] = "The session had to give up its lease, because a call to take or release a lock could not be completed.",
	[LOSS_CONNECTION] = "The connection to the member has been lost, and the lease of the session with it."
};

/* The signal handler uses these too, but not while in_use is set */
static volatile sig_atomic_t in_use = false;
static LockWatch watch;
static int64 *tokens = NULL;
static int	nlocks = 0;
static int	max_locks = 0;
static int64 newest_deleted = 0;	/* of the tokens that were not held */
static volatile sig_atomic_t loss = LOSS_NONE;

static emit_log_hook_type previous_hook;

static void
begin_use(void)
{
	in_use = true;
	pg_compiler_barrier();
}

static void
end_use(void)
{
	pg_compiler_barrier();
	in_use = false;
}

static int64 *
find(int64 token)
{
	for (int i = nlocks - 1; i >= 0; i--)
		if (tokens[i] == token)
			return &tokens[i];
	return NULL;
}

/* ---------- noticing a loss; also in the signal handler ---------- */

void
session_locks_lose(LockLoss cause)
{
	if (nlocks == 0 || loss != LOSS_NONE || proc_exit_inprogress)
		return;
	loss = cause;
	ProcDiePending = true;
	InterruptPending = true;
	SetLatch(MyLatch);
}

static void
take_deletions(SessionLease *entry)
{
	for (int i = 0; i < SESSION_DELETIONS; i++)
	{
		int64		token = (int64) gauge_get(&entry->deleted[i]);

		if (likely(token == 0))
			continue;
		gauge_set(&entry->deleted[i], 0);
		if (token == DELETED_WITH_LEASE || find(token) != NULL)
			session_locks_lose(LOSS_KEY_DELETED);
		newest_deleted = Max(newest_deleted, token);
	}
	if (unlikely(gauge_get(&entry->deletions_missed) != 0))
	{
		gauge_set(&entry->deletions_missed, 0);
		session_locks_lose(LOSS_STORE_REPLACED);
	}
}

static void
look(void)
{
	if (in_use)
		return;
	begin_use();
	if (watch.entry != NULL)
		take_deletions(watch.entry);
	if (watch.known_until != NULL)
	{
		int64		until = (int64) gauge_get(watch.known_until);

		if (clock_now_ms() >= until)
			session_locks_lose(until == 0 ? LOSS_LEASE_GONE :
							   LOSS_LEASE_OVERDUE);
	}
	if (watch.is_cut_off != NULL && nlocks > 0 && watch.is_cut_off())
		session_locks_lose(LOSS_CONNECTION);
	end_use();
}

/* ---------- the end ---------- */

#define LOST_MESSAGE "terminating connection because the session has lost a lock"

/* emit_log_hook: PostgreSQL would blame an administrator */
static void
name_cause(ErrorData *error)
{
	if (loss != LOSS_NONE && error->elevel == FATAL &&
		error->sqlerrcode == ERRCODE_ADMIN_SHUTDOWN)
	{
		error->message = pstrdup(LOST_MESSAGE);
		error->detail = pstrdup(causes[loss]);
		error->constraint_name = pstrdup("lock_lost");
	}
	if (previous_hook != NULL)
		previous_hook(error);
}

/* A client would take a FATAL error after a write for a rollback */
void
session_locks_check(void)
{
	if (likely(nlocks == 0 && loss == LOSS_NONE) || proc_exit_inprogress ||
		sent_write_exists())
		return;
	look();
	if (loss == LOSS_NONE)
		return;
	ProcDiePending = false;
	ereport(FATAL,
			(errcode(ERRCODE_ADMIN_SHUTDOWN),
			 errreason("lock_lost"),
			 errmsg(LOST_MESSAGE),
			 errdetail_internal("%s", causes[loss])));
}

LockLoss
session_locks_loss(void)
{
	return (LockLoss) loss;
}

bool
session_locks_member_lags(void)
{
	return member_staleness() / 1000 > setting_election_timeout ||
		member_lacks_leader(0);
}

/*
 * A member that is cut off does not see that somebody has freed a lock by
 * force, and the lease can have hours left.  A write of keys needs the cluster
 * anyway, but rows do not.
 */
static void
on_transaction(XactEvent event, void *arg)
{
	if (likely(nlocks == 0 && loss == LOSS_NONE) ||
		(event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE))
		return;
	session_locks_check();
	if (watch.entry != NULL && !sent_write_exists() &&
		TransactionIdIsValid(GetTopTransactionIdIfAny()) &&
		session_locks_member_lags())
	{
		member_read_barrier(-1);
		session_locks_check();
	}
}

void
session_locks_init(void)
{
	RegisterXactCallback(on_transaction, NULL);
}

/* ---------- what the session holds ---------- */

static void
publish_count(void)
{
	if (watch.entry != NULL)
		gauge_set(&watch.entry->nlocks, nlocks);
	session_set_stake(STAKE_LOCKS, nlocks > 0);
}

void
session_locks_watch(LockWatch new_watch)
{
	static bool is_installed = false;

	begin_use();
	watch = new_watch;
	end_use();
	if (is_installed)
		return;
	is_installed = true;
	previous_hook = emit_log_hook;
	emit_log_hook = name_cause;
	client_watch_call(look);
}

static void
make_room_for_one(void)
{
	int			size = Max(2 * max_locks, 8);
	int64	   *old = tokens;
	int64	   *more;

	if (nlocks < max_locks)
		return;
	more = MemoryContextAlloc(TopMemoryContext, size * sizeof(int64));
	for (int i = 0; i < nlocks; i++)
		more[i] = old[i];
	begin_use();
	tokens = more;
	max_locks = size;
	end_use();
	if (old != NULL)
		pfree(old);
}

void
session_locks_add(int64 token)
{
	if (find(token) != NULL)
		return;
	make_room_for_one();
	/* what has happened to other keys is no loss of this lock */
	look();
	if (watch.entry != NULL)
		gauge_set(&watch.entry->released, 0);
	begin_use();
	tokens[nlocks++] = token;
	/* the key can have gone since the session has seen it */
	if (token == newest_deleted)
		session_locks_lose(LOSS_KEY_DELETED);
	end_use();
	publish_count();
	session_report(REPORT_TAKEN, token, 0);
}

void
session_locks_remove(int64 token)
{
	int64	   *place = find(token);

	if (place == NULL)
		return;
	look();
	if (watch.entry != NULL)
		gauge_set(&watch.entry->released, token);
	begin_use();
	*place = tokens[--nlocks];
	end_use();
	publish_count();
	session_report(REPORT_RELEASED, token, 0);
}

void
session_locks_forget(void)
{
	begin_use();
	nlocks = 0;
	newest_deleted = 0;
	end_use();
	publish_count();
}

int
session_locks_count(void)
{
	return nlocks;
}

int64
session_locks_token(int i)
{
	return tokens[i];
}

bool
session_locks_have(int64 token)
{
	return find(token) != NULL;
}
