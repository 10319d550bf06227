/*-------------------------------------------------------------------------
 *
 * boot.c
 *	  Creating the consensus core from the stored log and state.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/boot.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "member/shmem/damage.h"
#include "member/shmem/open_store.h"
#include "member/worker/boot.h"
#include "member/worker/entries.h"
#include "member/links/codec.h"
#include "member/requests/slots.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "member/logins/logins_worker.h"
#include "store/read/meta.h"
#include "util/progress.h"
#include "settings/settings.h"

/*
 * The log cannot be trimmed beyond the applied index.  With this limit, and
 * those of upkeep/trim.c, it does not reach its maximum size of 32 GB.
 */
#define MAX_UNAPPLIED_BYTES		(UINT64CONST(8) << 30)

/* The core takes the entries of a run to be of one size, and trims by that */
#define RUN_BYTES				(UINT64CONST(1) << 20)

/* A file does not grow beyond this while it is formatted */
#define FORMATTED_BLOCKS		16

/* What the core needs to know about the stored log */
typedef struct BootLog
{
	struct raft_run *runs;
	size_t		n_runs;
	uint64		count;			/* of entries */
	raft_index *conf;
	size_t		n_conf;
	uint64		configured;		/* the stored configuration is that of the
								 * entries up to here */
} BootLog;

static bool
boot_visit(const LogEntry *entry, void *arg)
{
	BootLog    *boot = arg;
	struct raft_run *run = boot->n_runs > 0 ? &boot->runs[boot->n_runs - 1] :
		NULL;

	progress_note();
	if (run == NULL || run->term != entry->term || run->bytes >= RUN_BYTES)
	{
		boot->runs = boot->runs == NULL ? palloc(sizeof(*run)) :
			repalloc(boot->runs, (boot->n_runs + 1) * sizeof(*run));
		run = &boot->runs[boot->n_runs++];
		memset(run, 0, sizeof(*run));
		run->first = entry->index;
		run->term = entry->term;
	}
	boot->count++;
	run->count++;
	run->bytes += entry->size;
	if (entry->type == RAFT_ENTRY_CONF && entry->index > boot->configured)
	{
		boot->conf = boot->conf == NULL ? palloc(sizeof(raft_index)) :
			repalloc(boot->conf, (boot->n_conf + 1) * sizeof(raft_index));
		boot->conf[boot->n_conf++] = entry->index;
	}
	return true;
}

/* A tick of the core is one heartbeat interval */
static uint32
election_ticks(void)
{
	return setting_election_timeout / setting_heartbeat_interval;
}

static uint32
snapshot_ticks(void)
{
	uint32		follower_wait = FOLLOWER_WAIT_MS / setting_heartbeat_interval;

	return Max(follower_wait, 10 * election_ticks());
}

static void
configure(struct raft_config *cfg)
{
	raft_config_default(cfg);
	cfg->id = worker->meta.member_id;
	cfg->seed = worker->nonce;
	cfg->heartbeat_tick = 1;
	cfg->election_tick = election_ticks();
	cfg->snapshot_tick = snapshot_ticks();
	cfg->forward_proposals = false;
	cfg->snapshot_at_applied = true;
	cfg->apply_unstable = true; /* the log comes first in the same WAL */
	cfg->max_inflight_bytes = entries_window();
	cfg->max_unapplied_bytes = MAX_UNAPPLIED_BYTES;

	/*
	 * Clients' requests are checked where they are made, on any member.  The
	 * leader must accept what that member's settings allow.
	 */
	cfg->max_entry_bytes = COMMAND_BYTES_OVERHEAD + SETTING_REQUEST_BYTES_MAX;
}

/*
 * boot_change_timeouts() -- give the consensus core the present settings of
 * the timeouts.  A leader stays in office.
 */
void
boot_change_timeouts(void)
{
	if (raft_change_timeouts(worker->raft, election_ticks(),
							 snapshot_ticks()) != RAFT_OK)
		elog(ERROR, "could not change the timeouts of the consensus core");
}

/* A StorageReader.  The tree is formatted first, the log before any entry. */
static void
require_formatted(Relation rel, void *arg)
{
	Relation	tree = worker->tree_rel;
	bool		was_formatted;

	if (rel == tree ? tree_is_formatted(rel) : logring_is_formatted(rel))
		return;
	if (RelationGetNumberOfBlocks(rel) > FORMATTED_BLOCKS)
		was_formatted = true;
	else if (rel == tree)
		was_formatted = RelationGetNumberOfBlocks(worker->log_rel) > 0;
	else
		was_formatted = store_is_formatted(tree) &&
			store_read_meta(tree)->applied_index > 1;
	if (was_formatted)
		ereport(ERROR,
				(errdamage_at(rel, 0, DAMAGE_CONTENTS),
				 errmsg("relation \"%s\" has lost its first page",
						RelationGetRelationName(rel))));
}

