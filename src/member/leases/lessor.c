/*-------------------------------------------------------------------------
 *
 * lessor.c
 *	  The lessor: the leader expires, renews and checkpoints leases.
 *
 * The store contains the leases and their TTLs.  Only the leader knows when
 * each lease expires; it keeps that in memory, by its monotonic clock.  A new
 * leader gives each lease the remaining time of its last checkpoint, or the
 * full TTL if there is none, plus an election timeout, during which nobody
 * could renew it (as etcd does).
 *
 * Expiry.  Leases whose time is over are put into a list.  Before any of them
 * is revoked, a read round must confirm that this member was the leader at a
 * moment after they had expired: a leader that was paused or cut off must not
 * rely on its clock alone.  Then a batch of revocations is proposed in the
 * same term; revocations are never forwarded.  If another member leads by now
 * they are lost, and the new leader revokes the leases.
 *
 * A renewal is answered only after everything committed before it has been
 * applied.  That can take long, for example if the disk hangs.  A lease that
 * had not expired when the oldest waiting renewal arrived is not revoked until
 * that renewal has been processed.
 *
 * While a worker applies a long command, it takes no requests, so renewals wait
 * before they arrive here.  The followers apply the same command, maybe later.
 * So leases that expired during such a pause are not revoked until the same
 * time has passed again, up to a limit.
 *
 * One batch of revocations is in progress at a time.  Its size depends on how
 * long the previous batch took to apply, since a lease can have many keys.
 * There is a pause between batches, so that other writes proceed even if many
 * leases expire at once.  Leases that their holders have given up are revoked
 * without that pause.
 *
 * Renewal only changes the lease's expiry.  The heap is corrected when the
 * lease reaches its top.  If a lease has a checkpoint, its renewal first
 * writes another checkpoint with the full TTL; otherwise the next leader would
 * expire the lease too early.  A new leader reads the leases only after it has
 * applied an entry of its own term.  Before that, its store may lack such a
 * checkpoint, although the renewal was answered.
 *
 * Checkpoints.  Leases with a TTL longer than the checkpoint interval are in a
 * queue.  The interval is the same for all, so the queue is ordered by time,
 * except for the election timeout that a new leader adds.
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

#include "member/leases/lease_wire.h"
#include "member/leases/lessor.h"
#include "member/links/staleness.h"
#include "member/shared/worker_state.h"
#include "secret_hash.h"
#include "settings/settings.h"

#define BUILD_PER_TURN			1000	/* leases read from the store */
#define DUE_PER_TURN			1000	/* leases taken off the heap */
#define CHECKPOINTS_PER_ENTRY	1000

/*
 * Size of a batch of revocations.  It shrinks if the last batch took longer
 * than REVOKE_SLOW_MS to apply, and grows if it took less than REVOKE_FAST_MS.
 */
#define REVOKE_BATCH_MIN		4
#define REVOKE_BATCH_MAX		512
#define REVOKE_BATCH_FIRST		64
#define REVOKE_BATCH_STEP		16
#define REVOKE_SLOW_MS			25
#define REVOKE_FAST_MS			12

/*
 * Time between two batches in ms, slightly less than the default heartbeat
 * interval.
 */
#define REVOKE_EVERY_MS			90

/* If requests were not taken for this time in ms, renewals may be waiting */
#define PAUSE_MS				300

/* Time in ms after which a revocation that the store refused is tried again */
#define REVOKE_RETRY_MS			3000

typedef enum LeaseState
{
	LEASE_HELD,					/* in the heap */
	/* expired, in the list "due"; can still be renewed */
	LEASE_DUE,
	LEASE_CONDEMNED,			/* given up by its holder, in the list "due" */
	LEASE_REVOKING				/* proposed for revocation */
} LeaseState;

typedef struct Lease
{
	int64		id;
	int64		ttl;			/* s */
	/* s, in the last checkpoint; 0 if there is none since the last renewal */
	int64		remaining;
	int64		expiry;			/* ms */
	LeaseState	state;
	int			heap_index;		/* -1 if not in the heap */
	dlist_node	node;			/* in the list "due" or "revoking" */
	bool		queued;			/* in the checkpoint queue */
	dlist_node	checkpoint_node;
	int64		checkpoint_at;	/* ms */
} Lease;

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

