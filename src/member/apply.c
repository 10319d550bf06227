/*-------------------------------------------------------------------------
 *
 * apply.c
 *	  Applying committed entries to the store, and trimming the log.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/apply.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "fault.h"
#include "member/apply.h"
#include "member/entries.h"
#include "member/leases/keywait.h"
#include "member/leases/lessor.h"
#include "member/leases/released.h"
#include "member/machine.h"
#include "member/membership/catchup.h"
#include "member/membership/membership.h"
#include "member/publish.h"
#include "member/ready.h"
#include "member/requests/generation.h"
#include "member/requests/queue.h"
#include "member/requests/requests.h"
#include "member/shared/stats.h"
#include "settings/settings.h"
#include "store/pbmem.h"

/* Limits for one batch, and so for one call of apply_run() */
#define APPLY_MAX_ENTRIES		512
#define APPLY_MAX_BYTES			((Size) 4 * 1024 * 1024)

/* For slow followers the log may keep this many times catchup_entries */
#define TRIM_FOLLOWER_FACTOR	20

/*
 * Limits in bytes for the entries that the log keeps behind the applied index,
 * and for those kept for slow followers.  With MAX_UNAPPLIED_BYTES (boot.c) in
 * addition, the log stays below the 32 GB that it can hold.
 */
#define TRIM_BYTES				(UINT64CONST(4) << 30)
#define TRIM_FOLLOWER_BYTES		(UINT64CONST(8) << 30)
/* Remove entries at the latest when there are so many bytes to remove */
#define TRIM_STEP_BYTES			(UINT64CONST(256) << 20)

/*
 * Callback of the store: keep communicating while a long command is applied.
 */
static void
apply_poll(void *arg)
{
	machine_service();
}

/*
 * Count an applied batch in the statistics.
 */
static void
note_apply(uint64 entries, ClockTime start)
{
	int64		usec = clock_now() - start;

	stats_add(STAT_APPLIES, entries);
	stats_add(STAT_APPLY_USEC, usec);
	stats_observe(HISTOGRAM_APPLY, usec);
	if (usec > STATS_SLOW_APPLY_MS * 1000)
		stats_add(STAT_SLOW_APPLIES, 1);
}

/*
 * apply_run() -- apply a limited number of committed entries, and answer the
 * clients that wait for them.  In a turn.
 *
 * The results are noted in shared memory before the batch is committed.  So if
 * this worker fails after that, the next one can answer the clients.
 */
