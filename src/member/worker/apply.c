/*-------------------------------------------------------------------------
 *
 * apply.c
 *	  Applying committed entries to the store.
 *
 * Entries are applied in batches.  A batch runs as a coroutine, which pauses
 * where the store polls, if it has worked for a step's time.  The next turn
 * continues it.  Meanwhile the batch is half applied (worker->applying), and:
 *
 * - Anybody may read what the store has published, through the relation or
 *   store_meta().  Nobody else may change the tree.
 * - The relations stay open, and each turn gets the same.
 * - The member is not suspended, and the core and the store stay.  Whatever
 *   ends them calls apply_finish() first.
 *
 * A configuration entry is a batch of its own, which never pauses.  So in each
 * turn the core and the store agree on the members.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/apply.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "util/coroutine.h"
#include "util/fault.h"
#include "member/worker/apply.h"
#include "member/worker/dispatch.h"
#include "member/worker/entries.h"
#include "member/worker/flush.h"
#include "member/leases/keywait.h"
#include "member/leases/lessor.h"
#include "member/leases/released.h"
#include "member/membership/membership.h"
#include "member/membership/new_cluster.h"
#include "member/membership/takeover.h"
#include "member/worker/publish.h"
#include "member/worker/ready.h"
#include "member/world/world.h"
#include "member/admission/admission.h"
#include "member/admission/in_flight.h"
#include "member/admission/neighbours.h"
#include "member/admission/space_check.h"
#include "member/requests/generation.h"
#include "member/requests/requests.h"
#include "member/shmem/stats.h"
#include "member/state/timeouts.h"
#include "member/volume/throttle.h"
#include "store/read/meta.h"
#include "util/progress.h"
#include "util/pbmem.h"

/* Limits for one batch */
#define APPLY_MAX_ENTRIES		512
#define APPLY_MAX_BYTES			((Size) 4 * 1024 * 1024)

typedef struct Apply
{
	Coroutine  *coroutine;		/* runs apply_batch() */
	ClockTime	step_ends;
	MemoryContext commands;		/* of the batch */
	MemoryContext results;

	/* the batch */
	ClockTime	began;
	bool		configures;		/* it is a configuration entry */
	int			nanswers;
	uint64		answers[APPLY_MAX_ENTRIES]; /* numbers of requests */
} Apply;

/* Reads as many entries as a batch may have */
typedef struct Reader
{
	MemoryContext context;
	uint64		index;			/* of the entry that was read last */
	uint64		last;
	Size		bytes;
	LogEntry   *from_log;		/* those that follow, if they were not cached */
	int			nfrom_log;
	LogEntry	entry;			/* without its data */
	Quorum__Command *command;	/* NULL for an empty entry */
} Reader;

static Reader
read_between(uint64 first, uint64 last, MemoryContext context)
{
	return (Reader) {.context = context, .index = first - 1,
	.last = Min(last, first - 1 + APPLY_MAX_ENTRIES)};
}

static bool
read_next(Reader *reader)
{
	const LogEntry *entry;
	MemoryContext old;

	if (reader->index >= reader->last || reader->bytes >= APPLY_MAX_BYTES)
		return false;
	old = MemoryContextSwitchTo(reader->context);
	reader->index++;
	if (reader->nfrom_log > 0 || (entry = entries_get(reader->index)) == NULL)
	{
		if (reader->nfrom_log == 0)
			reader->nfrom_log = logring_read(worker->log_rel, reader->index,
											 reader->last, APPLY_MAX_BYTES,
											 &reader->from_log);
		if (reader->nfrom_log-- == 0)
			ereport(ERROR,
					(errdamage(worker->log_rel),
					 errmsg("log entry " UINT64_FORMAT " is missing",
							reader->index)));
		entry = reader->from_log++;
	}
	reader->entry = *entry;
	reader->bytes += entry->size;
	reader->command = entry->size == 0 ? NULL : (Quorum__Command *)
		pb_unpack(&quorum__command__descriptor, entry->data, entry->size);
	if (entry->size > 0 && reader->command == NULL)
		ereport(ERROR,
				(errdamage(worker->log_rel),
				 errmsg("could not decode log entry " UINT64_FORMAT,
						reader->index)));
	MemoryContextSwitchTo(old);
	lessor_note(reader->index, reader->command);
	return true;
}