/* key may be less than lease->expiry, since renewals do not change the heap */
typedef struct HeapItem
{
	int64		key;
	Lease	   *lease;
} HeapItem;

/*
 * A change to a lease by the batch that is being applied, until that is
 * committed.
 */
typedef struct Change
{
	enum
	{
		CHANGE_GRANT,
		CHANGE_EXTEND,			/* granted, or renewed with a new TTL */
		CHANGE_REVOKE,
		CHANGE_REVOKE_FAILED,
		CHANGE_STILL_HELD,		/* not revoked, since it was extended before */
		CHANGE_CHECKPOINT
	}			kind;
	int64		id;
} Change;

static MemoryContext lessor_context;	/* memory of the current term */
/* term in which this member leads; 0 if it does not */
static uint64 lessor_term;
static bool building;
/* leases up to this id have been read from the store */
static int64 build_after;
static int64 build_time;

static lease_hash_hash *leases;
static HeapItem *heap;
static int	heap_count;
static int	heap_size;
static dlist_head due;
static int	ndue;
static dlist_head revoking;
static dlist_head checkpoint_queue;
static uint64 last_checkpoint;	/* index of its log entry */

static Change *changes;
static int	nchanges;
static int	changes_size;
/* an import has replaced the store: build everything again */
static bool store_replaced;

/* the read round that precedes a batch of revocations */
static ReadTicket ticket;
static int64 round_time;
/* leases that had expired by then may be revoked; 0 for none */
static int64 confirmed_time;

/* the batch of revocations in progress: log index of its last entry, or 0 */
static uint64 batch_last;
static int64 batch_spent;		/* us spent on applying it so far */
static ClockTime apply_began;
static int64 next_batch_at;
static int	batch_limit = REVOKE_BATCH_FIRST;

/* Leases that had not expired when a pause began are kept until it is over */
typedef struct Pause
{
	int64		began;			/* ms */
	int64		over;			/* ms */
} Pause;

static int64 requests_taken;	/* when, in ms; 0: not yet */
static Pause last_pause;
static Pause earlier_pause;

/* ---------- the heap ---------- */

static void
heap_put(int i, HeapItem item)
{
	heap[i] = item;
	item.lease->heap_index = i;
}

static void
heap_sift_up(int i, HeapItem item)
{
	while (i > 0 && heap[(i - 1) / 2].key > item.key)
	{
		heap_put(i, heap[(i - 1) / 2]);
		i = (i - 1) / 2;
	}
	heap_put(i, item);
}

static void
heap_sift_down(int i, HeapItem item)
{
	for (;;)
	{
		int			child = 2 * i + 1;

		if (child >= heap_count)
			break;
		if (child + 1 < heap_count && heap[child + 1].key < heap[child].key)
			child++;
		if (heap[child].key >= item.key)
			break;
		heap_put(i, heap[child]);
		i = child;
	}
	heap_put(i, item);
}

static void
heap_add(Lease *lease)
{
	HeapItem	item = {lease->expiry, lease};

	if (heap_count == heap_size)
	{
		heap_size = Max(2 * heap_size, 64);
		heap = heap == NULL ?
			MemoryContextAllocHuge(lessor_context,
								   heap_size * sizeof(HeapItem)) :
			repalloc_huge(heap, heap_size * sizeof(HeapItem));
	}
	heap_sift_up(heap_count++, item);
}

static void
heap_remove(Lease *lease)
{
	int			i = lease->heap_index;
	HeapItem	last = heap[--heap_count];

	lease->heap_index = -1;
	if (i == heap_count)
		return;
	if (i > 0 && heap[(i - 1) / 2].key > last.key)
		heap_sift_up(i, last);
	else
		heap_sift_down(i, last);
}

/* ---------- the leases ---------- */

static Lease *
lease_find(int64 id)
{
	LeaseHashEntry *entry = lease_hash_lookup(leases, id);

	return entry ? entry->lease : NULL;
}

