/*-------------------------------------------------------------------------
 *
 * lessor.c
 *	  The lessor: the leader expires leases, and records their remaining time.
 *
 * README.md has the rules.  lease_table.c keeps the leases with their times,
 * and lease_answer.c renews them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/lessor.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "member/reports/time_of_day.h"
#include "member/admission/window.h"
#include "member/leases/lease_table.h"
#include "member/leases/unchanged.h"
#include "member/reports/tenures.h"
#include "member/shmem/stats.h"
#include "member/state/timeouts.h"
#include "store/read/meta.h"
#include "util/pbmem.h"

#define CHECKPOINTS_PER_ENTRY	1000

/* A batch of revocations that are overdue may cost so many windows */
#define MAX_WINDOWS				8

static void
lessor_create(void)
{
	MemoryContext context = AllocSetContextCreate(worker->context,
												  "pg_quorum lessor",
												  ALLOCSET_DEFAULT_SIZES);

	worker->lessor = MemoryContextAllocZero(context, sizeof(Lessor));
	worker->lessor->context = context;
	worker->lessor->term = worker->meta.term;
	worker->lessor->ran_at = staleness_clock();
	worker->lessor->first_index = worker->applied + 1;
	tenures_begin(worker->lessor->first_index);
	lease_table_create();
	worker_again();				/* questions may have waited for it */
}

/*
 * lessor_stop() -- forget the times of all leases.  If this member still leads
 * at the next lessor_run(), it begins like a new leader.
 */
void
lessor_stop(void)
{
	if (worker->lessor == NULL)
		return;
	worker->lessor_term = worker->lessor->term;
	worker->lessor_index = worker->lessor->last_proposed;
	MemoryContextDelete(worker->lessor->context);
	worker->lessor = NULL;
}

/* The lease that has been in a state for the longest time; NULL if none is */
static Lease *
first_lease(LeaseState state)
{
	dlist_head *list = &worker->lessor->in_state[state];

	return dlist_is_empty(list) ? NULL : dlist_head_element(Lease, node, list);
}

/* The first leases that are due for a checkpoint */
static List *
idle_leases(void)
{
	List	   *leases = NIL;
	dlist_iter	iter;

	dlist_foreach(iter, &worker->lessor->in_state[LEASE_IDLE])
	{
		if (list_length(leases) == CHECKPOINTS_PER_ENTRY)
			break;
		leases = lappend(leases, dlist_container(Lease, node, iter.cur));
	}
	return leases;
}

/*
 * An entry in the log may extend a lease, and not be applied yet.  So each
 * command says what the lessor knew, and the store keeps later extensions.
 */
static struct raft_entry
make_entry(Quorum__Command *command)
{
	struct raft_entry entry = {.type = RAFT_ENTRY_NORMAL};
	size_t		size;

	command->internal = true;
	command->time = time_of_day_agreed();
	command->lease_index = worker->applied;
	entry.data = pb_pack(&command->base, &size);
	entry.size = size;
	return entry;
}

/*
 * lessor_checkpoint() -- propose to record the remaining time of leases, or
 * their full TTL.  Returns false if the core takes no entry now.
 */
bool
lessor_checkpoint(List *leases, bool full)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__LeaseCheckpointRequest request =
		ETCDSERVERPB__LEASE_CHECKPOINT_REQUEST__INIT;
	int			n = list_length(leases);
	Etcdserverpb__LeaseCheckpoint *items = palloc(n * sizeof(*items));
	struct raft_entry entry;
	raft_index	index;

	request.n_checkpoints = n;
	request.checkpoints = palloc(n * sizeof(void *));
	for (int i = 0; i < n; i++)
	{
		Lease	   *lease = list_nth(leases, i);
		int64		left = Max(lease->expiry - worker->lessor->now, 1);

		etcdserverpb__lease_checkpoint__init(&items[i]);
		items[i].id = lease->stored.id;
		items[i].remaining_ttl = full ? 0 : (left - 1) / USECS_PER_SEC + 1;
		request.checkpoints[i] = &items[i];
	}
	command.op_case = QUORUM__COMMAND__OP_LEASE_CHECKPOINT;
	command.lease_checkpoint = &request;
	entry = make_entry(&command);
	if (raft_propose(worker->raft, &entry, 1, &index) != RAFT_OK)
		return false;
	worker->lessor->last_proposed = index;

	/* a renewal that comes before this is applied must know of it */
	for (int i = 0; i < n; i++)
	{
		Lease	   *lease = list_nth(leases, i);

		lease->stored.remaining = items[i].remaining_ttl;
		lease->checkpointed = index;
		lease_set_state(lease, LEASE_HELD);
	}
	if (!full)
		worker->lessor->last_checkpoint = index;
	return true;
}

/*
 * A leader that was paused or cut off must not rely on its clock alone.  So a
 * read round confirms that it still led after a lease had expired.
 */
static void
confirm_expiry(Lessor *lessor)
{
	dlist_head *expired = &lessor->in_state[LEASE_EXPIRED];

	if (lessor->round.round != 0 && rounds_confirmed(&lessor->round))
	{
		lessor->confirmed = lessor->round_began;
		lessor->round.round = 0;
	}
	if (lessor->round.round != 0 || dlist_is_empty(expired))
		return;

	/* the list is only roughly in the order of expiry */
	if (dlist_head_element(Lease, node, expired)->expiry > lessor->confirmed ||
		dlist_tail_element(Lease, node, expired)->expiry > lessor->confirmed)
	{
		lessor->round = rounds_join();
		lessor->round_began = lessor->now;
	}
}

