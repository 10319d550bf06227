/*-------------------------------------------------------------------------
 *
 * logins_worker.c
 *	  The worker that updates the roles, and when it runs.
 *
 * The raft worker must not wait for locks on catalogs.  So it starts a worker
 * when the logins have changed, and after each of its own starts.  If that does
 * not bring all roles in line, it starts a few more, after growing pauses.
 * Then it waits for a new reason, and the diagnosis tells the operator.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "tcop/tcopprot.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "member/process/workers.h"
#include "member/world/world.h"
#include "member/logins/logins.h"
#include "member/logins/logins_file.h"
#include "member/logins/logins_offer.h"
#include "member/logins/logins_settings.h"
#include "member/logins/logins_worker.h"

#define MAX_ATTEMPTS		5

/* The attempts that have one reason */
typedef struct Attempts
{
	uint64		logins_index;
	uint32		rechecks;
	uint32		format;			/* a higher one may take more offers */
	uint32		offers;			/* see logins_offer_reason() */
	uint64		leader;			/* at the last one; 0: none */
	int			count;
	uint32		run;			/* number of the last one */
	ClockTime	next_at;
} Attempts;

static BackgroundWorkerHandle *handle = NULL;

static LoginsState
get_state(void)
{
	LoginsState state;

	SpinLockAcquire(&member_shared->mutex);
	state = member_shared->logins;
	SpinLockRelease(&member_shared->mutex);
	return state;
}

void
logins_note_start(const Quorum__StoreMeta *meta)
{
	SpinLockAcquire(&member_shared->mutex);
	member_shared->first_logins_index = meta->logins_index;
	SpinLockRelease(&member_shared->mutex);
}

bool
logins_unchanged_since_start(const Quorum__StoreMeta *meta)
{
	uint64		first;

	SpinLockAcquire(&member_shared->mutex);
	first = member_shared->first_logins_index;
	SpinLockRelease(&member_shared->mutex);
	return first == meta->logins_index;
}

void
logins_recheck(void)
{
	SpinLockAcquire(&member_shared->mutex);
	member_shared->logins.rechecks++;
	SpinLockRelease(&member_shared->mutex);
}

bool
logins_given_up(void)
{
	return get_state().given_up;
}

void
member_logins_main(Datum arg)
{
	bool		complete;

	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	worker_connect();
	FAULT_POINT("logins");
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	complete = !logins_are_followed() || logins_apply();
	PopActiveSnapshot();
	CommitTransactionCommand();

	/* until that commit, sessions could begin as before */
	StartTransactionCommand();
	logins_shut_out();
	CommitTransactionCommand();

	/* apart, because this needs a quorum */
	StartTransactionCommand();
	logins_offer_certificates();
	logins_offer_prefixes();
	logins_settings_offer();
	CommitTransactionCommand();

	if (complete)
	{
		SpinLockAcquire(&member_shared->mutex);
		member_shared->logins.done = DatumGetUInt32(arg);
		member_shared->logins.given_up = false;
		SpinLockRelease(&member_shared->mutex);
	}
	proc_exit(0);
}

static bool
is_running(void)
{
	pid_t		pid;

	if (handle != NULL && GetBackgroundWorkerPid(handle, &pid) == BGWH_STOPPED)
	{
		pfree(handle);
		handle = NULL;
	}
	return handle != NULL;
}

static bool
start_worker(uint32 run)
{
	static ClockTime logged_at = 0;
	BackgroundWorker task = worker_describe("pg_quorum logins",
											"member_logins_main");
	MemoryContext old_context;
	bool		started;

	task.bgw_main_arg = UInt32GetDatum(run);
	old_context = MemoryContextSwitchTo(TopMemoryContext);
	started = RegisterDynamicBackgroundWorker(&task, &handle);
	MemoryContextSwitchTo(old_context);
	if (!started && worker_may_log(&logged_at))
		ereport(LOG,
				(errmsg("could not start a worker to update the roles"),
				 errhint("Set max_worker_processes higher.")));
	return started;
}

static void
give_up(void)
{
	SpinLockAcquire(&member_shared->mutex);
	member_shared->logins.given_up = true;
	SpinLockRelease(&member_shared->mutex);
	ereport(WARNING,
			(errmsg("could not update the roles in %d attempts", MAX_ATTEMPTS),
			 errhint("Remove the cause, and call quorum.apply_logins().")));
}

void
logins_tick(void)
{
	static Attempts attempts;
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	uint64		leader = member_shared->status.leader_id;
	uint32		offers = logins_offer_reason(meta);
	LoginsState state;

	if (!logins_are_known(meta) || is_running())
		return;
	state = get_state();
	if (attempts.logins_index != meta->logins_index ||
		attempts.rechecks != state.rechecks ||
		attempts.format != meta->format || attempts.offers != offers)
		attempts = (Attempts) {.logins_index = meta->logins_index,
		.rechecks = state.rechecks, .format = meta->format, .offers = offers};
	else if (attempts.count > 0 && attempts.run == state.done)
		return;
	else if (attempts.leader == 0 && leader != 0)
		attempts.count = 0;		/* they may have failed for want of a quorum */

	if (meta->logins_index == 0 && offers == 0 && !logins_file_exists())
	{
		/* there is nothing to follow or to forget, which counts as done */
		attempts.count = 1;
		attempts.run = state.done;
		return;
	}
	if (attempts.count == MAX_ATTEMPTS)
	{
		if (!state.given_up)
			give_up();
		return;
	}
	if (clock_now() < attempts.next_at)
		return;
	/* a number that no worker of an earlier raft worker has */
	attempts.run = (uint32) world_random_number() | 1;
	if (!start_worker(attempts.run))
		return;
	attempts.leader = leader;
	attempts.next_at = clock_plus_ms(clock_now(), RECHECK_MS << attempts.count);
	attempts.count++;
}