static void
lease_set_state(Lease *lease, LeaseState state)
{
	if (lease->state == LEASE_HELD)
	{
		if (lease->heap_index >= 0)
			heap_remove(lease);
	}
	else
	{
		dlist_delete(&lease->node);
		if (lease->state != LEASE_REVOKING)
			ndue--;
	}

	lease->state = state;
	switch (state)
	{
		case LEASE_HELD:
			heap_add(lease);
			break;
		case LEASE_DUE:
			dlist_push_tail(&due, &lease->node);
			ndue++;
			break;
		case LEASE_CONDEMNED:
			/* clients may wait for what it protects, so it goes first */
			dlist_push_head(&due, &lease->node);
			ndue++;
			break;
		case LEASE_REVOKING:
			dlist_push_tail(&revoking, &lease->node);
			break;
	}
}

static void
lease_queue_checkpoint(Lease *lease, int64 now)
{
	if (lease->queued)
		dlist_delete(&lease->checkpoint_node);
	lease->queued = lease->ttl > setting_lease_checkpoint_interval;
	if (lease->queued)
	{
		lease->checkpoint_at = now + setting_lease_checkpoint_interval *
			INT64CONST(1000);
		dlist_push_tail(&checkpoint_queue, &lease->checkpoint_node);
	}
}

static void
lease_add(const StoreLease *stored, int64 expiry, int64 now)
{
	bool		found;
	LeaseHashEntry *entry = lease_hash_insert(leases, stored->id, &found);
	Lease	   *lease;

	if (found)
		return;
	lease = MemoryContextAllocZero(lessor_context, sizeof(Lease));
	entry->lease = lease;
	lease->id = stored->id;
	lease->ttl = stored->ttl;
	lease->remaining = stored->remaining;
	lease->expiry = expiry;
	lease->heap_index = -1;
	lease_set_state(lease, LEASE_HELD);
	lease_queue_checkpoint(lease, now);
}

static void
lease_remove(Lease *lease)
{
	if (lease->state == LEASE_HELD)
		heap_remove(lease);
	else
	{
		dlist_delete(&lease->node);
		if (lease->state != LEASE_REVOKING)
			ndue--;
	}
	if (lease->queued)
		dlist_delete(&lease->checkpoint_node);
	lease_hash_delete(leases, lease->id);
	pfree(lease);
}

static void
lease_renew(Lease *lease, int64 now)
{
	lease->expiry = now + lease->ttl * 1000;
	if (lease->state == LEASE_DUE)
		lease_set_state(lease, LEASE_HELD);
}

/* ---------- a term ---------- */

static void
end_term(void)
{
	if (lessor_context != NULL)
		MemoryContextReset(lessor_context);
	lessor_term = 0;
	leases = NULL;
	heap = NULL;
	heap_count = heap_size = 0;
	ndue = 0;
	changes = NULL;
	nchanges = changes_size = 0;
	ticket.round = 0;
	confirmed_time = 0;
	batch_last = 0;
	last_checkpoint = 0;
	batch_limit = REVOKE_BATCH_FIRST;
	next_batch_at = 0;
	store_replaced = false;
}

/*
 * lessor_start() -- forget all leases.  Called when the consensus core has
 * been created, possibly with a different store.
 */
void
lessor_start(void)
{
	end_term();
}

static void
begin_term(uint64 term)
{
	end_term();
	if (lessor_context == NULL)
		lessor_context = AllocSetContextCreate(worker->context,
											   "pg_quorum leases",
											   ALLOCSET_DEFAULT_SIZES);
	leases = lease_hash_create(lessor_context, 64, NULL);
	dlist_init(&due);
	dlist_init(&revoking);
	dlist_init(&checkpoint_queue);
	lessor_term = term;
	building = true;
	build_after = 0;
	build_time = clock_now_ms();
}

typedef struct BuildVisit
{
	int64		now;
	int			n;
} BuildVisit;

static bool
build_visit(const StoreLease *stored, void *arg)
{
	BuildVisit *visit = arg;
	int64		left = stored->remaining > 0 ? stored->remaining : stored->ttl;

	/* the checkpoint is put off too; otherwise the lease would look renewed */
	lease_add(stored, build_time + setting_election_timeout + left * 1000,
			  visit->now + setting_election_timeout);
	build_after = stored->id;
	return ++visit->n < BUILD_PER_TURN;
}