/*
 * boot_examine() -- find out what damage has left of the relations.  Without a
 * first page they look like new ones, and must not be formatted again.
 */
void
boot_examine(void)
{
	if (!damage_is_noted())
	{
		require_formatted(worker->tree_rel, NULL);
		require_formatted(worker->log_rel, NULL);
		return;
	}
	worker->store_lost = !member_store_is_readable(worker->tree_rel) ||
		storage_try(worker->tree_rel, require_formatted, NULL) != NULL;
	worker->log_lost =
		storage_try(worker->log_rel, require_formatted, NULL) != NULL;
	if (worker->store_lost || worker->log_lost)
		damage_set_handicap(HANDICAP_STOPPED);
	worker->handicap = damage_get().handicap;
}

/*
 * boot_empty_core() -- create a consensus core that knows nothing, and leave
 * the log and the store closed.  For an instance that asks to join while it
 * keeps its old data (membership/joining.c), and one that is too damaged.
 */
void
boot_empty_core(void)
{
	struct raft_config cfg;
	struct raft_boot boot;

	memset(&boot, 0, sizeof(boot));
	configure(&cfg);
	if (raft_new(&cfg, &boot, NULL, &worker->raft) != RAFT_OK)
		elog(ERROR, "could not start the consensus core");
	worker->role = MEMBER_FOLLOWER;
}

/*
 * boot_core() -- open the log and the store, and create the consensus core
 * from them.  In a turn.
 *
 * Returns whether this member is the only voter.
 */
bool
boot_core(void)
{
	struct raft_config cfg;
	struct raft_boot boot;
	BootLog		log;
	LogBounds	bounds;
	const Quorum__StoreMeta *meta;
	enum raft_boot_fault fault;
	MemoryContext old;

	old = MemoryContextSwitchTo(worker->context);
	worker->ring = logring_open(worker->log_rel);
	worker->store = store_open(worker->tree_rel);
	store_on_compaction(worker->store, history_needed);
	MemoryContextSwitchTo(old);
	tree_discard_incoming(worker->tree_rel);
	meta = store_meta(worker->store);
	logins_note_start(meta);
	worker->start_revision = meta->revision;

	/* the damage may be in entries that this member does not need any more */
	if (worker->handicap != HANDICAP_NONE && damage_get().in_log)
		(void) logring_truncate_head(worker->log_rel, worker->ring,
									 meta->applied_index);
	logring_bounds(worker->ring, &bounds);

	memset(&log, 0, sizeof(log));
	log.configured = Max(meta->applied_index, meta->configuration_index);
	if (bounds.last_index >= bounds.first_index)
		logring_visit(worker->log_rel, bounds.first_index, bounds.last_index,
					  boot_visit, &log);
	if (log.count != bounds.last_index - bounds.base_index)
		ereport(ERROR,
				(errdamage(worker->log_rel),
				 errmsg("log entry " UINT64_FORMAT " is missing",
						bounds.first_index + log.count)));

	memset(&boot, 0, sizeof(boot));
	boot.term = worker->meta.term;
	boot.vote = worker->meta.vote;
	boot.applied = meta->applied_index;
	boot.commit = boot.applied;
	boot.base_index = bounds.base_index;
	boot.base_term = bounds.base_term;
	if (!decode_configuration(meta->configuration, &boot.conf))
		ereport(ERROR,
				(errdamage(NULL),
				 errmsg("stored configuration has too many members")));
	boot.runs = log.runs;
	boot.n_runs = log.n_runs;
	boot.conf_entries = log.conf;
	boot.n_conf_entries = log.n_conf;

	configure(&cfg);
	fault = raft_boot_check(&cfg, &boot);
	if (fault != RAFT_BOOT_OK)
		ereport(ERROR,
				(errdamage(worker->log_rel),
				 errmsg("log and store do not fit together"),
				 errdetail("Boot check %d failed: applied " UINT64_FORMAT ", log " UINT64_FORMAT " to " UINT64_FORMAT ", commit " UINT64_FORMAT ", term " UINT64_FORMAT ".",
						   (int) fault, boot.applied, bounds.first_index,
						   bounds.last_index, boot.commit, boot.term)));
	if (raft_new(&cfg, &boot, NULL, &worker->raft) != RAFT_OK)
		elog(ERROR, "could not start the consensus core");

	worker->applied = worker->apply_to = boot.applied;
	worker->applied_term = meta->applied_term;
	worker->role = MEMBER_FOLLOWER;
	return boot.conf.n_voters == 1 && boot.conf.voters[0] == cfg.id;
}
