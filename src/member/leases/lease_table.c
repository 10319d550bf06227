/*-------------------------------------------------------------------------
 *
 * lease_table.c
 *	  The leader's table of leases, and how it follows the log.
 *
 * The table has the leases of the store as of the applied index, each with the
 * time of its expiry.  The store alone decides what a command does.  So the
 * table only notes which leases a committed command names, and reads them from
 * the store again when it has been applied.  Meanwhile the notes tell which
 * leases the entries that wait cannot change.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/lease_table.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/hsearch.h"
#include "utils/memutils.h"

#include "store/leases/leased_batch.h"
#include "member/leases/lease_table.h"
#include "member/reports/tenures.h"
#include "member/state/timeouts.h"
#include "util/secret_hash.h"

/* So many are read from the store in a turn, and so many come due */
#define LEASES_PER_TURN			1000

typedef struct LeaseHashEntry
{
	int64		id;
	char		status;
	Lease	   *lease;
} LeaseHashEntry;

#define SH_PREFIX				lease_hash
#define SH_ELEMENT_TYPE			LeaseHashEntry
#define SH_KEY_TYPE				int64
#define SH_KEY					id
#define SH_HASH_KEY(tb, key)	secret_hash_id(key)
#define SH_EQUAL(tb, a, b)		((a) == (b))
#define SH_SCOPE				static inline
#define SH_DEFINE
#define SH_DECLARE
#include "lib/simplehash.h"

/*
 * The leases that are due at about the same time share a timer.  So the heap
 * stays small, however many leases there are.
 */
typedef struct Slot
{
	ClockTime	at;				/* a multiple of UPKEEP_MS */
	Timer		timer;
	dlist_head	leases;
} Slot;

/* A committed entry names a lease */
typedef struct Change
{
	dlist_node	node;
	uint64		index;
	int64		id;
} Change;

/* The seconds that the next leader would give a lease, at most */
static int64
recorded_time(const StoreLease *stored)
{
	return stored->remaining > 0 ? stored->remaining : stored->ttl;
}

/*
 * When a lease needs the lessor: a checkpoint interval after its last renewal
 * or checkpoint, or at its expiry if that comes first.
 */
static ClockTime
due_at(const Lease *lease)
{
	return lease->expiry - USECS_PER_SEC *
		Max(recorded_time(&lease->stored) - setting_lease_checkpoint_interval,
			0);
}

/* The first slot after a time */
static Slot *
slot_after(ClockTime time)
{
	ClockTime	at = clock_plus_ms(time - time % clock_plus_ms(0, UPKEEP_MS),
								   UPKEEP_MS);
	bool		found;
	Slot	   *slot = hash_search(worker->lessor->slots, &at, HASH_ENTER,
								   &found);

	if (!found)
	{
		*slot = (Slot) {.at = at};
		timers_add(&worker->lessor->timers, &slot->timer, at, NULL);
	}
	return slot;
}

void
lease_set_state(Lease *lease, LeaseState state)
{
	lease->state = state;
	dlist_delete(&lease->node);
	dlist_push_tail(state == LEASE_HELD ? &slot_after(due_at(lease))->leases :
					&worker->lessor->in_state[state], &lease->node);
}

/*
 * lease_table_advance() -- move the leases that are due by lessor->now to their
 * next state, or to a later slot if they have been renewed.
 */
void
lease_table_advance(void)
{
	Lessor	   *lessor = worker->lessor;

	for (int n = 0; n < LEASES_PER_TURN; n++)
	{
		ClockTime	at = timers_next(&lessor->timers);
		Slot	   *slot;
		Lease	   *lease;

		if (at > lessor->now)
			return;
		slot = hash_search(lessor->slots, &at, HASH_FIND, NULL);
		if (dlist_is_empty(&slot->leases))
		{
			timer_clear(&slot->timer);
			(void) hash_search(lessor->slots, &at, HASH_REMOVE, NULL);
			continue;
		}
		lease = dlist_head_element(Lease, node, &slot->leases);
		Assert(lease->state == LEASE_HELD);
		lease_set_state(lease, due_at(lease) > lessor->now ? LEASE_HELD :
						lease->expiry > lessor->now ? LEASE_IDLE :
						LEASE_EXPIRED);
	}
	worker_again();
}