/*
 * Read the next part of the store's leases.  Nobody can renew a lease before
 * all of them are read, so the worker must not sleep meanwhile.
 */
static void
build(void)
{
	BuildVisit	visit = {clock_now_ms(), 0};

	store_scan_leases(worker->tree_rel, build_after, build_visit, &visit);
	if (visit.n < BUILD_PER_TURN)
		building = false;
	else
		worker_again();
}

/* ---------- what was applied ---------- */

static void
note_change(int kind, int64 id)
{
	if (nchanges == changes_size)
	{
		changes_size = Max(2 * changes_size, 64);
		changes = changes == NULL ?
			MemoryContextAlloc(lessor_context, changes_size * sizeof(Change)) :
			repalloc_huge(changes, changes_size * sizeof(Change));
	}
	changes[nchanges].kind = kind;
	changes[nchanges].id = id;
	nchanges++;
}

/*
 * lessor_apply_begins() -- a batch of commands is about to be applied.
 */
void
lessor_apply_begins(void)
{
	if (batch_last != 0)
		apply_began = clock_now();
}

/*
 * Add the time of this apply to the cost of the batch of revocations.
 */
static void
count_apply_time(void)
{
	batch_spent += clock_now() - apply_began;
}

/*
 * lessor_applied() -- record a command that was applied, and its outcome.
 * Takes effect in lessor_committed().
 */
void
lessor_applied(const Quorum__Command *command, StoreError error)
{
	size_t		i;

	if (lessor_term == 0 || command == NULL)
		return;
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_LEASE_GRANT:
			if (error == STORE_OK)
				note_change(CHANGE_GRANT, command->lease_grant->id);
			break;
		case QUORUM__COMMAND__OP_LEASED_PUT:
			if (error == STORE_OK)
				note_change(CHANGE_EXTEND, command->leased_put->lease);
			break;
		case QUORUM__COMMAND__OP_LEASED_DELETE:
			if (error == STORE_OK)
				note_change(CHANGE_REVOKE, command->leased_delete->lease);
			break;
		case QUORUM__COMMAND__OP_LEASE_REVOKE:
			if (error == STORE_OK || error == STORE_LEASE_NOT_FOUND)
				note_change(CHANGE_REVOKE, command->lease_revoke->id);
			else if (error == STORE_CONDITION_FAILED)
				note_change(CHANGE_STILL_HELD, command->lease_revoke->id);
			else if (command->internal)
				note_change(CHANGE_REVOKE_FAILED, command->lease_revoke->id);
			break;
		case QUORUM__COMMAND__OP_LEASE_CHECKPOINT:
			for (i = 0; error == STORE_OK &&
				 i < command->lease_checkpoint->n_checkpoints; i++)
				note_change(CHANGE_CHECKPOINT,
							command->lease_checkpoint->checkpoints[i]->id);
			break;
		case QUORUM__COMMAND__OP_IMPORT:
			if (error == STORE_OK && command->import->last)
				store_replaced = true;
			break;
		default:
			break;
	}
}

/* A command has renewed the lease, and possibly changed its TTL. */
static void
lease_extend(Lease *lease, const StoreLease *stored, int64 now)
{
	int64		left = stored->remaining > 0 ? stored->remaining : stored->ttl;

	lease->ttl = stored->ttl;
	lease->remaining = stored->remaining;
	lease->expiry = now + left * 1000;
	/* also puts it into the right place of the heap if it expires earlier */
	lease_set_state(lease, LEASE_HELD);
	lease_queue_checkpoint(lease, now);
}

/*
 * lessor_committed() -- a batch was committed to the store: update the leases.
 */