void
apply_run(void)
{
	uint64		hi = Min(worker->apply_to, worker->applied + APPLY_MAX_ENTRIES);
	uint64		index = worker->applied + 1;
	uint64		term = worker->applied_term;
	uint64	   *answers;		/* numbers of the requests to be answered */
	int			nanswers = 0;
	MemoryContext results;
	Size		bytes = 0;			/* of entries and answers */
	bool		configured = false;
	ClockTime	start;
	int			i;

	if (index > hi)
		return;

	start = clock_now();
	answers = palloc(sizeof(uint64) * (hi - index + 1));
	results = AllocSetContextCreate(worker->turn, "quorum results",
									ALLOCSET_DEFAULT_SIZES);
	lessor_apply_begins();
	store_begin(worker->store, worker->tree_rel, apply_poll, NULL);
	while (index <= hi && bytes < APPLY_MAX_BYTES)
	{
		const LogEntry *entry = entries_get(index);
		LogEntry   *read = NULL;
		int			count = 1;

		if (entry == NULL)
		{
			count = logring_read(worker->log_rel, index, hi, APPLY_MAX_BYTES,
								 &read);
			if (count == 0)
				elog(ERROR, "log entry " UINT64_FORMAT " is missing", index);
			entry = read;
		}
		for (i = 0; i < count && bytes < APPLY_MAX_BYTES; i++, index++)
		{
			Quorum__Command *command = NULL;
			Quorum__Result *result = NULL;
			MemoryContext old;
			StoreError	error;
			bool		mine;
			bool		wanted;

			term = entry[i].term;
			bytes += entry[i].size;
			if (entry[i].size > 0)
			{
				command =
					(Quorum__Command *) pb_unpack(&quorum__command__descriptor,
												  entry[i].data, entry[i].size);
				if (command == NULL)
					ereport(ERROR,
							(errcode(ERRCODE_DATA_CORRUPTED),
							 errmsg("could not decode log entry " UINT64_FORMAT,
									index)));
			}
			if (entry[i].type == RAFT_ENTRY_CONF)
			{
				membership_apply(index, term, command);
				configured = true;
				continue;
			}
			mine = command != NULL && command->origin == member_shared->run_id;
			if (command != NULL && !mine)
				/* a client of another member waits for it */
				ready_release_held();
			wanted = mine && requests_result_wanted(command->request);
			old = MemoryContextSwitchTo(results);
			error = store_apply(worker->store, index, term, command, wanted,
								wanted ? &result : NULL);
			MemoryContextSwitchTo(old);
			lessor_applied(command, error);
			released_applied(command, error);
			generation_applied(command);
			if (result != NULL && result->n_deferred > 0)
				result->deferred_generation = store_generation(worker->tree_rel);
			if (mine)
			{
				bytes += requests_note_result(command->request, index, result);
				answers[nanswers++] = command->request;
				MemoryContextReset(results);
			}
		}
	}
	FAULT_POINT("applied");
	/* not flushed: after a crash the entries are applied again from the log */
	(void) store_commit(worker->store);
	FAULT_POINT("committed");
	note_apply(index - 1 - worker->applied, start);
	worker->applied = index - 1;
	lessor_committed();
	publish_applied();

	publish_revision(store_meta(worker->store)->revision,
					 store_take_changed_groups(worker->store));
	keywait_signal();
	FAULT_POINT("published");
	for (i = 0; i < nanswers; i++)
	{
		requests_answer(answers[i]);
		FAULT_POINT("answered");
	}
	/* a command in the queue may have waited for one of these, or this term */
	if ((nanswers > 0 || term > worker->applied_term) && !queue_is_empty())
		worker_again();
	if (term > worker->applied_term)
	{
		worker->applied_term = term;
		requests_lost_before(term);
	}
	ready_require(raft_applied(worker->raft, worker->applied));
	if (configured)
		worker->peers_changed = true;
}

/*
 * log_trim() -- remove old entries from the head of the log.
 *
 * catchup_entries behind the applied index are kept, and also, up to
 * TRIM_FOLLOWER_FACTOR times as many, the entries that active followers still
 * need.  Both are limited by bytes, too.
 */
void
log_trim(void)
{
	uint64		keep = setting_catchup_entries;
	uint64		upto;
	struct raft_status status;

	raft_status(worker->raft, &status);
	if (status.first == 0)
		return;
	upto = Max(worker->applied > keep ? worker->applied - keep : 0,
			   raft_tail_start(worker->raft, worker->applied, TRIM_BYTES));

	if (status.role == RAFT_LEADER)
	{
		struct raft_peer_status peers[RAFT_MAX_PEERS];
		size_t		n = raft_peers(worker->raft, peers, RAFT_MAX_PEERS);
		uint64		slack = keep * TRIM_FOLLOWER_FACTOR;
		uint64		least = worker->applied > slack ? worker->applied - slack :
			0;
		size_t		i;

		least = Max(least, raft_tail_start(worker->raft, worker->applied,
										   TRIM_FOLLOWER_BYTES));
		for (i = 0; i < n; i++)
			if (peers[i].recent_active && peers[i].state == RAFT_REPLICATE &&
				peers[i].id != status.id)
				upto = Min(upto, Max(peers[i].match, least));
	}
	upto = Min(upto, catchup_keeps_from() - 1);
	upto = Min(upto, status.durable);

	/* in steps, since each removal writes a WAL record */
	if (upto < status.first ||
		(upto < status.first + Max(keep / 4, 16) &&
		 raft_tail_start(worker->raft, upto, TRIM_STEP_BYTES) < status.first))
		return;
	if (raft_compact(worker->raft, upto) != RAFT_OK)
		return;
	(void) logring_truncate_head(worker->log_rel, worker->ring, upto);
}