/* Find a lease, or add it as absent */
static Lease *
enter(int64 id)
{
	Lessor	   *lessor = worker->lessor;
	bool		found;
	LeaseHashEntry *entry = lease_hash_insert(lessor->leases, id, &found);

	if (!found)
	{
		entry->lease = MemoryContextAllocZero(lessor->slab, sizeof(Lease));
		dlist_push_tail(&lessor->in_state[LEASE_ABSENT], &entry->lease->node);
	}
	return entry->lease;
}

/* Has the lease last been changed before this term, or too long ago to tell? */
static bool
is_inherited(const StoreLease *stored)
{
	raft_term	term;

	return raft_term_of(worker->raft, stored->index, &term) != RAFT_OK ||
		term != worker->lessor->term;
}

/* Take over what the store says of a lease */
static void
adopt(Lease *lease, const StoreLease *stored)
{
	bool		absent = lease->state == LEASE_ABSENT;
	int64		remaining = lease->checkpointed > worker->applied ?
		lease->stored.remaining : stored->remaining;

	/* each new version is a renewal, unless it records a remaining time */
	bool		renewed = absent ||
		(stored->index != lease->stored.index && stored->remaining == 0);

	lease->stored = *stored;
	lease->stored.remaining = remaining;
	if (renewed)
		lease->expiry = clock_now() + recorded_time(stored) * USECS_PER_SEC;
	if (absent)
	{
		lease->adopted = worker->applied;
		lease->expiry -= tenures_time_after(stored->index);
	}
	/* nobody could renew it during the election; as in etcd */
	if (absent && is_inherited(stored))
		lease->expiry = clock_plus_ms(lease->expiry, setting_election_timeout);
	if (renewed || lease->state == LEASE_HELD)
		lease_set_state(lease, LEASE_HELD);
}

/* Read a lease from the store again */
static void
refresh(int64 id)
{
	Lease	   *lease = enter(id);
	StoreLease	stored;

	if (store_get_lease(worker->tree_rel, id, &stored))
	{
		adopt(lease, &stored);
		return;
	}
	lease_set_state(lease, LEASE_ABSENT);
	if (lease->changing <= worker->applied)
	{
		dlist_delete(&lease->node);
		lease_hash_delete(worker->lessor->leases, id);
		pfree(lease);
	}
}

