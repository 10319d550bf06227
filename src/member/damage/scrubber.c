/*-------------------------------------------------------------------------
 *
 * scrubber.c
 *	  The scrubber, a worker that looks for damage on the disk.
 *
 * The raft worker starts one for each job, so that it takes a place among the
 * background workers only for a moment.
 *
 * Every pg_quorum.scrub_interval, a *round* reads the next part of store and
 * log.  A member at rest writes nothing, so the position is not saved.  The
 * number of the first round follows from the time of day instead: after a
 * restart, the scrubber goes on about where it would have been.
 *
 * A *pass* reads everything, and faster: when another member is damaged and
 * wants a copy, and to see whether this member's own damage is still there.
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

#define ROUND_PORTIONS		(16 * 1024 * 1024 / (SCRUB_BLOCKS * BLCKSZ))

/* The pause after each portion of a round, and of a whole pass */
#define ROUND_PAUSE_MS		20
#define PASS_PAUSE_MS		2

/* The pause before a pass is repeated.  It doubles, so many times at most. */
#define REPEAT_PASS_MS		10000
#define MAX_DOUBLINGS		10

typedef struct Job
{
	bool		whole;			/* a pass; else a round */
	uint64		round;			/* its number */
	uint64		verifies;		/* see repair_to_verify() */
} Job;

/* The portions of the store are numbered first, then those of the log */
typedef struct Scan
{
	Job			job;
	Relation	log;
	uint32		of_tree;
	uint32		total;			/* 0 before the first step */
	uint32		next;
	uint32		left;
} Scan;

typedef struct Schedule
{
	BackgroundWorkerHandle *handle;
	ClockTime	looked_at;
	ClockTime	logged_at;
	uint64		round;			/* the last one; 0: none yet */
	ClockTime	round_at;
	uint64		occasion;		/* of the passes */
	int			passes;
	ClockTime	pass_at;		/* when the next one is due */
} Schedule;

/* ---------- the raft worker ---------- */

static bool
plan_pass(Schedule *s, Job *job, ClockTime now)
{
	DamageNote	note = damage_get();
	uint64		occasion;

	if (note.found_at != 0)
		occasion = note.kind != DAMAGE_CONTENTS ? (uint64) note.found_at : 0;
	else
		occasion = job->verifies = repair_to_verify();
	if (occasion == 0 || occasion == note.verified)
		return false;
	if (occasion != s->occasion)
	{
		s->occasion = occasion;
		s->passes = 0;
		s->pass_at = clock_plus_ms(now, note.found_at ? REPEAT_PASS_MS : 0);
	}
	if (now < s->pass_at)
		return false;
	s->pass_at = clock_plus_ms(now, REPEAT_PASS_MS << s->passes);
	s->passes = Min(s->passes + 1, MAX_DOUBLINGS);
	job->whole = true;
	return true;
}

static bool
plan_round(Schedule *s, Job *job, ClockTime now)
{
	int64		wait_ms = setting_scrub_interval * INT64CONST(1000);

	if (s->round == 0)
		wait_ms = Min(wait_ms, RESTART_SETBACK_MS);
	if (s->round_at == 0)
		s->round_at = now;
	if (setting_scrub_interval == 0 || damage_is_noted() ||
		!clock_exceeds(s->round_at, now, wait_ms))
		return false;
	if (s->round == 0)
		s->round = (uint64) GetCurrentTimestamp() / USECS_PER_SEC /
			setting_scrub_interval;
	s->round_at = now;
	job->round = ++s->round;
	return true;
}

void
scrubber_launch(void)
{
	static Schedule s;
	ClockTime	now = clock_now();
	BackgroundWorker task;
	MemoryContext old;
	Job			job = {0};
	pid_t		pid;

	if (!clock_exceeds(s.looked_at, now, RETRY_MS) || worker->leaving ||
		(worker->phase != PHASE_RUNNING && worker->cause != CAUSE_DAMAGED))
		return;
	s.looked_at = now;
	if (s.handle != NULL)
	{
		if (GetBackgroundWorkerPid(s.handle, &pid) != BGWH_STOPPED)
			return;
		pfree(s.handle);
		s.handle = NULL;
	}
	if (!plan_pass(&s, &job, now) && !plan_round(&s, &job, now))
		return;

	task = worker_describe("pg_quorum scrubber", "member_scrubber_main");
	memcpy(task.bgw_extra, &job, sizeof(job));
	old = MemoryContextSwitchTo(TopMemoryContext);
	if (!RegisterDynamicBackgroundWorker(&task, &s.handle) &&
		worker_may_log(&s.logged_at))
		ereport(LOG,
				(errmsg("could not start a worker to verify the member's pages"),
				 errhint("Set max_worker_processes higher.")));
	MemoryContextSwitchTo(old);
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
 * The rounds of a cycle are a power of two, so that the place of a round hardly
 * moves when the files grow.
 */
static void
begin_scan(Relation tree, Scan *scan)
{
	uint64		rounds;
	uint64		round;

	scan->of_tree = scrub_portions(tree, STORAGE_TREE);
	scan->total = scan->of_tree + scrub_portions(scan->log, STORAGE_LOG);
	rounds = scan->job.whole ? 1 :
		pg_nextpower2_32((scan->total - 1) / ROUND_PORTIONS + 1);
	round = scan->job.round % rounds;
	scan->next = round * scan->total / rounds;
	scan->left = (round + 1) * scan->total / rounds - scan->next;
	check_end_of_log(tree, scan->log);
}

/* A StorageReader */
static void
read_next(Relation tree, void *arg)
{
	Scan	   *scan = arg;

	if (scan->total == 0)
		begin_scan(tree, scan);
	if (scan->next < scan->of_tree)
		scrub_portion(tree, STORAGE_TREE, scan->next);
	else
		scrub_portion(scan->log, STORAGE_LOG, scan->next - scan->of_tree);
	scan->next++;
	scan->left--;
}

/* Returns false if there is damage, or the relations are locked or gone */
static bool
run_step(Scan *scan)
{
	bool		is_news = !damage_is_noted();
	const char *damage = NULL;
	Relation	tree;

	StartTransactionCommand();
	tree = storage_open(STORAGE_TREE, AccessShareLock, true);
	scan->log = tree != NULL ?
		storage_open(STORAGE_LOG, AccessShareLock, true) : NULL;
	if (scan->log != NULL)
	{
		damage = storage_try(tree, read_next, scan);
		relation_close(scan->log, AccessShareLock);
	}
	if (tree != NULL)
		relation_close(tree, AccessShareLock);
	if (damage != NULL && is_news)
		ereport(LOG, (errmsg("scrubber has found damage: %s", damage)));
	CommitTransactionCommand();
	return scan->log != NULL && damage == NULL;
}

void
member_scrubber_main(Datum arg)
{
	DamageNote	before = damage_get();
	Scan		scan = {0};

	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	BackgroundWorkerUnblockSignals();
	worker_connect();
	memcpy(&scan.job, MyBgworkerEntry->bgw_extra, sizeof(Job));
	do
	{
		(void) WaitLatch(NULL, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 scan.job.whole ? PASS_PAUSE_MS : ROUND_PAUSE_MS,
						 PG_WAIT_EXTENSION);
		if (ShutdownRequestPending || !run_step(&scan))
			proc_exit(0);
	} while (scan.left > 0);

	if (scan.job.whole && scan.job.verifies != 0)
		damage_note_verified(scan.job.verifies);
	else if (scan.job.whole)
		damage_note_sound(&before, false);
	proc_exit(0);
}