static Quorum__Command *
revocation_of(const Lease *lease)
{
	Quorum__Command *command = palloc(sizeof(Quorum__Command));

	quorum__command__init(command);
	command->author = lease->state == LEASE_GIVEN_UP ? "(end of session)" : "(expiry)";
	command->op_case = QUORUM__COMMAND__OP_LEASE_REVOKE;
	command->lease_revoke = palloc(sizeof(Etcdserverpb__LeaseRevokeRequest));
	etcdserverpb__lease_revoke_request__init(command->lease_revoke);
	command->lease_revoke->id = lease->stored.id;
	return command;
}

/*
 * Add the first leases of a state to a batch, if they expire by a time.
 *
 * Other writes wait for the batch, so it costs no more than a window of theirs.
 * But all members have such a window, and their grants would outrun the
 * revocations.  So the batch grows while leases are overdue.
 */
static List *
add_to_batch(List *leases, LeaseState state, ClockTime expiry)
{
	Lessor	   *lessor = worker->lessor;
	int64		revision = store_meta(worker->store)->revision;
	int64		cost = 0;
	dlist_iter	iter;

	dlist_foreach(iter, &lessor->in_state[state])
	{
		Lease	   *lease = dlist_container(Lease, node, iter.cur);
		int64		overdue_ms = Max(lessor->now - lease->expiry, 0) / 1000;
		int64		windows = Min(1 + overdue_ms / RETRY_MS, MAX_WINDOWS);

		if (lease->expiry > expiry || cost >= windows * WINDOW_MAX)
			break;
		cost += LEAST_COST + store_command_estimate(worker->tree_rel, revision,
													revocation_of(lease));
		leases = lappend(leases, lease);
	}
	return leases;
}

/*
 * Propose the next batch of revocations, without waiting for admission.  Leases
 * that were given up go first: clients may wait for what they protect.
 */
static void
revoke_batch(Lessor *lessor)
{
	List	   *leases = add_to_batch(NIL, LEASE_GIVEN_UP, CLOCK_NEVER);
	struct raft_entry *entries;
	raft_index	first;
	int			n;

	leases = add_to_batch(leases, LEASE_EXPIRED, lessor->confirmed);
	if ((n = list_length(leases)) == 0)
		return;
	entries = palloc(n * sizeof(struct raft_entry));
	for (int i = 0; i < n; i++)
		entries[i] = make_entry(revocation_of(list_nth(leases, i)));
	if (raft_propose(worker->raft, entries, n, &first) != RAFT_OK)
		return;
	for (int i = 0; i < n; i++)
	{
		Lease	   *lease = list_nth(leases, i);

		stats_add(STAT_EXPIRED_LEASES, lease->state == LEASE_EXPIRED);
		lease_set_state(lease, LEASE_REVOKING);
	}
	lessor->batch_last = first + n - 1;
	lessor->last_proposed = lessor->batch_last;
}

/*
 * lessor_applied() -- the store has published a batch.
 */
void
lessor_applied(void)
{
	Lessor	   *lessor = worker->lessor;
	Lease	   *lease;

	if (lessor == NULL)
		return;
	lease_table_follow();
	unchanged_forget_ahead();
	if (lessor->batch_last == 0 || worker->applied < lessor->batch_last)
		return;

	lessor->batch_last = 0;
	/* the store has refused to revoke these */
	while ((lease = first_lease(LEASE_REVOKING)) != NULL)
		lease_set_state(lease, LEASE_HELD);
}

/*
 * Has the worker stood still for an election timeout?  If it still leads, the
 * others have too, as when all disks stall, and nobody could renew a lease.
 */
static bool
has_stood_still(Lessor *lessor)
{
	uint64		before = lessor->ran_at;
	long		ms;

	lessor->ran_at = staleness_clock();
	ms = (long) ((lessor->ran_at - before) / 1000);
	if (ms < setting_election_timeout)
		return false;
	ereport(LOG,
			(errmsg("leader counts the time of leases anew"),
			 errdetail("It has stood still for %ld ms.", ms)));
	return true;
}

/*
 * lessor_run() -- expire and checkpoint leases.  In a turn, after the questions
 * have been answered.
 *
 * Leases expire as of the time before the turn took its input.  So however long
 * the worker was held up, it sees the renewals that came in time first.
 */
void
lessor_run(ClockTime turn_began)
{
	bool		leads = worker->role == MEMBER_LEADER;
	Lessor	   *lessor = worker->lessor;

	if (lessor != NULL &&
		(!leads || lessor->term != worker->meta.term || has_stood_still(lessor)))
		lessor_stop();
	if (worker->lessor != NULL)
		tenures_advance(turn_began);

	/*
	 * Before an entry of this term, the store may lack renewals that an earlier
	 * leader has answered.  And nothing is gained by proposing behind a long
	 * apply, while an expired lease can still be renewed.
	 */
	if (!leads || worker->applied_term != worker->meta.term || worker->applying)
		return;

	/* a new lessor must know the renewals and revocations of the last one */
	if (worker->lessor_term == worker->meta.term &&
		worker->lessor_index > worker->applied)
		return;
	if (worker->lessor == NULL)
		lessor_create();
	lessor = worker->lessor;
	Assert(lessor->noted >= worker->applied);
	lessor->now = turn_began;
	lease_table_load();
	lease_table_advance();
	if (first_lease(LEASE_IDLE) != NULL &&
		worker->applied >= lessor->last_checkpoint)
		(void) lessor_checkpoint(idle_leases(), false);
	confirm_expiry(lessor);

	/* while the alarm is raised, the store refuses revocations */
	if (lessor->batch_last == 0 &&
		!store_alarm_active(store_meta(worker->store),
							ETCDSERVERPB__ALARM_TYPE__CORRUPT))
		revoke_batch(lessor);
}
