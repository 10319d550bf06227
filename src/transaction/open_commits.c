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
 * Until a session has learned the exact revision, the reads of other sessions
 * narrow it down: it is above that of a read that ended before the keys were
 * sent, and not above that of one that began after they were executed.
 *
 * To an older snapshot the rows stay invisible after the commit.  So the last
 * commits are remembered, for snapshot.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/open_commits.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/snapmgr.h"
#include "utils/wait_event.h"

#include "lockfree/gauge.h"
#include "member/usage/timed_call.h"
#include "transaction/open_commits.h"
#include "util/compat.h"
#include "util/reason.h"

#define PAUSE_MS				1
#define REMEMBERED_COMMITS		16384

typedef struct CommitSlot
{
	slock_t		mutex;
	bool		is_open;
	ClockTime	applied_at;		/* CLOCK_NEVER until the keys are executed */
	OpenCommit	commit;
	bool		is_known;		/* the member has told its revisions */
	Oid			database;
	TransactionId xid;
} CommitSlot;

typedef struct EndedCommit
{
	OpenCommit	commit;
	Oid			database;
	TransactionId xid;
	uint64		next_xid;		/* when it had ended; never decreases */
} EndedCommit;

/* A ring */
typedef struct EndedCommits
{
	slock_t		mutex;
	uint64		count;			/* that were ever added */
	uint64		next_xid;		/* of the last one */
	EndedCommit commits[REMEMBERED_COMMITS];
} EndedCommits;

typedef struct OpenCommits
{
	Gauge		nopen;
	Gauge		last_read;		/* the revision of the latest read */
	CommitSlot	slots[FLEXIBLE_ARRAY_MEMBER];	/* one for each backend */
} OpenCommits;

static OpenCommits *shared;
static EndedCommits *ended;

/* NULL unless this session has an open commit */
static CommitSlot *own_slot = NULL;

static Size
size_of_open(void)
{
	return add_size(offsetof(OpenCommits, slots),
					mul_size(MaxBackends, sizeof(CommitSlot)));
}

Size
open_commits_shmem_size(void)
{
	return add_size(size_of_open(), sizeof(EndedCommits));
}

void
open_commits_shmem_init(void)
{
	bool		found;

	shared = ShmemInitStruct("pg_quorum open commits", size_of_open(), &found);
	ended = ShmemInitStruct("pg_quorum ended commits", sizeof(EndedCommits),
							&found);
	if (found)
		return;
	SpinLockInit(&ended->mutex);
	ended->count = ended->next_xid = 0;
	memset(shared, 0, size_of_open());
	gauge_init(&shared->nopen, 0);
	gauge_init(&shared->last_read, 0);
	for (int i = 0; i < MaxBackends; i++)
		SpinLockInit(&shared->slots[i].mutex);
}

/* ---------- the session that commits ---------- */

static void
remember_commit(const CommitSlot *slot)
{
	EndedCommit commit = {slot->commit, slot->database, slot->xid, 0};
	uint64		next_xid = U64FromFullTransactionId(ReadNextFullTransactionId());

	SpinLockAcquire(&ended->mutex);
	commit.next_xid = ended->next_xid = Max(ended->next_xid, next_xid);
	ended->commits[ended->count++ % REMEMBERED_COMMITS] = commit;
	SpinLockRelease(&ended->mutex);
}

/* XactCallback.  At XACT_EVENT_COMMIT, the rows are visible. */
static void
end_commit(XactEvent event, void *arg)
{
	if (own_slot == NULL ||
		(event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT))
		return;
	/* first, so that unseen_commits() finds it in one of the two places */
	if (event == XACT_EVENT_COMMIT && own_slot->is_known)
		remember_commit(own_slot);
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
	TransactionId xid = GetTopTransactionId();

	Assert(own_slot == NULL && pgq_my_procno() < MaxBackends);
	if (!callback_registered)
		RegisterXactCallback(end_commit, NULL);
	callback_registered = true;

	commit.after = open_commits_last_revision();
	own_slot = &shared->slots[pgq_my_procno()];
	SpinLockAcquire(&own_slot->mutex);
	own_slot->is_open = true;
	own_slot->applied_at = CLOCK_NEVER;
	own_slot->commit = commit;
	own_slot->is_known = false;
	own_slot->database = MyDatabaseId;
	own_slot->xid = xid;
	SpinLockRelease(&own_slot->mutex);
	gauge_add(&shared->nopen, 1);
}