void
lessor_committed(void)
{
	bool		revoked = false;
	int64		now;
	int			i;

	if (nchanges == 0)
		return;
	now = clock_now_ms();
	for (i = 0; i < nchanges; i++)
	{
		Lease	   *lease = lease_find(changes[i].id);
		StoreLease	stored;

		switch (changes[i].kind)
		{
			case CHANGE_GRANT:
				/*
				 * Take the TTL from the store; the lease may have been revoked
				 * already.
				 */
				if (lease == NULL &&
					store_get_lease(worker->tree_rel, changes[i].id, &stored))
					lease_add(&stored, now + stored.ttl * 1000, now);
				break;
			case CHANGE_EXTEND:
				if (!store_get_lease(worker->tree_rel, changes[i].id, &stored))
					break;
				if (lease == NULL)
					lease_add(&stored, now + stored.ttl * 1000, now);
				/* if its revocation is on its way, that will not succeed */
				else if (lease->state != LEASE_REVOKING &&
						 lease->state != LEASE_CONDEMNED)
					lease_extend(lease, &stored, now);
				break;
			case CHANGE_STILL_HELD:
				if (lease != NULL && lease->state == LEASE_REVOKING &&
					store_get_lease(worker->tree_rel, changes[i].id, &stored))
					lease_extend(lease, &stored, now);
				break;
			case CHANGE_REVOKE:
				if (lease == NULL)
					break;
				revoked |= lease->state == LEASE_REVOKING;
				lease_remove(lease);
				break;
			case CHANGE_REVOKE_FAILED:
				if (lease != NULL && lease->state == LEASE_REVOKING)
				{
					lease->expiry = now + REVOKE_RETRY_MS;
					lease_set_state(lease, LEASE_HELD);
				}
				break;
			case CHANGE_CHECKPOINT:
				/* the store skips it if the lease was extended meanwhile */
				if (lease != NULL &&
					store_get_lease(worker->tree_rel, changes[i].id, &stored))
					lease->remaining = stored.remaining;
				break;
		}
	}
	nchanges = 0;
	if (revoked && batch_last != 0)
		count_apply_time();
}

/* ---------- proposals ---------- */

static void
entry_init(struct raft_entry *entry, Quorum__Command *command)
{
	size_t		size;
	char	   *packed;

	command->internal = true;
	size = quorum__command__get_packed_size(command);
	packed = palloc(size);
	quorum__command__pack(command, (uint8_t *) packed);
	memset(entry, 0, sizeof(*entry));
	entry->type = RAFT_ENTRY_NORMAL;
	entry->size = size;
	entry->data = packed;
}

/*
 * Propose a checkpoint of n leases.  Returns the index of its log entry, 0 if
 * the core did not accept it.
 *
 * An extension of a lease may be in the log already, but not applied.  The
 * store then keeps the extension, and ignores the remaining time.
 */
static uint64
propose_checkpoint(Lease **which, const int64 *remaining, int n)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__LeaseCheckpointRequest request =
		ETCDSERVERPB__LEASE_CHECKPOINT_REQUEST__INIT;
	Etcdserverpb__LeaseCheckpoint *items = palloc(n * sizeof(*items));
	struct raft_entry entry;
	raft_index	index = 0;
	int			i;

	request.n_checkpoints = n;
	request.checkpoints = palloc(n * sizeof(void *));
	for (i = 0; i < n; i++)
	{
		etcdserverpb__lease_checkpoint__init(&items[i]);
		items[i].id = which[i]->id;
		items[i].remaining_ttl = remaining[i];
		request.checkpoints[i] = &items[i];
	}
	command.op_case = QUORUM__COMMAND__OP_LEASE_CHECKPOINT;
	command.lease_checkpoint = &request;
	command.lease_index = worker->applied;
	entry_init(&entry, &command);
	if (raft_propose(worker->raft, &entry, 1, &index) != RAFT_OK)
		return 0;
	return index;
}

/*
 * Propose a checkpoint with the remaining time of leases that are due for one
 * and were not renewed for an interval.  At most one log entry.
 */
