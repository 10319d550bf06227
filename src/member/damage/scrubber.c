/*-------------------------------------------------------------------------
 *
 * scrubber.c
 *	  The scrubber, a worker that looks for damage on the disk.
 *
 * The raft worker starts one for each job, so that it takes a place among the
 * background workers only for a moment.  There are two kinds of jobs.
 *
 * A *partial scan* reads the next part of store and log, once in each
 * pg_quorum.scrub_interval.  An idle member writes nothing, so the position is
 * not saved.  The number of the first scan follows from the time of day instead:
 * after a restart, the scrubber goes on about where it would have been.
 *
 * A *full scan* reads everything, and faster: when another member is damaged and
 * wants a copy, and to see whether this member's own damage is still there.
 *
 * Both read one portion of blocks (storage/scrub.h) in each transaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/damage/scrubber.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "port/pg_bitutils.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "member/damage/repair.h"
#include "member/damage/scrubber.h"
#include "storage/open.h"
#include "storage/scrub.h"
#include "store/read/meta.h"

/* A partial scan reads at most 16 MB */
#define PARTIAL_SCAN_PORTIONS	(16 * 1024 * 1024 / (SCRUB_BLOCKS * BLCKSZ))

/* The pause before each portion */
#define PARTIAL_SCAN_PAUSE_MS	20
#define FULL_SCAN_PAUSE_MS		2

/* The pause before a full scan is repeated.  It doubles, so many times at most. */
#define REPEAT_FULL_SCAN_MS		10000
#define MAX_DOUBLINGS			10

/* What the raft worker tells a scrubber to do */
typedef struct Job
{
	bool		is_full;
	uint64		partial_number; /* of a partial scan; it selects the part */
	uint64		peer_damage_id; /* of a full scan for the damage of others; 0:
								 * for this member's own */
} Job;

/* The portions of the store are numbered first, then those of the log */
typedef struct Scan
{
	Job			job;
	Relation	log;			/* open while a portion is read */
	uint32		tree_portions;
	uint32		total_portions; /* 0 before the first one is read */
	uint32		next_portion;
	uint32		portions_left;
} Scan;

/* What the raft worker remembers of its scrubbers */
typedef struct Schedule
{
	BackgroundWorkerHandle *handle; /* of the last one, until it has ended */
	ClockTime	checked_at;		/* whether a scan is due */
	ClockTime	logged_at;

	uint64		partial_number; /* of the last partial scan; 0: none yet */
	ClockTime	partial_began_at;

	uint64		damage_id;		/* of the damage that the full scans are for */
	int			doublings;		/* of the pause between them */
	ClockTime	full_due_at;
} Schedule;

/* ---------- the raft worker ---------- */

/* If a full scan is due, describe it in *job and return true */
static bool
plan_full_scan(Schedule *schedule, Job *job, ClockTime now)
{
	DamageNote	note = damage_get();
	bool		is_damaged = note.found_at != 0;
	uint64		damage_id;

	/* no scan can show that the pages fit together again */
	if (is_damaged && note.kind == DAMAGE_CONTENTS)
		return false;
	damage_id = is_damaged ? (uint64) note.found_at : repair_peer_damage_id();
	if (damage_id == 0 || damage_id == note.verified)
		return false;

	/* a damaged peer is waiting, but own damage has only just been seen */
	if (damage_id != schedule->damage_id)
	{
		schedule->damage_id = damage_id;
		schedule->doublings = 0;
		schedule->full_due_at =
			clock_plus_ms(now, is_damaged ? REPEAT_FULL_SCAN_MS : 0);
	}
	if (now < schedule->full_due_at)
		return false;
	schedule->full_due_at =
		clock_plus_ms(now, REPEAT_FULL_SCAN_MS << schedule->doublings);
	schedule->doublings = Min(schedule->doublings + 1, MAX_DOUBLINGS);
	job->is_full = true;
	job->peer_damage_id = is_damaged ? 0 : damage_id;
	return true;
}

/* The same for a partial scan */
static bool
plan_partial_scan(Schedule *schedule, Job *job, ClockTime now)
{
	bool		is_first = schedule->partial_number == 0;
	int64		wait_ms = setting_scrub_interval * INT64CONST(1000);

	/* else a member that is restarted often would never be scanned */
	if (is_first)
		wait_ms = Min(wait_ms, RESTART_SETBACK_MS);
	if (schedule->partial_began_at == 0)
		schedule->partial_began_at = now;
	if (setting_scrub_interval == 0 || damage_is_noted() ||
		!clock_exceeds(schedule->partial_began_at, now, wait_ms))
		return false;
	if (is_first)
		schedule->partial_number = (uint64) GetCurrentTimestamp() /
			USECS_PER_SEC / setting_scrub_interval;
	schedule->partial_number++;
	schedule->partial_began_at = now;
	job->partial_number = schedule->partial_number;
	return true;
}

