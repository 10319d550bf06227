/*-------------------------------------------------------------------------
 *
 * open_commits.c
 *	  The revisions of transactions whose rows are not visible yet.
 *
 * local_commit_await() waits for every transaction that is committing rows and
 * keys, however long that takes.  A session that also renews locks cannot afford
 * it.  So these transactions publish the revisions that their keys may have, and
 * such a session holds back just the events of those revisions.
 *
 * A member's session learns the exact revision.  That of a proxy does not, so the
 * reads of other sessions narrow it down: it is above that of a read that ended
 * before the keys were sent, and not above that of one that began after they were
 * executed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/open_commits.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/wait_event.h"

#include "lockfree/gauge.h"
#include "transaction/open_commits.h"
#include "util/compat.h"

#define PAUSE_MS				1

typedef struct CommitSlot
{
	slock_t		mutex;
	bool		is_open;
	ClockTime	applied_at;		/* CLOCK_NEVER until the keys are executed */
	OpenCommit	commit;
} CommitSlot;

typedef struct OpenCommits
{
	Gauge		nopen;
	Gauge		last_read;		/* the revision of the latest read */
	CommitSlot	slots[FLEXIBLE_ARRAY_MEMBER];	/* one for each backend */
} OpenCommits;

static OpenCommits *shared;

/* NULL unless this session has an open commit */
static CommitSlot *own_slot = NULL;

Size
open_commits_shmem_size(void)
{
	return add_size(offsetof(OpenCommits, slots),
					mul_size(MaxBackends, sizeof(CommitSlot)));
}

void
open_commits_shmem_init(void)
{
	bool		found;

	shared = ShmemInitStruct("pg_quorum open commits",
							 open_commits_shmem_size(), &found);
	if (found)
		return;
	memset(shared, 0, open_commits_shmem_size());
	gauge_init(&shared->nopen, 0);
	gauge_init(&shared->last_read, 0);
	for (int i = 0; i < MaxBackends; i++)
		SpinLockInit(&shared->slots[i].mutex);
}

/* ---------- the session that commits ---------- */

/* XactCallback.  At XACT_EVENT_COMMIT, the rows are visible. */
static void
end_commit(XactEvent event, void *arg)
{
	if (own_slot == NULL ||
		(event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT))
		return;
	SpinLockAcquire(&own_slot->mutex);
	own_slot->is_open = false;
	SpinLockRelease(&own_slot->mutex);
	gauge_add(&shared->nopen, -1);
	own_slot = NULL;
}

void
open_commit_begin(void)
{
	static bool callback_registered = false;
	OpenCommit	commit = {.began = clock_now(), .until = PG_INT64_MAX};

	Assert(own_slot == NULL && pgq_my_procno() < MaxBackends);
	if (!callback_registered)
		RegisterXactCallback(end_commit, NULL);
	callback_registered = true;

	commit.after = (int64) gauge_get(&shared->last_read);
	own_slot = &shared->slots[pgq_my_procno()];
	SpinLockAcquire(&own_slot->mutex);
	own_slot->is_open = true;
	own_slot->applied_at = CLOCK_NEVER;
	own_slot->commit = commit;
	SpinLockRelease(&own_slot->mutex);
	gauge_add(&shared->nopen, 1);
}

void
open_commit_applied(int64 revision)
{
	ClockTime	now;

	if (own_slot == NULL)
		return;
	now = clock_now();
	SpinLockAcquire(&own_slot->mutex);
	own_slot->applied_at = now;
	if (revision != 0)
	{
		own_slot->commit.after = revision - 1;
		own_slot->commit.until = revision;
	}
	SpinLockRelease(&own_slot->mutex);
}

/* ---------- the sessions that send events ---------- */

/*
 * A commit is counted before its keys are sent, and the caller has read their
 * events under a lock or from a socket.  So neither the count nor a closed slot
 * needs a lock of its own.
 */
static bool
any_is_open(void)
{
	return gauge_get(&shared->nopen) > 0;
}

void
open_commits_note_read(int64 revision, ClockTime began)
{
	/* not the maximum, because a new cluster can have lower revisions */
	gauge_set(&shared->last_read, (uint64) revision);
	if (!any_is_open())
		return;
	for (int i = 0; i < MaxBackends; i++)
	{
		CommitSlot *slot = &shared->slots[i];

		if (!slot->is_open)
			continue;
		SpinLockAcquire(&slot->mutex);
		if (slot->applied_at < began)
			slot->commit.until = Min(slot->commit.until, revision);
		if (slot->commit.began < began && slot->commit.after > revision)
			slot->commit.after = 0; /* it was of a former cluster */
		SpinLockRelease(&slot->mutex);
	}
}

List *
open_commits(ClockTime began_by)
{
	List	   *commits = NIL;

	if (!any_is_open())
		return NIL;
	for (int i = 0; i < MaxBackends; i++)
	{
		CommitSlot *slot = &shared->slots[i];
		OpenCommit	commit;
		bool		is_open;

		if (!slot->is_open)
			continue;
		SpinLockAcquire(&slot->mutex);
		is_open = slot->is_open;
		commit = slot->commit;
		SpinLockRelease(&slot->mutex);
		if (is_open && commit.began <= began_by)
		{
			OpenCommit *copy = palloc(sizeof(OpenCommit));

			*copy = commit;
			commits = lappend(commits, copy);
		}
	}
	return commits;
}

const OpenCommit *
open_commit_of(const List *commits, int64 first, int64 last)
{
	ListCell   *lc;

	foreach(lc, commits)
	{
		const OpenCommit *commit = lfirst(lc);

		if (commit->after < last && first <= commit->until)
			return commit;
	}
	return NULL;
}

void
open_commits_pause(void)
{
	static uint32 wait_event = 0;

	(void) WaitLatch(NULL, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, PAUSE_MS,
					 pgq_wait_event(&wait_event, "QuorumRevision"));
	CHECK_FOR_INTERRUPTS();
}