static void
checkpoint(int64 now)
{
	Lease	  **which;
	int64	   *remaining;
	int			n = 0;
	int			i;

	/* until the last one is applied, its leases look as if others changed them */
	if (worker->applied < last_checkpoint ||
		dlist_is_empty(&checkpoint_queue) ||
		dlist_head_element(Lease, checkpoint_node,
						   &checkpoint_queue)->checkpoint_at > now)
		return;
	which = palloc(CHECKPOINTS_PER_ENTRY * sizeof(Lease *));
	remaining = palloc(CHECKPOINTS_PER_ENTRY * sizeof(int64));
	for (i = 0; i < CHECKPOINTS_PER_ENTRY &&
		 !dlist_is_empty(&checkpoint_queue); i++)
	{
		Lease	   *lease = dlist_head_element(Lease, checkpoint_node,
											   &checkpoint_queue);
		int64		left = (lease->expiry - now + 999) / 1000;

		if (lease->checkpoint_at > now)
			break;
		lease_queue_checkpoint(lease, now);
		if (lease->state != LEASE_HELD || left <= 0)
			continue;
		if (left > lease->ttl - setting_lease_checkpoint_interval ||
			left == lease->remaining)
			continue;
		which[n] = lease;
		remaining[n++] = left;
	}

	/*
	 * Set this before the entry is applied: a renewal that arrives meanwhile
	 * must restore the full time.
	 */
	if (n > 0)
		last_checkpoint = propose_checkpoint(which, remaining, n);
	if (last_checkpoint > worker->applied)
		while (--n >= 0)
			which[n]->remaining = remaining[n];
	if (i == CHECKPOINTS_PER_ENTRY)
		worker_again();
}

/*
 * Are there leases to revoke now?  While the CORRUPT alarm is raised the store
 * refuses revocations, so proposing them would only fill the log.
 */
static bool
batch_wanted(int64 now)
{
	return ndue > 0 &&
		!store_alarm_active(store_meta(worker->store),
							ETCDSERVERPB__ALARM_TYPE__CORRUPT) &&
		(now >= next_batch_at ||
		 dlist_head_element(Lease, node, &due)->state == LEASE_CONDEMNED);
}

/*
 * lessor_requests_taken() -- the worker has taken all requests that waited.
 *
 * A second pause does not cancel the first.  A follower may still be in that
 * one, with renewals that wait there.  Nor are the two merged: a series of
 * pauses would keep all leases for ever.  If more than two overlap, only the
 * first and the last count.
 *
 * The pause may also have had another cause, such as a suspension of hours.
 * Therefore it counts for no more than the time that a client's call waits.
 */
void
lessor_requests_taken(void)
{
	int64		now = clock_now_ms();
	int64		pause = now - requests_taken;
	int			limit = Max(setting_request_timeout, DEFAULT_REQUEST_TIMEOUT);
	int64		over = now + Min(pause, limit);

	if (pause > PAUSE_MS && requests_taken != 0 && over > last_pause.over)
	{
		if (now >= earlier_pause.over)
			earlier_pause = last_pause;
		last_pause.began = requests_taken;
		last_pause.over = over;
	}
	requests_taken = now;
}

/*
 * There may be renewals that came after this time and have not been processed.
 * Leases that had not expired by then must not be revoked.
 */
static int64
renewals_wait_since(int64 now)
{
	int64		since = questions_waiting_since(QUESTION_LEASE_KEEPALIVE);

	if (now - requests_taken > PAUSE_MS)
		since = Min(since, requests_taken);
	if (now < last_pause.over)
		since = Min(since, last_pause.began);
	if (now < earlier_pause.over)
		since = Min(since, earlier_pause.began);
	return since;
}

/*
 * Propose the revocation of leases that had expired when the last read round
 * began.
 */
static void
propose_revocations(int64 now)
{
	struct raft_entry *entries = palloc(batch_limit *
										sizeof(struct raft_entry));
	Lease	  **which = palloc(batch_limit * sizeof(Lease *));
	int64		renewals_since = renewals_wait_since(now);
	dlist_iter	iter;
	raft_index	first = 0;
	int			n = 0;
	int			i;

	dlist_foreach(iter, &due)
	{
		Lease	   *lease = dlist_container(Lease, node, iter.cur);
		Quorum__Command command = QUORUM__COMMAND__INIT;
		Etcdserverpb__LeaseRevokeRequest request =
			ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;

		if (n == batch_limit ||
			(lease->state == LEASE_DUE && now < next_batch_at))
			break;
		if (lease->expiry > confirmed_time ||
			(lease->state == LEASE_DUE && lease->expiry >= renewals_since))
			continue;
		request.id = lease->id;
		command.op_case = QUORUM__COMMAND__OP_LEASE_REVOKE;
		command.lease_revoke = &request;
		/* what its holder has given up is not extended any more */
		if (lease->state == LEASE_DUE)
			command.lease_index = worker->applied;
		entry_init(&entries[n], &command);
		which[n++] = lease;
	}
	confirmed_time = 0;
	if (n == 0)
	{
		next_batch_at = now + REVOKE_EVERY_MS;
		return;
	}
	if (raft_propose(worker->raft, entries, n, &first) != RAFT_OK)
		return;					/* tried again after the next round */
	for (i = 0; i < n; i++)
		lease_set_state(which[i], LEASE_REVOKING);
	batch_last = first + n - 1;
	batch_spent = 0;
	if (now >= next_batch_at)
		next_batch_at = now + REVOKE_EVERY_MS;
}