static void
start_scrubber(Schedule *schedule, const Job *job)
{
	BackgroundWorker task = worker_describe("pg_quorum scrubber",
											"member_scrubber_main");
	MemoryContext old;
	bool		registered;

	StaticAssertStmt(sizeof(Job) <= BGW_EXTRALEN, "a job must fit bgw_extra");
	Assert(schedule->handle == NULL);
	memcpy(task.bgw_extra, job, sizeof(Job));
	old = MemoryContextSwitchTo(TopMemoryContext);
	registered = RegisterDynamicBackgroundWorker(&task, &schedule->handle);
	MemoryContextSwitchTo(old);
	if (!registered && worker_may_log(&schedule->logged_at))
		ereport(LOG,
				(errmsg("could not start a worker to verify the member's pages"),
				 errhint("Set max_worker_processes higher.")));
}

void
scrubber_launch(void)
{
	static Schedule schedule;
	ClockTime	now = clock_now();
	Job			job = {0};
	bool		is_due;

	if (!clock_exceeds(schedule.checked_at, now, RETRY_MS) || worker->leaving)
		return;
	if (worker->phase != PHASE_RUNNING && worker->cause != CAUSE_DAMAGED)
		return;
	schedule.checked_at = now;

	/* only one runs at a time */
	if (schedule.handle != NULL)
	{
		pid_t		pid;

		if (GetBackgroundWorkerPid(schedule.handle, &pid) != BGWH_STOPPED)
			return;
		pfree(schedule.handle);
		schedule.handle = NULL;
	}

	is_due = plan_full_scan(&schedule, &job, now);
	if (!is_due)
		is_due = plan_partial_scan(&schedule, &job, now);
	if (is_due)
		start_scrubber(&schedule, &job);
}

/* ---------- the scrubber ---------- */

/* No page shows that the log has lost its end, but the store may */
static void
check_end_of_log(Relation tree, Relation log)
{
	uint32		generation = tree_generation(tree);
	uint64		applied = store_read_meta(tree)->applied_index;
	LogBounds	bounds;

	logring_read_bounds(log, &bounds);
	if (bounds.last_index < applied && generation == tree_generation(tree))
		ereport(ERROR,
				(errdamage(log),
				 errmsg("the log lacks entries that the store has applied")));
}

/*
 * Choose the portions that the job reads.  The files are divided into a power of
 * two of parts, so that the place of a part hardly moves when they grow.
 */
static void
begin_scan(Relation tree, Scan *scan)
{
	uint32		total;
	uint64		nparts = 1;
	uint64		part;

	scan->tree_portions = scrub_portions(tree, STORAGE_TREE);
	total = scan->tree_portions + scrub_portions(scan->log, STORAGE_LOG);
	if (!scan->job.is_full)
		nparts = pg_nextpower2_32((total - 1) / PARTIAL_SCAN_PORTIONS + 1);
	part = scan->job.partial_number % nparts;
	scan->total_portions = total;
	scan->next_portion = part * total / nparts;
	scan->portions_left = (part + 1) * total / nparts - scan->next_portion;
	check_end_of_log(tree, scan->log);
}

/* A StorageReader */
static void
read_next_portion(Relation tree, void *arg)
{
	Scan	   *scan = arg;

	if (scan->total_portions == 0)
		begin_scan(tree, scan);
	if (scan->next_portion < scan->tree_portions)
		scrub_portion(tree, STORAGE_TREE, scan->next_portion);
	else
		scrub_portion(scan->log, STORAGE_LOG,
					  scan->next_portion - scan->tree_portions);
	scan->next_portion++;
	scan->portions_left--;
}

/*
 * Verify the next portion, in a transaction of its own.  Returns false if there
 * is damage, or the relations are locked or gone.
 */
static bool
verify_next_portion(Scan *scan)
{
	bool		was_noted = damage_is_noted();
	bool		is_sound = false;
	Relation	tree;

	StartTransactionCommand();
	tree = storage_open(STORAGE_TREE, AccessShareLock, true);
	if (tree != NULL)
		scan->log = storage_open(STORAGE_LOG, AccessShareLock, true);
	if (scan->log != NULL)
	{
		const char *damage = storage_try(tree, read_next_portion, scan);

		is_sound = damage == NULL;
		if (!is_sound && !was_noted)
			ereport(LOG, (errmsg("scrubber has found damage: %s", damage)));
		relation_close(scan->log, AccessShareLock);
		scan->log = NULL;
	}
	if (tree != NULL)
		relation_close(tree, AccessShareLock);
	CommitTransactionCommand();
	return is_sound;
}

void
member_scrubber_main(Datum arg)
{
	DamageNote	before = damage_get();
	Scan		scan = {0};
	long		pause_ms;

	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	BackgroundWorkerUnblockSignals();
	worker_connect();
	memcpy(&scan.job, MyBgworkerEntry->bgw_extra, sizeof(Job));
	pause_ms = scan.job.is_full ? FULL_SCAN_PAUSE_MS : PARTIAL_SCAN_PAUSE_MS;
	do
	{
		(void) WaitLatch(NULL, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, pause_ms,
						 PG_WAIT_EXTENSION);
		if (ShutdownRequestPending)
			proc_exit(0);
		if (!verify_next_portion(&scan))
			proc_exit(0);
	} while (scan.portions_left > 0);

	if (scan.job.peer_damage_id != 0)
		damage_note_verified(scan.job.peer_damage_id);
	else if (scan.job.is_full)
		damage_note_sound(&before, false);
	proc_exit(0);
}