void
open_commit_applied(int64 after, int64 until)
{
	ClockTime	now;

	if (own_slot == NULL)
		return;
	now = clock_now();
	SpinLockAcquire(&own_slot->mutex);
	own_slot->applied_at = now;
	if (until != 0)
	{
		own_slot->commit.after = after;
		own_slot->commit.until = until;
		own_slot->is_known = true;
	}
	SpinLockRelease(&own_slot->mutex);
	if (until != 0)
		open_commits_note_revision(until);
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

/* Not the maximum, because a new cluster can have lower revisions */
void
open_commits_note_revision(int64 revision)
{
	gauge_set(&shared->last_read, (uint64) revision);
}

int64
open_commits_last_revision(void)
{
	return (int64) gauge_get(&shared->last_read);
}

void
open_commits_note_read(int64 revision, ClockTime began)
{
	open_commits_note_revision(revision);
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

static List *
add_commit(List *commits, OpenCommit commit)
{
	OpenCommit *copy = palloc(sizeof(OpenCommit));

	*copy = commit;
	return lappend(commits, copy);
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
			commits = add_commit(commits, commit);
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
	timed_call_note_wait();
	CHECK_FOR_INTERRUPTS();
}

/* ---------- the sessions that have a snapshot ---------- */

static CommitSlot
copy_slot(CommitSlot *slot)
{
	CommitSlot	copy;

	SpinLockAcquire(&slot->mutex);
	copy = *slot;
	SpinLockRelease(&slot->mutex);
	return copy;
}

/* A commit that begins after this has a revision above all that were read */
static List *
unseen_open_commits(Snapshot snapshot, bool complete)
{
	ClockTime	now = clock_now();
	List	   *commits = NIL;

	for (int i = 0; i < MaxBackends && any_is_open(); i++)
	{
		CommitSlot	slot;

		if (!shared->slots[i].is_open || &shared->slots[i] == own_slot)
			continue;
		for (;;)
		{
			slot = copy_slot(&shared->slots[i]);
			if (!complete || !slot.is_open || slot.database != MyDatabaseId ||
				slot.applied_at != CLOCK_NEVER || slot.commit.began > now)
				break;
			open_commits_pause();
		}
		if (slot.is_open && slot.is_known && slot.database == MyDatabaseId &&
			XidInMVCCSnapshot(slot.xid, snapshot))
			commits = add_commit(commits, slot.commit);
	}
	return commits;
}

/* False if the ring no longer has the commit with this number */
static bool
recall_commit(uint64 number, EndedCommit *commit)
{
	bool		found;

	SpinLockAcquire(&ended->mutex);
	found = ended->count - number <= REMEMBERED_COMMITS;
	*commit = ended->commits[number % REMEMBERED_COMMITS];
	SpinLockRelease(&ended->mutex);
	return found;
}

static uint64
full_xmax_of(Snapshot snapshot)
{
	uint64		next = U64FromFullTransactionId(ReadNextFullTransactionId());

	return next - (uint32) ((TransactionId) next - snapshot->xmax);
}

List *
unseen_commits(bool complete)
{
	Snapshot	snapshot = GetTransactionSnapshot();
	List	   *commits = unseen_open_commits(snapshot, complete);
	uint64		xmax = full_xmax_of(snapshot);
	uint64		number;
	EndedCommit commit;

	SpinLockAcquire(&ended->mutex);
	number = ended->count;
	SpinLockRelease(&ended->mutex);
	for (; number > 0 && recall_commit(number - 1, &commit); number--)
	{
		/*
		 * it had ended before the snapshot was taken, as had all earlier ones
		 */
		if (commit.next_xid < xmax)
			return commits;
		if (commit.database == MyDatabaseId &&
			XidInMVCCSnapshot(commit.xid, snapshot))
			commits = add_commit(commits, commit.commit);
	}
	if (number > 0 && complete)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errreason("keys_changed"),
				 errmsg("could not serialize access due to concurrent update of rows and keys"),
				 errdetail("More than %d transactions have changed both since the snapshot was taken.",
						   REMEMBERED_COMMITS),
				 errhint("Run the transaction again, and let it read a key and a table at its start.")));
	return commits;
}