/*
 * If the batch in progress has been applied, adapt the size of the next batch
 * to the time that it took.
 */
static void
finish_batch(void)
{
	if (batch_last == 0 || worker->applied < batch_last)
		return;
	batch_last = 0;
	ereport(DEBUG1,
			(errmsg_internal("revoked leases, %d at most, applied in " INT64_FORMAT " us; " INT64_FORMAT " left",
							 batch_limit, batch_spent, (int64) ndue)));
	if (batch_spent > REVOKE_SLOW_MS * 1000)
		batch_limit = Max(batch_limit / 2, REVOKE_BATCH_MIN);
	else if (batch_spent < REVOKE_FAST_MS * 1000)
		batch_limit = Min(batch_limit + REVOKE_BATCH_STEP, REVOKE_BATCH_MAX);
}

/*
 * Move expired leases from the heap to the list "due".
 */
static void
collect_due(int64 now)
{
	int			n;

	for (n = 0; heap_count > 0 && heap[0].key <= now; n++)
	{
		Lease	   *lease = heap[0].lease;

		if (n == DUE_PER_TURN)
		{
			worker_again();
			break;
		}
		if (lease->expiry > now)
		{
			HeapItem	item = {lease->expiry, lease};

			heap_sift_down(0, item);
		}
		else
			lease_set_state(lease, LEASE_DUE);
	}
}

/*
 * lessor_run() -- expire and checkpoint leases.  In a turn, but not while a
 * batch is applied.
 */
void
lessor_run(void)
{
	uint64		term = worker->role == MEMBER_LEADER ? worker->meta.term : 0;
	int64		now;

	/*
	 * Revocations and checkpoints that follow an import in the log apply to the
	 * imported leases.  No renewal may be answered before them.
	 */
	if (term == lessor_term && store_replaced &&
		worker->applied < Max(batch_last, last_checkpoint))
		return;
	if (term != lessor_term || store_replaced)
	{
		if (term == 0)
			end_term();
		else
			begin_term(term);
	}
	if (term == 0)
		return;
	if (ticket.round != 0 && rounds_confirmed(&ticket))
	{
		ticket.round = 0;
		confirmed_time = round_time;
	}
	if (building && worker->applied_term == term)
		build();
	if (heap_count == 0 && ndue == 0 && batch_last == 0)
		return;

	now = clock_now_ms();
	finish_batch();
	collect_due(now);
	checkpoint(now);
	if (building || !batch_wanted(now))
		return;
	if (confirmed_time > 0 && batch_last == 0)
		propose_revocations(now);
	if (ticket.round == 0 && confirmed_time == 0 && batch_wanted(now))
	{
		round_time = now;
		ticket = rounds_join();
	}
}

/* ---------- questions ---------- */

/*
 * Set *n to the number of lease ids in a question.  Returns false if this
 * member does not know all leases in the question's term (yet).
 */
static bool
question_ready(const Question *question, int *n)
{
	*n = question->len / sizeof(int64);
	return lessor_term == question->term && !building && !store_replaced;
}

/*
 * lessor_is_certain() -- can this renewal be answered without a read round?
 *
 * Yes, if a quorum has confirmed this leader a moment ago.  A later leader is
 * elected after that moment, and adds an election timeout to every lease.  So
 * it does not end the lease earlier than this answer promises.
 *
 * This relies on a clock that does not stand still, as etcd does.  So it is
 * done only for etcd's clients.  Locks in SQL always get their round.
 */