/* ---------- the coroutine ---------- */

/*
 * The store's poll function.  A test can hold a batch for any number of turns
 */
static void
pause_if_due(void *arg)
{
	Apply	   *apply = arg;

	progress_note();
	if (clock_now() >= apply->step_ends)
		coroutine_pause(apply->coroutine);
	while (apply->step_ends != CLOCK_NEVER && FAULT_WANTED("hold_apply"))
		coroutine_pause(apply->coroutine);
}

/*
 * The result is noted in shared memory before the batch is committed.  So if
 * this worker fails after that, the next one can answer the client.
 */
static void
apply_command(Apply *apply, Reader *reader)
{
	Quorum__Command *command = reader->command;
	bool		mine = command != NULL &&
		command->origin == member_shared->run_id;
	bool		wanted = mine && requests_result_wanted(command->request);
	Quorum__Result *result = NULL;
	StoreError	error;

	if (command != NULL && !mine)
		dispatch_hurry();		/* a client of another member waits for it */
	neighbours_note_applying(command);
	MemoryContextSwitchTo(apply->results);
	error = store_apply(worker->store, reader->index, reader->entry.term,
						command, wanted, wanted ? &result : NULL);
	MemoryContextSwitchTo(worker->turn);
	if (unlikely(reader->index == worker->meta.skip_index))
	{
		int64		revision = store_meta(worker->store)->revision;

		store_skip_revisions(worker->store,
							 new_cluster_revisions_to_skip(revision));
	}
	if (mine && error == STORE_OK &&
		command->op_case == QUORUM__COMMAND__OP_LEASE_GRANT)
		space_check_note_grant(command);
	released_applied(command, error);
	generation_applied(command);
	takeover_applied(command, error);
	if (result != NULL && result->n_deferred > 0)
		result->deferred_generation = store_generation(worker->tree_rel);
	if (mine)
	{
		reader->bytes += requests_note_result(command->request, reader->index,
											  result);
		apply->answers[apply->nanswers++] = command->request;
	}
	MemoryContextReset(apply->results);
}

/* What it allocates in the memory of the turn does not outlast a pause */
static void
apply_batch(void)
{
	Apply	   *apply = worker->apply;
	Reader		reader = read_between(worker->applied + 1, worker->apply_to,
									  apply->commands);

	apply->began = clock_now();
	apply->configures = false;
	apply->nanswers = 0;
	store_begin(worker->store, worker->tree_rel, pause_if_due, apply);
	while (read_next(&reader) && reader.entry.type != RAFT_ENTRY_CONF)
	{
		apply_command(apply, &reader);
		if (FAULT_WANTED("hold_apply"))
			store_poll(worker->store);
	}
	neighbours_note_applying(NULL);
	apply->configures = reader.entry.type == RAFT_ENTRY_CONF &&
		reader.index == worker->applied + 1;
	if (apply->configures)
		membership_apply(reader.index, reader.entry.term, reader.command);
	FAULT_POINT("applied");
	/* not flushed: after a crash the entries are applied again from the log */
	(void) store_commit(worker->store);
	FAULT_POINT("committed");
	MemoryContextReset(apply->commands);
}

/* ---------- steps ---------- */

Apply *
apply_create(void)
{
	Apply	   *apply = palloc0(sizeof(Apply));

	apply->coroutine = coroutine_create(apply_batch);
	apply->commands = AllocSetContextCreate(worker->context, "quorum commands",
											ALLOCSET_DEFAULT_SIZES);
	apply->results = AllocSetContextCreate(worker->context, "quorum results",
										   ALLOCSET_DEFAULT_SIZES);
	return apply;
}

/*
 * The store has published a batch: tell all who wait for it.
 */