void
lease_table_create(void)
{
	Lessor	   *lessor = worker->lessor;
	HASHCTL		slots = {.keysize = sizeof(ClockTime),
	.entrysize = sizeof(Slot), .hcxt = lessor->context};

	lessor->slots = hash_create("pg_quorum lease timers", 64, &slots,
								HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	lessor->slab = SlabContextCreate(lessor->context, "pg_quorum leases",
									 SLAB_DEFAULT_BLOCK_SIZE, sizeof(Lease));
	lessor->leases = lease_hash_create(lessor->context, 64, NULL);
	lessor->noted = worker->applied;
	lessor->loading = true;
}

static bool
load_visit(const StoreLease *stored, void *arg)
{
	int		   *left = arg;

	adopt(enter(stored->id), stored);
	worker->lessor->loaded = stored->id;
	return --* left > 0;
}

/*
 * lease_table_load() -- read the next leases of the store, if any are left.
 */
void
lease_table_load(void)
{
	Lessor	   *lessor = worker->lessor;
	int			left = LEASES_PER_TURN;

	if (!lessor->loading)
		return;
	store_scan_leases(worker->tree_rel, lessor->loaded, load_visit, &left);
	/* the store orders ids as unsigned numbers, so -1 is the last */
	lessor->loading = left == 0 && lessor->loaded != -1;
	if (lessor->loading)
		worker_again();
}

/*
 * lease_table_find() -- a lease as of the applied index; NULL if there is none.
 *
 * *settled tells whether the same holds as of the given index, which must be
 * committed.  If not, ask again in a later turn.
 */
Lease *
lease_table_find(int64 id, uint64 index, bool *settled)
{
	Lessor	   *lessor = worker->lessor;
	LeaseHashEntry *entry;
	Lease	   *lease;

	if (lessor->loading)
		refresh(id);
	entry = lease_hash_lookup(lessor->leases, id);
	lease = entry != NULL ? entry->lease : NULL;
	lessor->wanted = Max(lessor->wanted, index);
	if (index > lessor->noted)
		worker_again();			/* see lessor_wants_entries() */
	*settled = index <= worker->applied ||
		(index <= lessor->noted &&
		 (lease != NULL ? lease->changing : lessor->importing) <=
		 worker->applied);
	return lease != NULL && lease->state != LEASE_ABSENT ? lease : NULL;
}

/*
 * lessor_wants_entries() -- which committed entries should lessor_note() see
 * ahead of the apply, because a question waits for them?
 */
bool
lessor_wants_entries(uint64 *first, uint64 *last)
{
	if (worker->lessor == NULL)
		return false;
	*first = worker->lessor->noted + 1;
	*last = worker->lessor->wanted;
	return *first <= *last && *first > worker->applied;
}

static void
note_change(int64 id, bool checkpoint)
{
	Lessor	   *lessor = worker->lessor;
	Change	   *change;

	if (id == 0)
		return;
	change = MemoryContextAlloc(lessor->context, sizeof(Change));
	change->index = lessor->noted;
	change->id = id;
	dlist_push_tail(&lessor->changes, &change->node);
	if (!checkpoint)
		enter(id)->changing = lessor->noted;
}

/*
 * lessor_note() -- note the leases that a committed entry names, before it is
 * applied.  command is NULL for an empty entry.
 */
void
lessor_note(uint64 index, const Quorum__Command *command)
{
	Lessor	   *lessor = worker->lessor;

	if (lessor == NULL || index != lessor->noted + 1)
		return;
	lessor->noted = index;
	switch (command != NULL ? command->op_case : QUORUM__COMMAND__OP__NOT_SET)
	{
		case QUORUM__COMMAND__OP_LEASE_GRANT:
			note_change(command->lease_grant->id, false);
			break;
		case QUORUM__COMMAND__OP_LEASE_REVOKE:
			note_change(command->lease_revoke->id, false);
			break;
		case QUORUM__COMMAND__OP_LEASED_PUT:
			note_change(command->leased_put->lease, false);
			break;
		case QUORUM__COMMAND__OP_LEASED_DELETE:
			if (command->leased_delete->lease != 0)
				note_change(command->leased_delete->lease, false);
			break;
		case QUORUM__COMMAND__OP_LEASED_BATCH:
			for (int i = 0; i < leased_batch_size(command->leased_batch); i++)
				note_change(leased_batch_key(command->leased_batch, i).lease,
							false);
			break;
		case QUORUM__COMMAND__OP_LEASE_CHECKPOINT:
			for (size_t i = 0; i < command->lease_checkpoint->n_checkpoints;
				 i++)
				note_change(command->lease_checkpoint->checkpoints[i]->id,
							true);
			break;
		case QUORUM__COMMAND__OP_IMPORT:
			if (command->import->last)
				lessor->importing = index;
			break;
		default:
			break;
	}
}

/*
 * lease_table_follow() -- catch up with the store, which has published a batch.
 */
void
lease_table_follow(void)
{
	Lessor	   *lessor = worker->lessor;
	dlist_mutable_iter iter;

	/* an import adds leases, and changes none */
	if (lessor->importing != 0)
	{
		lessor->loading = true;
		lessor->loaded = 0;
		if (lessor->importing <= worker->applied)
			lessor->importing = 0;
	}
	dlist_foreach_modify(iter, &lessor->changes)
	{
		Change	   *change = dlist_container(Change, node, iter.cur);

		if (change->index > worker->applied)
			break;
		refresh(change->id);
		dlist_delete(&change->node);
		pfree(change);
	}
}