bool
lessor_is_certain(const Question *question)
{
	struct raft_status status;
	struct raft_quorum_status quorum;
	int64		moment = Min(2 * setting_heartbeat_interval,
							 setting_election_timeout / 2);

	if (!questions_is_of_gateway(question) ||
		member_staleness() > moment * 1000)
		return false;
	raft_status(worker->raft, &status);
	raft_quorum_status(worker->raft, &quorum);

	/*
	 * A grant or a revocation that was answered must be applied here.  A leader
	 * that has begun to hand over cannot know that, and has no lease.
	 */
	return quorum.lease_ticks > 0 && status.commit_in_term &&
		worker->applied >= status.commit;
}

/*
 * lessor_keepalive() -- renew leases.
 *
 * The answer waits for checkpoints that restore the full time of leases, and
 * for revocations in progress.
 */
QuestionVerdict
lessor_keepalive(Question *question, char **answer, uint32 *len)
{
	int64		now = clock_now_ms();
	Lease	  **cut = NULL;
	int			ncut = 0;
	bool		wait = false;
	int			n;
	int			i;

	if (!question_ready(question, &n))
		return QUESTION_WAITS;
	*len = n * sizeof(int64);
	*answer = palloc(*len + 1);
	for (i = 0; i < n; i++)
	{
		Lease	   *lease = lease_find(lease_get_word(question->payload, i));

		lease_put_word(*answer, i, lease ? lease->ttl : 0);
		if (lease == NULL)
			continue;
		if (lease->state == LEASE_REVOKING || lease->state == LEASE_CONDEMNED)
		{
			wait = true;
			continue;
		}
		lease_renew(lease, now);
		if (lease->remaining > 0)
		{
			if (cut == NULL)
				cut = palloc(n * sizeof(Lease *));
			cut[ncut++] = lease;
		}
	}

	if (ncut > 0 && question->state == NULL)
	{
		int64	   *full = palloc0(CHECKPOINTS_PER_ENTRY * sizeof(int64));

		for (i = 0; i < ncut; i += CHECKPOINTS_PER_ENTRY)
		{
			uint64		index = propose_checkpoint(cut + i, full,
												   Min(ncut - i,
													   CHECKPOINTS_PER_ENTRY));

			if (index == 0)
				return QUESTION_AGAIN;
			question->apply_index = index;
		}
		/*
		 * The handler is called again, but must not propose the checkpoints
		 * again.
		 */
		question->state = MemoryContextAlloc(worker->context, 1);
		wait = true;
	}
	return wait ? QUESTION_WAITS : QUESTION_ANSWERED;
}

/*
 * lessor_ttl() -- get the remaining time and the granted TTL of leases.
 */
QuestionVerdict
lessor_ttl(Question *question, char **answer, uint32 *len)
{
	int64		now = clock_now_ms();
	int			n;
	int			i;

	if (!question_ready(question, &n))
		return QUESTION_WAITS;
	n = Min(n, LEASES_PER_QUESTION);
	*len = 2 * n * sizeof(int64);
	*answer = palloc(*len + 1);
	for (i = 0; i < n; i++)
	{
		Lease	   *lease = lease_find(lease_get_word(question->payload, i));
		int64		left = -1;

		if (lease != NULL)
			left = lease->state == LEASE_HELD ? Max(lease->expiry - now, 0) : 0;
		lease_put_word(*answer, 2 * i, left);
		lease_put_word(*answer, 2 * i + 1, lease ? lease->ttl : 0);
	}
	return QUESTION_ANSWERED;
}

/*
 * lessor_expire() -- revoke leases that their holder has given up.  Answered
 * when they are gone.
 */
QuestionVerdict
lessor_expire(Question *question, char **answer, uint32 *len)
{
	int64		now = clock_now_ms();
	bool		wait = false;
	int			n;
	int			i;

	if (!question_ready(question, &n))
		return QUESTION_WAITS;
	for (i = 0; i < n; i++)
	{
		Lease	   *lease = lease_find(lease_get_word(question->payload, i));

		if (lease == NULL)
			continue;
		wait = true;
		if (lease->state == LEASE_HELD || lease->state == LEASE_DUE)
		{
			lease->expiry = now;
			lease_set_state(lease, LEASE_CONDEMNED);
		}
	}
	*answer = NULL;
	*len = 0;
	return wait ? QUESTION_WAITS : QUESTION_ANSWERED;
}