static void
announce_batch(Apply *apply)
{
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	int64		usec = clock_now() - apply->began;
	uint64		term = meta->applied_term;
	StoreChanges changes = store_take_changes(worker->store);

	/*
	 * After a crash, only a leader can tell that an entry is committed.
	 * Without the cluster's secret, a member would believe no dismissal, and
	 * a recovery from it would not know the cluster that it leaves.
	 */
	if (unlikely(worker->cluster_uid == 0) && meta->secret.len > 0 &&
		apply->configures)
		world_flush_all();
	if (changes.puts > 0)
		space_check_note_puts();
	stats_add(STAT_KEYS_PUT, changes.puts);
	stats_add(STAT_KEYS_DELETED, changes.deletions);
	stats_add(STAT_APPLIES, meta->applied_index - worker->applied);
	stats_add(STAT_APPLY_USEC, usec);
	stats_observe(HISTOGRAM_APPLY, usec);
	if (usec > STATS_SLOW_APPLY_MS * 1000)
		stats_add(STAT_SLOW_APPLIES, 1);
	Assert(meta->applied_index > worker->applied);
	neighbours_charge(usec);
	in_flight_applied(apply->answers, apply->nanswers,
					  meta->applied_index - worker->applied);
	worker->applied = meta->applied_index;
	lessor_applied();
	publish_applied();

	publish_revision(meta->revision, store_take_changed_groups(worker->store));
	keywait_signal();
	FAULT_POINT("published");
	for (int i = 0; i < apply->nanswers; i++)
	{
		requests_answer(apply->answers[i]);
		FAULT_POINT("answered");
	}
	/* a command in the queue may have waited for one of these, or this term */
	if ((apply->nanswers > 0 || term > worker->applied_term) &&
		(!queue_is_empty(QUEUE_TO_WORKER) || admission_has_waiting()))
		worker_again();
	/* takeover_run() may have waited for these entries */
	if (unlikely(worker->takeover != NULL))
		worker_again();
	if (term > worker->applied_term)
	{
		worker->applied_term = term;
		requests_lost_before(term);
	}
	ready_require(raft_applied(worker->raft, worker->applied));
	worker->peers_changed |= apply->configures;
}

static void
run_step(ClockTime ends)
{
	Assert(CurrentMemoryContext == worker->turn && worker->tree_rel != NULL);
	worker->apply->step_ends = ends;
	worker->applying = !coroutine_run(worker->apply->coroutine);
	Assert(!worker->applying || !worker->apply->configures);
	if (worker->applying)
		worker_again();
	else
		announce_batch(worker->apply);
}

/* Are there committed entries to apply, and has the WAL room for that? */
bool
apply_can_go_on(void)
{
	return worker->applied < worker->apply_to && throttle_may_write() &&
		(worker->applying || !flush_delays_apply());
}

/*
 * Do more committed entries wait than the volume can afford?  They cannot be
 * trimmed, and will take their space once more in the store.  A damaged member
 * applies nothing, but the others may need its log for a majority.
 */
static bool
is_behind(void)
{
	uint64		window = throttle_window();
	uint64		limit = Max(window, 2 * APPLY_MAX_BYTES);

	if (worker->applied >= worker->apply_to || !phase_takes_part() ||
		worker->handicap >= HANDICAP_NO_APPLY)
		return false;
	return raft_tail_start(worker->raft, worker->apply_to, limit) >
		worker->applied;
}

bool
apply_may_take_more(void)
{
	return throttle_may_take() && !is_behind();
}

/*
 * apply_run() -- begin or continue a batch of committed entries.  In a turn.
 *
 * If questions about leases wait for entries that are still not applied then,
 * the lessor gets to see these in advance.
 */
void
apply_run(void)
{
	uint64		first;
	uint64		last;

	if (apply_can_go_on())
		run_step(clock_now() + STEP_USEC);
	if (lessor_wants_entries(&first, &last))
	{
		Reader		reader = read_between(first, last, worker->turn);

		while (read_next(&reader))
			;
		worker_again();
	}
}

/*
 * apply_finish() -- complete a half applied batch, without any more pauses.
 */
void
apply_finish(void)
{
	if (worker->applying)
		run_step(CLOCK_NEVER);
}
